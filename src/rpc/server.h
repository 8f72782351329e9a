#pragma once

#include <grpcpp/server.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/deployment.h"
#include "common/status.h"
#include "common/time.h"
#include "rpc/completions.h"
#include "rpc/connection_table.h"
#include "rpc/limits.h"
#include "rpc/methods.h"
#include "rpc/security_state.h"

namespace etalon::rpc {

class AccessControl;
class Listener;

// The gRPC server of a process: its services, health and reflection on one port; health alone on a
// second, plaintext one for probes. Health answers NOT_SERVING until SetServing(true).
class Server {
 public:
  struct Options {
    std::string listen;         // "host:port"; port 0: any. In plaintext, any ListenAddress.
    std::string health_listen;  // the same; empty: none
    Limits limits;
    Addressee self = {};  // calls that name another addressee are rejected
    // At about this age, a connection to the main port asks its client to reconnect. Calls and
    // streams in progress continue for as long as they need. Zero means never.
    Duration max_connection_age = Duration::zero();
    // If set, the main port takes TLS, and plaintext as the policy says; every call is
    // authenticated and authorized; and both ports limit their connections.
    std::shared_ptr<SecurityState> security = nullptr;
    ConnectionLimits connections = {};
    // Gives the clients of the main port time to read large responses over a slow link.
    bool slow_readers = false;
  };

  // UNAVAILABLE when an address cannot be had (in use, or not of this machine). The services must
  // outlive the server. Calls are taken and answered on the loop, which has one server at most.
  static Result<std::unique_ptr<Server>> Start(const Options& options, Loop loop,
                                               const std::vector<Service*>& services);

  int port() const { return port_; }
  int health_port() const { return health_port_; }  // 0: none

  // Both are null without security.
  const SecurityState* security() const { return security_.get(); }
  AccessControl* access_control() const { return access_control_.get(); }

  void SetServing(bool serving) { *serving_ = serving; }

  // After a stall: a write on a connection that exists now closes it, instead of being executed.
  void MarkConnectionsStale();
  // How many connections the main port has closed because there were too many.
  std::uint64_t ConnectionsOverLimit() const;

  // No new connections; waits for the calls and streams in progress, and cuts them when `limit` has
  // passed. Streams end by themselves only if their endpoint was told to (Endpoint::BeginClose).
  // Must be called before the destructor, while the loop runs, from another thread.
  void Stop(Duration limit);

 private:
  Server(Loop loop, std::shared_ptr<SecurityState> security)
      : loop_(loop), security_(std::move(security)) {}

  Status StartHealthPort(Options options);
  Status StartMainPort(Options options, const std::vector<Service*>& services);

  const Loop loop_;
  const std::shared_ptr<SecurityState> security_;
  std::shared_ptr<Listener> listener_;
  std::shared_ptr<Listener> health_listener_;  // Null without security, like the next one.
  std::shared_ptr<AccessControl> access_control_;
  const std::shared_ptr<std::atomic<bool>> serving_ = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<grpc::Server> server_;
  std::shared_ptr<grpc::Server> health_server_;
  int port_ = 0;
  int health_port_ = 0;
};

}  // namespace etalon::rpc
