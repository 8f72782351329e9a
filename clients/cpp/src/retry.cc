#include "retry.h"

#include <algorithm>
#include <cstdint>
#include <random>
#include <utility>

#include "errors.h"

namespace etalon::client::internal {
namespace {

constexpr std::chrono::seconds kTtlSlack{10};
constexpr std::chrono::seconds kMaxTtl{600};
// An attempt sent later might arrive after its request ID has expired, and be applied again.
constexpr std::chrono::seconds kTtlMargin{5};

// A storage looks up the request ID before it produces these errors, so they also are the result of
// any earlier attempt.
bool IsDefinitive(ErrorType type) {
  return type == ErrorType::kKeyExists || type == ErrorType::kKeyNotFound ||
         type == ErrorType::kConditionFailed || type == ErrorType::kFunctionFailed ||
         type == ErrorType::kFunctionLimit;
}

}  // namespace

std::chrono::system_clock::time_point ToSystemTime(TimePoint time) {
  using SystemClock = std::chrono::system_clock;
  if (time == TimePoint::max()) return SystemClock::time_point::max();
  if (time == TimePoint::min()) return {};
  return SystemClock::now() + std::chrono::ceil<SystemClock::duration>(time - Clock::now());
}

Clock::duration Backoff::Next() {
  thread_local std::minstd_rand random(std::random_device{}());
  std::uniform_int_distribution<Clock::rep> jitter(ceiling_.count() / 2, ceiling_.count());
  ceiling_ = std::min<Clock::duration>(ceiling_ * 2, kLast);
  return Clock::duration(jitter(random));
}

bool IsRejection(const Error& error) {
  if (error.code == grpc::UNAUTHENTICATED || error.code == grpc::PERMISSION_DENIED) return true;
  return error.reason.empty() &&
         (error.code == grpc::UNIMPLEMENTED || error.code == grpc::FAILED_PRECONDITION);
}

bool IsRetryable(const Error& error) {
  return error.code == grpc::UNAVAILABLE || error.code == grpc::ABORTED ||
         error.code == grpc::CANCELLED || error.code == grpc::DEADLINE_EXCEEDED ||
         error.reason == "OVERLOADED";
}

void Retry::MarkWrite(api::v1::RequestId* id, TimePoint now) {
  write_ = true;
  if (id->ttl_millis() == 0) {
    const auto left = std::clamp<Clock::duration>(deadline_ - now, {}, kMaxTtl - kTtlSlack);
    id->set_ttl_millis(static_cast<std::uint32_t>(
        std::chrono::ceil<std::chrono::milliseconds>(left + kTtlSlack).count()));
  }
  id_expiry_ =
      now + std::min<Clock::duration>(std::chrono::milliseconds(id->ttl_millis()), kMaxTtl);
  // Even a TTL within the margin allows a first attempt.
  last_send_ = id_expiry_ - now > kTtlMargin ? id_expiry_ - kTtlMargin : id_expiry_;
}

void Retry::Restart(TimePoint deadline) {
  deadline_ = deadline;
  backoff_.Reset();
}

std::chrono::milliseconds Retry::AttemptTimeout(TimePoint now) const {
  // The router sends attempts of its own until this timeout, so the same limit applies to them.
  return std::max(std::chrono::ceil<std::chrono::milliseconds>(send_limit() - now),
                  std::chrono::milliseconds(1));
}

TimePoint Retry::Schedule(const Error& error, bool sent, TimePoint now) {
  if (sent && error.reason != "OVERLOADED") MarkLost();
  Note(error);
  last_send_ = id_expiry_ - kTtlMargin;
  return std::min(now + backoff_.Next(), send_limit());
}

void Retry::Note(const Error& error) {
  last_reason_ = error.reason;
  last_error_ = error.ToString();
}

Error Retry::Final(Error error) const {
  if (!write_ || !lost_ || IsDefinitive(error.type)) return error;
  return MakeError(error.code, "OUTCOME_UNKNOWN",
                   "the write may or may not have been applied: " + error.message);
}

Error Retry::Expired() const {
  std::string message =
      Clock::now() < deadline_ ? "the request ID is about to expire" : "the deadline has passed";
  if (!last_error_.empty()) message += "; the last error was " + last_error_;
  const bool keep_reason = !last_reason_.empty() && last_reason_ != "OUTCOME_UNKNOWN";
  return Final(MakeError(grpc::DEADLINE_EXCEEDED, keep_reason ? last_reason_ : "DEADLINE_PASSED",
                         std::move(message)));
}

}  // namespace etalon::client::internal
