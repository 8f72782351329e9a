#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/deployment.h"
#include "common/status.h"
#include "ctl/kubernetes/forward_pool.h"
#include "ctl/kubernetes/router_tunnel.h"
#include "ctl/login.h"
#include "ctl/processes.h"
#include "rpc/client/storage_client.h"

namespace etalon::ctl {

// Reaches the processes of a collection, directly or through port-forwards.
class Connections {
 public:
  // With a null `kubectl`, processes are dialed at their addresses. `timeout` is of each request.
  Connections(Addressee addressee, Duration timeout, const Kubectl* kubectl,
              std::shared_ptr<Login> login);

  // Sets or clears the `info` of each, concurrently. Fails if port-forwarding is not permitted
  // or the Secret is unusable. A TLS or login failure goes into the process's `error`. It is also
  // returned if no replica responds or, without replicas, no router.
  Status Observe(const std::vector<Replica*>& replicas, const std::vector<Router*>& routers);
  // The result keeps its port-forward open.
  Result<std::shared_ptr<rpc::StorageClient>> Storage(const Replica& replica);
  // Returns the result of `call`, which is repeated once if the login fails and the Secret has
  // changed. The replica's name may be empty unless ports are forwarded. Threads: any.
  Status CallStorage(const Replica& replica,
                     const std::function<Status(rpc::StorageClient&)>& call);
  // Null unless ports are forwarded.
  RouterTunnel* tunnel() const { return tunnel_.get(); }

 private:
  struct CachedClient {
    std::string address;
    security::SharedCredentials credentials;
    std::weak_ptr<PortForward> forward;
    std::shared_ptr<rpc::StorageClient> client;
  };

  // Null if the process is dialed directly.
  Result<std::shared_ptr<PortForward>> Forward(const Process& process);
  Result<std::shared_ptr<rpc::StorageClient>> Storage(
      const Replica& replica, const security::SharedCredentials& credentials);
  // Returns the TLS or login failure of each replica and then of each router, or OK.
  Result<std::vector<Status>> ObserveOnce(const std::vector<Replica*>& replicas,
                                          const std::vector<Router*>& routers,
                                          const security::SharedCredentials& credentials);
  // These fail only if there is no port-forward. `response` receives the status of the request.
  Status ObserveReplica(Replica* replica, const security::SharedCredentials& credentials,
                        Status* response);
  Status ObserveRouter(Router* router, const security::SharedCredentials& credentials,
                       Status* response);

  const Addressee addressee_;
  const Duration timeout_;
  const std::shared_ptr<Login> login_;
  std::unique_ptr<ForwardPool> forwards_;
  std::unique_ptr<RouterTunnel> tunnel_;
  std::mutex mutex_;
  std::map<std::string, CachedClient> storages_;  // by replica name, or else by address
};

}  // namespace etalon::ctl
