#include "operator/plan/removal.h"

#include <fmt/format.h>

#include <cstdint>
#include <string>

#include "operator/plan/lost_shards.h"

namespace etalon::controller {
namespace {

bool Rebalances(const CollectionSpec& spec, const View& view) {
  return spec.rebalancing.mode != RebalancingMode::kDisabled && view.settings() != nullptr &&
         view.settings()->rebalancer() != 0;
}

bool KnowsTarget(const View& view, const ShardView& source, ShardUid target) {
  return source.leader != nullptr && view.Declares(source.leader->topology_version(), target);
}

// Every shard that may have a quorum has a topology without it, and so has every router.
bool EverybodyForgot(const View& view, const ShardView& shard, Steps* steps) {
  std::string who;
  if (!view.RoutersKnow(view.topology_version(), &who)) {
    steps->WaitFor("forget " + shard.name,
                   fmt::format("waiting for {} before deleting {}", who, shard.name), "",
                   "next: stop its processes; its volumes are kept");
    return false;
  }
  for (const ShardView& other : view.shards()) {
    if (other.declared == nullptr || !other.may_have_quorum) continue;
    if (other.leader != nullptr && view.TopologyAt(other.leader->topology_version()) != nullptr &&
        !KnowsTarget(view, other, shard.uid)) {
      continue;
    }
    steps->WaitFor(
        "forget " + shard.name,
        fmt::format("waiting for {} to apply a topology without {}", other.name, shard.name), "",
        "next: stop its processes; its volumes are kept");
    return false;
  }
  return true;
}

}  // namespace

Steps RetireVictims(const CollectionSpec& spec, const View& view, const Splits& splits) {
  Steps steps;
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kVictim) continue;
    steps.resharding = true;
    if (shard.creating() && shard.blank) continue;  // the next topology drops it
    if (shard.leader == nullptr) {                  // one of a formed shard is waited for elsewhere
      if (!shard.formed) {
        steps.WaitFor(
            "blank " + shard.name,
            fmt::format("waiting for the replicas of {} to report whether it was bootstrapped",
                        shard.name),
            "", "if not, it will be removed from the topology");
      }
      continue;
    }
    const std::uint64_t rows = RowsOf(*shard.leader);
    if (rows == 0 && shard.leader->transfers().empty() && !splits.open.contains(shard.uid) &&
        shard.weight() == 0 && shard.leader->settings_version() == view.settings_version()) {
      steps.Do(Retire{shard.uid});
      continue;
    }
    std::string how;
    if (const std::uint64_t pinned = shard.leader->buckets().pinned(); pinned > 0) {
      how = "; " + Counted(pinned, "of its buckets is pinned: unpin it",
                           "of its buckets are pinned: unpin them");
    } else if (!Rebalances(spec, view)) {
      how = spec.rebalancing.mode == RebalancingMode::kDisabled
                ? "; rebalancing.mode is Disabled, so nothing moves: enable it"
                : "; no shard runs the rebalancer";
    }
    steps.WaitFor(
        "drain " + shard.name, fmt::format("waiting for {} to be drained{}", shard.name, how),
        Counted(rows, "bucket"),
        "next: retire it, remove it from the topology and stop its processes; its volumes are "
        "kept");
  }
  return steps;
}

bool LeftWithoutRetiring(const CollectionSpec& spec, const ShardView& shard) {
  if (shard.role != Role::kRemoved) return false;
  if (spec.abandon.contains(shard.uid)) return true;
  return shard.leader != nullptr ? !shard.leader->retired() : !WhyNoMajority(shard).empty();
}

Steps DeleteRemoved(const CollectionSpec& spec, const Observed& seen, const View& view) {
  Steps steps;
  for (const ShardView& shard : view.shards()) {
    if (shard.role == Role::kRetired) {
      if (!view.topology()->has_changes()) steps.resharding = true;
      if (shard.leader == nullptr) {
        steps.WaitFor("leader of " + shard.name,
                      fmt::format("waiting for a leader of {}, which has retired", shard.name), "",
                      "next: remove it from the topology");
      }
    }
    if (shard.role != Role::kRemoved) continue;
    steps.resharding = true;
    if (seen.doomed.value().contains(shard.uid)) {
      steps.Do(DeleteShard{shard.uid, shard.name});
      continue;
    }
    if (LeftWithoutRetiring(spec, shard)) {
      steps.Do(StopShard{shard.uid, shard.name});
      continue;
    }
    if (!shard.formed) {  // as far as is known, nobody ever handed it anything
      for (const ReplicaView& replica : shard.replicas) {
        if (replica.unformed() || replica.state() == ProcessState::kDown)
          steps.Do(StopStorage{replica.name, replica.unformed()});
      }
      continue;
    }
    // The topology can drop a blank shard just after its bootstrap was recorded. No bootstrap
    // follows, so it will never have a leader to ask.
    if (shard.AllUnformed()) {
      for (const ReplicaView& replica : shard.replicas) steps.Do(StopStorage{replica.name, true});
      continue;
    }
    if (!EverybodyForgot(view, shard, &steps)) continue;
    if (shard.leader == nullptr) {
      steps.WaitFor(
          "leader of " + shard.name,
          fmt::format("waiting for a leader of {} to confirm that the shard is empty", shard.name),
          "", "next: stop its processes; its volumes are kept");
    } else if (shard.leader->retired() && RowsOf(*shard.leader) == 0) {
      steps.Do(DeleteShard{shard.uid, shard.name});
    } else {
      steps.WaitFor(
          "rows of " + shard.name,
          fmt::format(
              "{} was removed from the topology but still holds buckets, so it will not be deleted",
              shard.name),
          Counted(RowsOf(*shard.leader), "bucket"), "inspect it manually");
    }
  }
  return steps;
}

}  // namespace etalon::controller
