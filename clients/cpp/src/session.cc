#include "session.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <limits>
#include <random>
#include <utility>

#include "errors.h"
#include "process.h"

namespace etalon::client::internal {
namespace {

// Request.timeout_millis has 32 bits. This is 49 days.
constexpr std::chrono::milliseconds kMaxTimeout{std::numeric_limits<std::uint32_t>::max()};
constexpr std::chrono::minutes kWarningInterval{1};

}  // namespace

Session::Session(std::vector<HostPort> addresses, Options options, Lookup lookup,
                 std::shared_ptr<SecretWatcher> secrets, std::function<void()> on_routers_change)
    : options_(std::move(options)),
      secrets_(std::move(secrets)),
      on_routers_change_(std::move(on_routers_change)),
      generation_(ProcessGeneration()),
      turn_(std::random_device()()),
      routers_(std::move(addresses), options_.credentials, std::move(lookup), on_routers_change_) {}

TimePoint Session::Deadline(const CallOptions& call, TimePoint now) const {
  return now + std::clamp(call.timeout.value_or(options_.timeout), {}, kMaxTimeout);
}

void Session::AddMetadata(const SharedSecret& secret, grpc::ClientContext* context) const {
  if (secret && !secret->authorization.empty())
    context->AddMetadata("authorization", secret->authorization);
  for (const auto& [key, value] : options_.metadata) context->AddMetadata(key, value);
}

void Session::CountRetry(const Error& cause) {
  const std::lock_guard lock(mutex_);
  ++retries_[CauseOf(cause)];
}

std::map<std::string, std::uint64_t> Session::retries() const {
  if (CheckProcess()) return {};  // A thread of the parent may have held the mutex.
  const std::lock_guard lock(mutex_);
  return retries_;
}

void Session::Warn(const std::string& message) {
  if (CheckProcess()) return;
  {
    const std::lock_guard lock(mutex_);
    TimePoint& next = next_warnings_[message];
    if (Clock::now() < next) return;
    next = Clock::now() + kWarningInterval;
  }
  std::fprintf(stderr, "etalon: warning: %s\n", message.c_str());
}

std::optional<Error> Session::CheckProcess() const {
  if (ProcessGeneration() == generation_) return std::nullopt;
  return ForkedError();
}

bool Session::Register(grpc::ClientContext* context) {
  const std::lock_guard lock(mutex_);
  if (!closed_) contexts_.insert(context);
  return !closed_;
}

void Session::Unregister(grpc::ClientContext* context) {
  const std::lock_guard lock(mutex_);
  contexts_.erase(context);
}

bool Session::SleepUntil(TimePoint time) {
  std::unique_lock lock(mutex_);
  return !closing_.wait_until(lock, time, [&] { return closed_; });
}

bool Session::closed() const {
  const std::lock_guard lock(mutex_);
  return closed_;
}

void Session::Close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  for (grpc::ClientContext* context : contexts_) context->TryCancel();
  closing_.notify_all();
}

}  // namespace etalon::client::internal
