// The state that all calls of one client share.
#pragma once

#include <grpcpp/client_context.h>

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "etalon/client.h"
#include "retry.h"
#include "routers.h"

namespace etalon::client::internal {

// Thread-safe.
class Session {
 public:
  // See Routers for `lookup` and `on_routers_change`.
  Session(std::vector<HostPort> addresses, Options options, Lookup lookup,
          std::shared_ptr<SecretWatcher> secrets, std::function<void()> on_routers_change);

  const Options& options() const { return options_; }
  Routers& routers() { return routers_; }
  // Null without a Secret.
  SecretWatcher* secrets() { return secrets_.get(); }
  SharedSecret CurrentSecret() { return secrets_ ? secrets_->Current() : nullptr; }
  // Increases with each call, to choose routers in turn.
  std::size_t NextTurn() { return turn_++; }

  // Makes the client's thread check the routers' health.
  void RequestHealthCheck() const { on_routers_change_(); }

  TimePoint Deadline(const CallOptions& call, TimePoint now) const;
  // `secret` is the one that the call's channel was made with, so a password travels only over TLS.
  void AddMetadata(const SharedSecret& secret, grpc::ClientContext* context) const;

  void CountRetry(const Error& cause);
  std::map<std::string, std::uint64_t> retries() const;

  // Writes `message` to standard error, unless that was done in the last minute.
  void Warn(const std::string& message);

  // An error in the child of a fork, which has neither the client's threads nor its connections.
  std::optional<Error> CheckProcess() const;

  // Close cancels `context` until it is unregistered. Returns false if Close has been called.
  bool Register(grpc::ClientContext* context);
  void Unregister(grpc::ClientContext* context);
  // Returns false, without waiting any longer, once Close has been called.
  bool SleepUntil(TimePoint time);
  bool closed() const;
  void Close();

 private:
  const Options options_;
  const std::shared_ptr<SecretWatcher> secrets_;
  const std::function<void()> on_routers_change_;
  const std::uint64_t generation_;
  std::atomic<std::size_t> turn_;

  mutable std::mutex mutex_;
  std::condition_variable closing_;
  bool closed_ = false;
  std::set<grpc::ClientContext*> contexts_;
  std::map<std::string, std::uint64_t> retries_;
  std::map<std::string, TimePoint> next_warnings_;

  Routers routers_;
};

}  // namespace etalon::client::internal
