#include "session.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <random>
#include <utility>

#include "errors.h"

namespace etalon::client::internal {
namespace {

// Request.timeout_millis has 32 bits. This is 49 days.
constexpr std::chrono::milliseconds kMaxTimeout{std::numeric_limits<std::uint32_t>::max()};

std::uint64_t RandomClientId() {
  std::random_device device;
  return std::uniform_int_distribution<std::uint64_t>(1)(device);
}

// Differs between a process and its children, and is cheaper than getpid.
std::uint64_t ForkCount() {
  static std::atomic<std::uint64_t> count = 0;
  [[maybe_unused]] static const int kRegistered = pthread_atfork(nullptr, nullptr, [] { ++count; });
  return count;
}

}  // namespace

Session::Session(std::vector<HostPort> addresses, Options options, Lookup lookup,
                 std::shared_ptr<SecretWatcher> secrets, std::function<void()> on_routers_change)
    : options_(std::move(options)),
      secrets_(std::move(secrets)),
      client_id_(RandomClientId()),
      forks_(ForkCount()),
      turn_(client_id_),
      routers_(std::move(addresses), options_.credentials, std::move(lookup),
               std::move(on_routers_change)) {}

TimePoint Session::Deadline(const CallOptions& call, TimePoint now) const {
  return now + std::clamp(call.timeout.value_or(options_.timeout), {}, kMaxTimeout);
}

void Session::AssignRequestId(const CallOptions& call, api::v1::RequestId* id) {
  if (id->client() == 0 && call.request_id) *id = *call.request_id;
  if (id->client() != 0) return;
  id->set_client(client_id_);
  id->set_sequence(++sequence_);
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
  const std::lock_guard lock(mutex_);
  return retries_;
}

std::optional<Error> Session::CheckProcess() const {
  if (ForkCount() == forks_) return std::nullopt;
  return MakeError(grpc::FAILED_PRECONDITION, "",
                   "the client belongs to the parent process; connect after fork(), not before");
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
