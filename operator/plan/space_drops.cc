#include "operator/plan/space_drops.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "placement/bucket_digest.h"

namespace etalon::controller {
namespace {

bool EveryShardApplied(const View& view) {
  const std::uint64_t version = view.topology_version();
  const auto has_applied = [version](const ShardView& shard) {
    return shard.declared == nullptr ||
           (shard.leader != nullptr && shard.leader->topology_version() == version);
  };
  return view.topology()->complete() && view.highest_topology() == version &&
         std::ranges::all_of(view.shards(), has_applied);
}

// Leaders report at different times, so a moving bucket can be in two reports or in none.
bool EveryBucketPurged(const View& view) {
  std::uint64_t sum = 0;
  for (const ShardView& shard : view.shards()) {
    // A retired shard has no buckets, and does not sweep.
    if (shard.declared == nullptr || shard.role == Role::kRetired) continue;
    if (shard.leader == nullptr || !shard.leader->has_purged_digest()) return false;
    sum += shard.leader->purged_digest();
  }
  return sum == placement::DigestOfAllBuckets(view.topology()->bucket_count());
}

// The period is counted on the operator's monotonic clock, so no wrong wall clock shortens it.
void CountGrace(const CollectionSpec& spec, const Observed& seen, const v1::Space& space,
                SteadyTime now, DropPlan* plan) {
  SpaceReport& report = plan->report.emplace_back(SpaceReport{space.name(), "Dropping"});
  if (seen.spec_in_doubt || spec.paused) return;
  const auto last = std::ranges::find(seen.last.spaces, space.name(), &SpaceReport::name);
  if (last != seen.last.spaces.end()) report.grace_since = last->grace_since;
  if (!report.grace_since && plan->applied) report.grace_since = now;
  if (!report.grace_since) return;
  report.delete_at = *report.grace_since + spec.drop_grace;
  if (now >= *report.delete_at) {
    plan->due.insert(space.number());
  } else {
    plan->wake_at = std::min(plan->wake_at, *report.delete_at);
  }
}

}  // namespace

DropPlan PlanDrops(const CollectionSpec& spec, const Observed& seen, const View& view,
                   SteadyTime now) {
  DropPlan plan;
  if (view.topology() == nullptr) return plan;
  plan.applied = EveryShardApplied(view);
  plan.purged = plan.applied && EveryBucketPurged(view);
  for (const v1::Space& space : view.topology()->spaces()) {
    if (!space.closed() || spec.StateOf(space.name()) != SpaceState::kDropped) {
      plan.report.push_back({space.name(), space.closed() ? "Closed" : "Open"});
      continue;
    }
    CountGrace(spec, seen, space, now, &plan);
    plan.notices.push_back(
        {Problem::kNotice, "SpaceDropping",
         fmt::format("space {} will be deleted after its grace period", space.name())});
  }
  for (const v1::DroppedSpace& space : view.topology()->dropped_spaces()) {
    if (space.state() == v1::DroppedSpace::GONE) continue;
    plan.report.push_back({space.name(), "Purging"});
    // Nothing else tells the operator that a purge has ended.
    plan.wake_at = std::min(plan.wake_at, now + std::chrono::seconds(2));
  }
  for (const auto& [name, state] : spec.space_states) {
    if (state == SpaceState::kDropped &&
        std::ranges::count(plan.report, name, &SpaceReport::name) == 0) {
      plan.report.push_back({name, "Gone"});
    }
  }
  return plan;
}

void AdvanceDrops(const DropPlan& plan, v1::Topology* topology) {
  if (!plan.applied) return;
  for (v1::DroppedSpace& space : *topology->mutable_dropped_spaces()) {
    if (space.state() == v1::DroppedSpace::HIDDEN) {
      space.set_state(v1::DroppedSpace::PURGING);
    } else if (plan.purged) {
      space.set_state(v1::DroppedSpace::GONE);
    }
  }
  auto& spaces = *topology->mutable_spaces();
  for (auto space = spaces.begin(); space != spaces.end();) {
    if (!plan.due.contains(space->number())) {
      ++space;
      continue;
    }
    v1::DroppedSpace& dropped = *topology->add_dropped_spaces();
    dropped.set_number(space->number());
    dropped.set_name(space->name());
    space = spaces.erase(space);
  }
}

}  // namespace etalon::controller
