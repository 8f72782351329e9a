// Decides how fast a source copies: within its rate limit, and within the background budgets of its
// own shard and of its targets (docs/internals/background-work.md). Pure: the caller passes the
// time. Rates are in bytes of keys and values per second, and 0 means unlimited.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "common/ids.h"
#include "common/time.h"
#include "common/token_bucket.h"
#include "engine/transfer/rate.h"
#include "etalon/v1/log.pb.h"
#include "etalon/v1/peer.pb.h"

namespace etalon::transfer {

// The bounds of background work are multiples of this many bytes per second. Simulations use a
// smaller unit, so that little data reaches them.
inline constexpr std::uint64_t kRateUnit = 1U << 20U;

class MovePace {
 public:
  // No budget slows a source below this many units on average. They are for one, two, and three or
  // more replicas, because each of them makes a copy.
  static constexpr std::array<std::uint64_t, 3> kMinRates = {21, 10, 4};

  explicit MovePace(std::uint64_t unit = kRateUnit) : unit_(unit) {}

  // Takes this shard's budget. `probe_end` is not in the future unless a probe is running.
  void SetBudget(std::uint64_t rate, SteadyTime probe_end);
  void OnProgress(ShardUid target, const v1::Progress& progress, SteadyTime now);
  // Takes whether the shard has outgoing transfers. Those with short gaps count as one move.
  void SetActive(bool active, SteadyTime now);
  // Applies the above to rate() and bucket().
  void Update(const v1::Settings& settings, std::size_t replicas, SteadyTime now);
  // Charges bucket(), and counts the bytes towards the minimum rate.
  void OnCopied(std::uint64_t bytes, SteadyTime now);

  // The rate that the budgets allow.
  std::uint64_t rate() const { return rate_; }
  // The user's limit.
  std::uint64_t limit() const { return limit_; }
  // Whether the budgets allow less than the limit.
  bool yields() const { return bucket_.rate() != limit_; }
  // Whether the move has fallen behind its minimum rate. rate() then lets it catch up.
  bool behind() const { return behind_; }
  // No records are copied before this time. Tables pause in each of their steps instead.
  SteadyTime probe_end() const { return rate_ > min_rate_ ? probe_end_ : SteadyTime::min(); }
  // It has the lower of rate() and limit().
  TokenBucket& bucket() { return bucket_; }
  const TokenBucket& bucket() const { return bucket_; }

 private:
  const std::uint64_t unit_;
  std::uint64_t own_budget_ = 0;
  SteadyTime probe_end_ = SteadyTime::min();
  // The target with the lowest budget.
  ShardUid target_;
  std::uint64_t target_budget_ = 0;
  SteadyTime target_expires_ = SteadyTime::min();

  std::uint64_t min_rate_ = 0;
  SteadyTime idle_since_ = SteadyTime::min();
  SteadyTime behind_at_ = SteadyTime::min();  // Unless it copies more before.
  bool behind_ = false;
  std::uint64_t rate_ = 0;
  std::uint64_t limit_ = 0;
  TokenBucket bucket_;
};

}  // namespace etalon::transfer
