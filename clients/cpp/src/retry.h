// Decides whether and when a failed call is sent again, and which error it ends with.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "clock.h"
#include "etalon/api/v1/store.pb.h"
#include "etalon/result.h"
#include "write_id.h"

namespace etalon::client::internal {

// The same instant on the clock that gRPC's deadlines use.
std::chrono::system_clock::time_point ToSystemTime(TimePoint time);

// Jittered exponential delays from 10 ms to 500 ms.
class Backoff {
 public:
  Clock::duration Next();
  void Reset() { ceiling_ = kFirst; }

 private:
  static constexpr std::chrono::milliseconds kFirst{10};
  static constexpr std::chrono::milliseconds kLast{500};

  Clock::duration ceiling_ = kFirst;
};

// Whether a gRPC status means that the server accepts no call of this client: it lacks the API,
// denies access or belongs to another collection.
bool IsRejection(const Error& error);
// Whether the same call may succeed later.
bool IsRetryable(const Error& error);

// The retry state of one call.
class Retry {
 public:
  explicit Retry(TimePoint deadline) : deadline_(deadline) {}

  // Marks the call as a write, and completes `id`. See WriteId for the arguments.
  void MarkWrite(api::v1::RequestId* id, const api::v1::ShardingKey& sharding_key, Instant now,
                 IdTable* table = &IdTable::OfProcess());
  // Null unless the call is a write.
  const WriteId* id() const { return id_ ? &*id_ : nullptr; }
  // Returns true if `error` shows that the wall clock is behind, and the ID has a later expiry now.
  bool CorrectExpiry(const Error& error, TimePoint now);
  // As WriteId::Renew.
  bool Renew(Instant now);
  // A scan or map call has made progress, so its time limit starts again.
  void Restart(TimePoint deadline);
  // Unlike Restart, it keeps the backoff.
  void set_deadline(TimePoint deadline) { deadline_ = deadline; }

  TimePoint deadline() const { return deadline_; }
  // From this time on no attempt is sent.
  TimePoint send_limit() const { return std::min(deadline_, last_send_); }
  // When a stream that is opened now must end. A map call that may have run on some buckets would
  // run there again if it reached them after its request ID has expired.
  TimePoint stream_limit() const;
  // From this time on the request ID allows no retry.
  TimePoint LastRetry() const;
  // Whether there is time for another attempt.
  bool MayRetry(TimePoint now) const { return now < std::min(deadline_, LastRetry()); }
  // How long a router may work on an attempt that is sent at `now`.
  std::chrono::milliseconds AttemptTimeout(TimePoint now) const;

  // An attempt may have been executed, and its result is lost.
  void MarkLost();
  // Records the retryable failure of an attempt, and returns the time of the next one.
  TimePoint Schedule(const Error& error, bool sent, TimePoint now);
  // Records why the call is waiting, for the error that Expired returns.
  void Note(const Error& error);

  // Each of these three ends the call.
  void Succeed();
  // The error for the caller: `error`, or kOutcomeUnknown if it leaves a write in doubt.
  Error Final(Error error);
  // The error for the caller once the time is up.
  Error Expired();

 private:
  void LimitFirstAttempt(TimePoint now);

  TimePoint deadline_;
  std::optional<WriteId> id_;
  TimePoint last_send_ = TimePoint::max();
  Backoff backoff_;
  std::string last_reason_;
  std::string last_error_;
};

}  // namespace etalon::client::internal
