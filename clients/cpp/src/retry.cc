#include "retry.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <random>
#include <utility>

#include "errors.h"

namespace etalon::client::internal {
namespace {

// A storage looks up the request ID before it produces these errors, so they also are the result of
// any earlier attempt.
bool IsDefinitive(ErrorType type) {
  return type == ErrorType::kKeyExists || type == ErrorType::kKeyNotFound ||
         type == ErrorType::kConditionFailed || type == ErrorType::kFunctionFailed ||
         type == ErrorType::kFunctionLimit || type == ErrorType::kNotANumber ||
         type == ErrorType::kCounterOverflow;
}

// Whether the same request may have succeeded at another time.
bool IsTransient(const Error& error) {
  return IsRetryable(error) || error.code == grpc::RESOURCE_EXHAUSTED;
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

void Retry::MarkWrite(api::v1::RequestId* id, const api::v1::ShardingKey& sharding_key, Instant now,
                      IdTable* table) {
  id_.emplace(table, *id, sharding_key, deadline_, now).CopyTo(id);
  LimitFirstAttempt(now.steady);
}

bool Retry::CorrectExpiry(const Error& error, TimePoint now) {
  const auto found = error.metadata.find("time_millis");
  if (!id_ || error.reason != "REQUEST_EXPIRED" || found == error.metadata.end()) return false;
  const std::string& text = found->second;
  std::uint64_t time_millis = 0;
  std::from_chars(text.data(), text.data() + text.size(), time_millis);
  return time_millis != 0 && id_->Raise(time_millis, now);
}

bool Retry::Renew(Instant now) {
  if (!id_ || !id_->Renew(now)) return false;
  LimitFirstAttempt(now.steady);
  return true;
}

TimePoint Retry::LastRetry() const { return id_ ? id_->expiry() - kTtlMargin : TimePoint::max(); }

void Retry::LimitFirstAttempt(TimePoint now) {
  last_send_ = LastRetry();
  // Even a TTL within the margin allows a first attempt.
  if (id_ && id_->chose_expiry() && last_send_ <= now) last_send_ = id_->expiry();
}

TimePoint Retry::stream_limit() const {
  return id_ && id_->doubt() == Doubt::kInDoubt ? last_send_ : TimePoint::max();
}

void Retry::MarkLost() {
  if (id_) id_->MarkLost();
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
  last_send_ = LastRetry();
  return std::min(now + backoff_.Next(), send_limit());
}

void Retry::Note(const Error& error) {
  last_reason_ = error.reason;
  last_error_ = error.ToString();
}

void Retry::Succeed() {
  if (id_) id_->End(Outcome::kResult);
}

Error Retry::Final(Error error) {
  if (!id_) return error;
  if (IsDefinitive(error.type)) {
    id_->End(Outcome::kResult);
    return error;
  }
  if (error.type == ErrorType::kOutcomeUnknown) id_->MarkLost();
  const Doubt doubt = id_->doubt();
  if (doubt == Doubt::kNone || (doubt == Doubt::kElsewhere && !IsTransient(error))) {
    id_->End(Outcome::kNotApplied);
    return error;
  }
  Error unknown = MakeError(error.code, "OUTCOME_UNKNOWN",
                            "the write may or may not have been applied: " + error.message);
  unknown.request_id = id_->ForRepeat();
  id_->End(id_->lost() ? Outcome::kUnknown : Outcome::kUnknownElsewhere);
  return unknown;
}

Error Retry::Expired() {
  std::string message = Clock::now() < deadline_ ? "the request ID has expired or is about to"
                                                 : "the deadline has passed";
  if (!last_error_.empty()) message += "; the last error was " + last_error_;
  const bool keep_reason = !last_reason_.empty() && last_reason_ != "OUTCOME_UNKNOWN";
  return Final(MakeError(grpc::DEADLINE_EXCEEDED, keep_reason ? last_reason_ : "DEADLINE_PASSED",
                         std::move(message)));
}

}  // namespace etalon::client::internal
