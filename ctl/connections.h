#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/deployment.h"
#include "common/status.h"
#include "ctl/kubernetes/forward_pool.h"
#include "ctl/kubernetes/router_tunnel.h"
#include "ctl/processes.h"
#include "rpc/client/storage_client.h"

namespace etalon::ctl {

// Reaches the processes of a collection, directly or through port-forwards.
class Connections {
 public:
  // With a null `kubectl`, processes are dialed at their addresses. `timeout` is of each request.
  Connections(Addressee addressee, Duration timeout, const Kubectl* kubectl);

  // Sets or clears the `info` of each, concurrently. Fails only if port-forwarding is not
  // permitted.
  Status Observe(const std::vector<Replica*>& replicas, const std::vector<Router*>& routers);
  // The result keeps its port-forward open.
  Result<std::shared_ptr<rpc::StorageClient>> Storage(const Replica& replica);
  // Null unless ports are forwarded.
  RouterTunnel* tunnel() const { return tunnel_.get(); }

 private:
  struct CachedClient {
    std::string address;
    std::weak_ptr<PortForward> forward;
    std::shared_ptr<rpc::StorageClient> client;
  };

  // Null if the process is dialed directly.
  Result<std::shared_ptr<PortForward>> Forward(const Process& process);
  // These fail only if there is no port-forward.
  Status ObserveReplica(Replica* replica);
  Status ObserveRouter(Router* router);

  const Addressee addressee_;
  const Duration timeout_;
  std::unique_ptr<ForwardPool> forwards_;
  std::unique_ptr<RouterTunnel> tunnel_;
  std::mutex mutex_;
  std::map<std::string, CachedClient> storages_;  // by replica
};

}  // namespace etalon::ctl
