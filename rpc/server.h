#pragma once

#include <grpcpp/server.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "common/deployment.h"
#include "common/status.h"
#include "common/time.h"
#include "rpc/completions.h"
#include "rpc/limits.h"
#include "rpc/methods.h"

namespace etalon::rpc {

// The gRPC server of a process: its services, health and reflection on one port; health alone on a
// second, plaintext one for probes. Health answers NOT_SERVING until SetServing(true).
class Server {
 public:
  struct Options {
    std::string listen;         // "host:port"; port 0: any
    std::string health_listen;  // the same; empty: none
    Limits limits;
    Addressee self = {};  // calls that name another addressee are rejected
    // At about this age, a connection to the main port asks its client to reconnect. Calls and
    // streams in progress continue for as long as they need. Zero means never.
    Duration max_connection_age = Duration::zero();
  };

  // UNAVAILABLE when an address cannot be had (in use, or not of this machine). The services must
  // outlive the server. Calls are taken and answered on the loop, which has one server at most.
  static Result<std::unique_ptr<Server>> Start(const Options& options, Loop loop,
                                               const std::vector<Service*>& services);

  int port() const { return port_; }
  int health_port() const { return health_port_; }  // 0: none

  void SetServing(bool serving) { *serving_ = serving; }

  // No new connections; waits for the calls and streams in progress, and cuts them when `limit` has
  // passed. Streams end by themselves only if their endpoint was told to (Endpoint::BeginClose).
  // Must be called before the destructor, while the loop runs, from another thread.
  void Stop(Duration limit);

 private:
  explicit Server(Loop loop) : loop_(loop) {}

  const Loop loop_;
  const std::shared_ptr<std::atomic<bool>> serving_ = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<grpc::Server> server_;
  std::shared_ptr<grpc::Server> health_server_;
  int port_ = 0;
  int health_port_ = 0;
};

}  // namespace etalon::rpc
