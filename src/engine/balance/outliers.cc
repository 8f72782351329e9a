// The rebalancer's alerts about a bucket that no placement can balance.
#include <utility>

#include "engine/balance/bucket_meter.h"
#include "engine/balance/rebalancer.h"

namespace etalon::balance {

void Rebalancer::CheckOutliers() {
  with_calls_ = std::any_of(shards_.begin(), shards_.end(), [](const auto& entry) {
    const auto& report = entry.second.report;
    return report && HighestAmount(report->busiest()) >= kAlertBucketCallsPerSecond;
  });
  transfer::Output told;
  for (const std::string_view code : {kAlertTooLarge, kAlertTooHot}) {
    const std::optional<std::string> text = FindOutlier(/*calls=*/code == kAlertTooHot);
    if (!text || *text == outliers_[code]) continue;
    outliers_[code] = *text;
    alerts_.Clear(code, "buckets", &told);
    if (!text->empty()) alerts_.Raise(code, "buckets", *text, &told);
  }
  Tell(std::move(told));
}

std::optional<std::string> Rebalancer::FindOutlier(bool calls) const {
  constexpr double kToleratedShares = 1.15;
  if (calls && !with_calls_) return "";
  std::uint64_t total = 0;
  std::uint64_t highest = 0;
  double weights = 0;
  double highest_weight = 0;
  std::string name;
  for (const auto& [uid, shard] : shards_) {
    if (!shard.report || (calls && !shard.report->has_busiest())) return std::nullopt;
    const v1::TopBuckets& top = calls ? shard.report->busiest() : shard.report->largest();
    // The list is older than `store_bytes`, and a compaction may have run in between.
    total += calls ? top.total() : std::max(top.total(), shard.report->store_bytes());
    weights += shard.weight;
    highest_weight = std::max<double>(highest_weight, shard.weight);
    if (HighestAmount(top) <= highest) continue;
    highest = HighestAmount(top);
    name = ToString(BucketId{static_cast<std::uint8_t>(top.level()), top.buckets(0).bucket()}) +
           " on " + shard.name;
  }
  const bool fits = static_cast<double>(highest) * weights <=
                    kToleratedShares * static_cast<double>(total) * highest_weight;
  if (fits || (!calls && highest < kAlertBucketBytes)) return "";
  return "bucket " + name + (calls ? " receives more calls" : " holds more data") +
         " than a whole shard should, so no move can balance it. See etalonctl top";
}

}  // namespace etalon::balance
