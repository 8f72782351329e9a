#include "operator/plan/forecast.h"

#include <algorithm>
#include <map>

#include "operator/plan/names.h"
#include "operator/plan/scale.h"
#include "placement/etalon.h"
#include "placement/modulus.h"
#include "placement/moves.h"

namespace etalon::controller {
namespace {

// Those that are too many go, and those that are missing come.
std::vector<placement::ShardLoad> Wanted(const CollectionSpec& spec, std::vector<ShardNow> shards) {
  std::stable_sort(shards.begin(), shards.end(), [&](const ShardNow& a, const ShardNow& b) {
    return GoesBefore(spec, a.name, b.name);
  });
  std::uint32_t next = 0;
  for (const ShardNow& shard : shards)
    next = std::max(next, ShardNumber(shard.name).value_or(0) + 1);
  std::erase_if(shards, [](const ShardNow& shard) { return shard.retired; });
  std::size_t too_many = shards.size() > spec.shard_num ? shards.size() - spec.shard_num : 0;
  while (shards.size() < spec.shard_num) shards.push_back({.name = ShardName(next++)});

  std::vector<placement::ShardLoad> out;
  for (const ShardNow& shard : shards) {
    const ShardOverride wish = spec.Override(shard.name);
    placement::ShardLoad load;
    load.name = shard.name;
    load.locked = wish.policy == ShardPolicy::kLocked;
    load.weight = too_many > 0 || !wish.TakesBuckets() ? 0 : wish.weight;
    load.buckets = shard.buckets;
    load.pinned = shard.pinned;
    if (too_many > 0) --too_many;
    out.push_back(load);
  }
  return out;
}

}  // namespace

Forecast ForecastScale(const CollectionSpec& spec, std::vector<ShardNow> shards,
                       std::uint8_t level) {
  std::map<std::string, ShardNow> before;
  for (const ShardNow& shard : shards) before[shard.name] = shard;
  std::vector<placement::ShardLoad> loads = Wanted(spec, std::move(shards));

  Forecast out;
  Births births;
  births.modulus = placement::Modulus(spec.bucket_count, level);
  for (const placement::ShardLoad& load : loads) {
    if (load.locked || load.weight == 0) continue;
    ++(before.contains(load.name) ? births.sources : births.unborn);
    births.most = std::max(births.most, load.buckets);
  }
  out.by_split = BornBySplit(spec, births);
  // Every shard that takes buckets gets one, if they have to be divided for it.
  std::uint64_t parts = 1;
  while (births.modulus * parts < births.sources + births.unborn) parts *= 2;
  out.buckets = births.modulus * parts;
  out.few_buckets = HasFewBuckets(spec, out.buckets);
  for (placement::ShardLoad& load : loads) {
    load.buckets *= parts;
    load.pinned *= parts;
  }

  std::vector<placement::MoveShard> movers;
  for (const placement::ShardEtalon& e : placement::ComputeEtalon(loads).shards) {
    const auto load =
        std::find_if(loads.begin(), loads.end(), [&](const auto& l) { return l.name == e.name; });
    movers.push_back({.name = e.name,
                      .buckets = e.buckets,
                      .etalon = e.etalon,
                      .pinned = load->pinned,
                      .locked = load->locked});
    out.shards.push_back({e.name, e.buckets, e.etalon});
  }
  std::map<std::string, double> leaving;  // bytes, by shard
  for (const placement::Route& route :
       placement::PlanRoutes(movers, {.disbalance_threshold_percent = 0})) {
    const ShardNow& source = before.at(route.source);
    leaving[route.source] += static_cast<double>(source.bytes) * static_cast<double>(route.count) /
                             static_cast<double>(source.buckets * parts);
    out.moves += route.count;
  }
  // Each shard sends at that rate, all at once.
  double most = 0;
  double sum = 0;
  for (const auto& [name, bytes] : leaving) {
    most = std::max(most, bytes);
    sum += bytes;
  }
  out.bytes = static_cast<std::uint64_t>(sum);
  if (const std::uint64_t rate = spec.rebalancing.max_transfer_bytes_per_second; rate > 0)
    out.seconds = most / static_cast<double>(rate);
  return out;
}

}  // namespace etalon::controller
