#include "engine/balance/outliers.h"

#include <algorithm>

#include "engine/balance/bucket_meter.h"

namespace etalon::balance {
namespace {

std::optional<std::string> DescribeOutlier(std::span<const ShardFacts> shards, bool calls) {
  constexpr double kToleratedShares = 1.15;
  std::uint64_t total = 0;
  std::uint64_t highest = 0;
  double weights = 0;
  double highest_weight = 0;
  std::string name;
  for (const ShardFacts& shard : shards) {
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

}  // namespace

Outliers FindOutliers(std::span<const ShardFacts> shards) {
  const bool hot = std::any_of(shards.begin(), shards.end(), [](const ShardFacts& shard) {
    return shard.report && HighestAmount(shard.report->busiest()) >= kAlertBucketCallsPerSecond;
  });
  return {.too_large = DescribeOutlier(shards, /*calls=*/false),
          .too_hot = hot ? DescribeOutlier(shards, /*calls=*/true) : "",
          .needs_calls = hot};
}

}  // namespace etalon::balance
