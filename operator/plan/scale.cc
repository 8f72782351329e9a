// Which shards go when there are more than were asked for, and why they may not.
#include "operator/plan/scale.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "operator/plan/conditions.h"
#include "operator/plan/facts.h"
#include "operator/plan/flaws.h"
#include "operator/plan/names.h"

namespace etalon::controller {
namespace {

// Head-room that the remaining shards must have to take over the data of those that go.
constexpr double kCapacityFactor = 1.2;

std::string WhyNoRoom(const View& view, const std::vector<const ShardView*>& victims) {
  // Asked before the drain begins; once weights are 0 the answer would change with every bucket
  // that moves.
  const bool begun = std::all_of(victims.begin(), victims.end(),
                                 [](const ShardView* v) { return v->weight() == 0; });
  if (begun) return "";
  std::uint64_t bytes = 0;
  std::uint64_t smallest = ~std::uint64_t{0};
  std::uint64_t remaining = 0;
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kKeep) continue;
    if (shard.leader == nullptr) {
      return fmt::format(
          "cannot check free space on the remaining shards: {} has no reachable leader",
          shard.name);
    }
    bytes += shard.leader->store_bytes();
    if (std::any_of(victims.begin(), victims.end(),
                    [&](const ShardView* v) { return v->uid == shard.uid; }))
      continue;
    ++remaining;
    smallest = std::min(smallest, UsableBytes(*shard.leader));
  }
  const double needed =
      static_cast<double>(bytes) / static_cast<double>(remaining) * kCapacityFactor;
  if (needed <= static_cast<double>(smallest)) return "";
  return fmt::format(
      "{} would have to hold {:.0f} MiB{}, and the smallest volume has {:.0f} MiB: "
      "expand it, or revert shardNum",
      Counted(remaining, "shard"), needed / (1 << 20), remaining == 1 ? "" : " each",
      static_cast<double>(smallest) / (1 << 20));
}

std::string WhyNotDown(const CollectionSpec& spec, const View& view,
                       const std::vector<const ShardView*>& victims) {
  if (spec.scale_down == ScaleDownPolicy::kForbid) {
    return fmt::format(
        "spec.scaleDown.policy is Forbid, so {} cannot be removed; set the policy to Drain, or "
        "revert shardNum",
        victims.front()->name);
  }
  const auto goes = [&](const ShardView& shard) {
    return std::any_of(victims.begin(), victims.end(),
                       [&](const ShardView* v) { return v->uid == shard.uid; });
  };
  for (const ShardView* shard : victims) {
    if (spec.Override(shard->name).policy == ShardPolicy::kLocked) {
      return fmt::format("{} cannot be drained and removed because it is Locked: unlock it",
                         shard->name);
    }
  }
  bool takers = false;
  for (const ShardView& shard : view.shards()) {
    takers = takers || (shard.role == Role::kKeep && !goes(shard) &&
                        spec.Override(shard.name).TakesBuckets());
  }
  if (!takers)
    return "no remaining shard can receive buckets: unlock one, or give one a weight above 0";
  return WhyNoRoom(view, victims);
}

}  // namespace

bool GoesBefore(const CollectionSpec& spec, const std::string& a, const std::string& b) {
  const bool drains_a = spec.Override(a).policy == ShardPolicy::kDraining;
  const bool drains_b = spec.Override(b).policy == ShardPolicy::kDraining;
  if (drains_a != drains_b) return drains_a;
  return ShardNumber(a).value_or(0) > ShardNumber(b).value_or(0);
}

bool BornBySplit(const CollectionSpec& spec, const Births& births) {
  if (births.unborn == 0) return false;
  switch (spec.strategy) {
    case ReshardingStrategy::kSplit:
      return true;
    case ReshardingStrategy::kWeights:
      return false;
    case ReshardingStrategy::kAutomatic:
      break;
  }
  // One source for each new shard; or there is nothing to give away but halves of buckets.
  return births.unborn == births.sources || births.most == 1 ||
         births.modulus < births.unborn + births.sources;
}

bool HasFewBuckets(const CollectionSpec& spec, std::uint64_t modulus) {
  // bucketCount = shardNum, grown by splits, is a layout of its own: one bucket a shard is what was
  // asked for.
  const bool classic = spec.bucket_count <= spec.shard_num;
  return !classic && modulus < kFewBuckets * spec.shard_num;
}

ScaleDownPlan ChooseVictims(const CollectionSpec& spec, const View& view) {
  std::vector<const ShardView*> keep;
  for (const ShardView& shard : view.shards()) {
    if (shard.role == Role::kKeep) keep.push_back(&shard);
  }
  if (keep.size() <= spec.shard_num || !complete(view)) return {};
  std::stable_sort(keep.begin(), keep.end(), [&](const ShardView* a, const ShardView* b) {
    return GoesBefore(spec, a->name, b->name);
  });
  keep.resize(keep.size() - spec.shard_num);
  ScaleDownPlan plan;
  plan.down_blocked = WhyNotDown(spec, view, keep);
  if (!plan.down_blocked.empty()) return plan;
  for (const ShardView* shard : keep)
    plan.victims.push_back(static_cast<std::size_t>(shard - view.shards().data()));
  return plan;
}

}  // namespace etalon::controller
