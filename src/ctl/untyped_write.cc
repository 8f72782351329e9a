#include "ctl/untyped_write.h"

#include <algorithm>
#include <chrono>

namespace etalon::ctl {
namespace {

constexpr std::chrono::seconds kIdSlack{10};
constexpr std::chrono::seconds kIdMaxTtl{600};
constexpr std::chrono::seconds kIdMargin{5};
constexpr int kMaxExpiryRaises = 3;

Duration TimeSince1970() { return std::chrono::system_clock::now().time_since_epoch(); }

std::uint64_t WholeMillis(Duration time) { return time / std::chrono::milliseconds(1); }

// A storage looks up the request ID before it produces these.
bool IsRememberedResult(const Status& status) {
  const Reason reason = status.reason();
  return status.ok() || reason == Reason::kKeyExists || reason == Reason::kKeyNotFound ||
         reason == Reason::kConditionFailed || reason == Reason::kFunctionFailed ||
         reason == Reason::kFunctionLimit || reason == Reason::kNotANumber ||
         reason == Reason::kCounterOverflow;
}

}  // namespace

v1::RequestId ExpiringRequestId(std::uint64_t client, std::uint64_t sequence, Duration timeout) {
  const Duration ttl = std::min<Duration>(timeout, kIdMaxTtl - kIdSlack) + kIdSlack;
  v1::RequestId id;
  id.set_client(client);
  id.set_sequence(sequence);
  id.set_ttl_millis(static_cast<std::uint32_t>(WholeMillis(ttl)));
  id.set_expires_at_millis(WholeMillis(TimeSince1970() + ttl));
  return id;
}

Duration TimeToSend(const v1::RequestId& id) {
  const Duration left = std::chrono::milliseconds(id.expires_at_millis()) - TimeSince1970();
  return std::min<Duration>(left, std::chrono::milliseconds(id.ttl_millis())) - kIdMargin;
}

Status WriteOutcome(const Status& status, bool repeat) {
  if (IsRememberedResult(status) || status.reason() == Reason::kOutcomeUnknown) return status;
  const Code code = status.code();
  const bool lost =
      code == Code::kUnavailable || code == Code::kDeadlineExceeded || code == Code::kCancelled;
  if (!repeat && !lost) return status;
  return {code, Reason::kOutcomeUnknown,
          "the write may or may not have been applied: " + status.ToString()};
}

Result<std::string> RunUntypedWrite(v1::ClientCall call, Duration timeout, bool repeat,
                                    const SendCall& send) {
  auto now = std::chrono::steady_clock::now();
  const Duration usable = TimeToSend(call.request());
  const auto expiry = now + usable + kIdMargin;
  const auto deadline = now + std::min(timeout, usable);
  Status failure = DeadlineExceeded("the request ID has expired or is about to");
  for (int raises = 0; raises <= kMaxExpiryRaises && now < deadline; ++raises) {
    Result<std::string> result = send(call, deadline - now);
    if (result.ok()) return result;
    failure = result.status();
    const auto shard_time = failure.hint().number;
    if (repeat || failure.reason() != Reason::kRequestExpired || !shard_time) break;
    now = std::chrono::steady_clock::now();
    call.mutable_request()->set_expires_at_millis(std::max<std::uint64_t>(
        call.request().expires_at_millis(), *shard_time + WholeMillis(expiry - now)));
  }
  return WriteOutcome(failure, repeat);
}

}  // namespace etalon::ctl
