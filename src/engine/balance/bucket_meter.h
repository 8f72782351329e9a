// Keeps one replica's lists of its largest and busiest buckets up to date. Nothing is replicated:
// every replica counts its own calls, and the leader measures sizes.
#pragma once

#include <cstdint>
#include <optional>

#include "common/time.h"
#include "engine/balance/busiest_buckets.h"
#include "engine/balance/size_search.h"
#include "etalon/v1/peer.pb.h"

namespace etalon::balance {

// A bucket below these amounts raises no alert, whatever its share is.
inline constexpr std::uint64_t kAlertBucketBytes = std::uint64_t{256} << 20;
inline constexpr std::uint64_t kAlertBucketCallsPerSecond = 1000;

inline std::uint64_t HighestAmount(const v1::TopBuckets& top) {
  return top.buckets().empty() ? 0 : top.buckets(0).amount();
}

class BucketMeter {
 public:
  BucketMeter(const bucket::StateMachine& state, const store::Store& store)
      : state_(state), store_(store) {}

  // Does a bounded amount of work, and resets `calls` at the end of each window.
  void OnTick(SteadyTime now, bool leader, BusiestBuckets& calls);

  // Both list only buckets that the shard still owns, and omit a list that is not measured yet.
  void Describe(v1::InfoResponse* info) const;
  void Report(bool with_calls, v1::BalanceReport* report) const;

 private:
  void MeasureCalls(SteadyTime now, BusiestBuckets& calls);
  void MeasureSizes(SteadyTime now);
  // The number of buckets, or nullopt while any of them is in a transfer that is not parked.
  std::optional<std::uint64_t> SettledBuckets() const;
  std::optional<v1::TopBuckets> Owned(const std::optional<v1::TopBuckets>& top, int limit) const;

  const bucket::StateMachine& state_;
  const store::Store& store_;

  std::optional<SteadyTime> window_began_;
  std::optional<v1::TopBuckets> busiest_;

  std::optional<SizeSearch> search_;
  std::optional<SteadyTime> search_ended_;
  std::optional<v1::TopBuckets> largest_;
  // SettledBuckets at the start of the last search, or nullopt if it has changed since.
  std::optional<std::uint64_t> searched_buckets_;
  bool current_ = false;  // No bucket has moved since the search for `largest_` began.
};

}  // namespace etalon::balance
