// Authenticates and authorizes each call of a secured server, and again whenever the policy or the
// trust bundle changes while the call is open.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "common/log_throttle.h"
#include "common/status.h"
#include "env/executor.h"
#include "env/posix/clock.h"
#include "etalon/v1/security.pb.h"
#include "rpc/listener.h"
#include "rpc/security_state.h"
#include "rpc/server_call.h"
#include "security/caller.h"

namespace etalon::rpc {

// Threads: the event loop.
class AccessControl : public std::enable_shared_from_this<AccessControl> {
 public:
  // Calls in progress without credentials, which can only be health checks.
  static constexpr std::size_t kMaxAnonymousCalls = 64;

  AccessControl(std::shared_ptr<const SecurityState> state, std::shared_ptr<Listener> listener);

  // Applies changes to open calls from now on, for as long as this object lives.
  void WatchOn(Executor& loop);

  // Sets the caller of `call`, or returns why it must be rejected.
  Status Admit(ServerCall::Incoming& call);

  // Applies the latest configuration to the open calls, and returns it.
  std::shared_ptr<const security::ServerConfig> ConfigInForce() {
    Refresh();
    return config_;
  }

  // Fills in the counters of calls and connections.
  void Report(v1::SecurityInfo* info) const;

 private:
  struct OpenCall {
    ServerCall::Incoming* call;
    security::Evidence evidence;
  };
  using OpenCalls = std::list<OpenCall>;

  void Refresh();
  Result<security::Caller> Identify(const security::Evidence& evidence);
  Result<security::Caller> Check(ServerCall::Incoming& call, const security::Evidence& evidence);
  Status Track(ServerCall::Incoming& call, security::Evidence evidence);

  const std::shared_ptr<const SecurityState> state_;
  const std::shared_ptr<Listener> listener_;
  const PosixClock clock_{};
  std::uint64_t version_ = 0;
  std::shared_ptr<const security::ServerConfig> config_;
  std::map<std::string, security::Caller> by_certificate_;  // Verifying one takes about 1 ms.
  const std::shared_ptr<std::atomic<std::uint64_t>> plaintext_calls_ =
      std::make_shared<std::atomic<std::uint64_t>>(0);
  std::uint64_t unauthenticated_ = 0;
  std::uint64_t denied_ = 0;
  LogThrottle throttle_;

  std::mutex mutex_;  // The last owner of a call can be another thread.
  OpenCalls open_;
  std::size_t anonymous_calls_ = 0;
};

}  // namespace etalon::rpc
