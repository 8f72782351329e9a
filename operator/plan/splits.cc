#include "operator/plan/splits.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "operator/plan/facts.h"
#include "operator/plan/flaws.h"
#include "operator/plan/scale.h"

namespace etalon::controller {
namespace {

// "split-<source>-<target>-<try>": the same plan finds the same ID again, and a try that was
// reverted is counted.
std::string TaskPrefix(const ShardView& source, const ShardView& target) {
  return fmt::format("split-{}-{}-", source.name, target.name);
}

// The task's state stands in if the source has no estimate, as in version 0.1.0.
std::string SplitRemaining(const v1::InfoResponse& source, const v1::SplitTask& task) {
  for (const v1::TransferInfo& transfer : source.transfers()) {
    if (!transfer.outgoing() || transfer.peer() != task.target()) continue;
    if (transfer.eta_millis() == 0 && transfer.bytes_left() == 0) continue;
    // A new leader knows the bytes before it has measured a rate.
    const std::string time =
        transfer.eta_millis() == 0 ? "" : fmt::format(", about {} s", transfer.eta_millis() / 1000);
    return fmt::format("{} MiB{}; {} MiB copied", transfer.bytes_left() >> 20, time,
                       transfer.bytes() >> 20);
  }
  return v1::SplitState_Name(task.state());
}

std::string NextTask(const ShardView& source, const ShardView& target) {
  const std::string prefix = TaskPrefix(source, target);
  std::uint32_t tries = 1;
  for (const v1::SplitTask& task : source.leader->splits()) {
    if (ShardUid(task.target()) == target.uid && task.task().rfind(prefix, 0) == 0 &&
        task.state() == v1::SPLIT_ABORTED) {
      ++tries;
    }
  }
  return prefix + std::to_string(tries);
}

// A shard refuses to be split when all that it has is pinned.
bool HasWhatMayGo(const ShardView& shard) {
  return shard.leader != nullptr && OwnedBy(*shard.leader) > shard.leader->buckets().pinned();
}

// A task that is open although the settings close it comes from older volumes.
bool WasClosed(const View& view, const v1::SplitTask& task) {
  if (view.settings() == nullptr) return false;
  const auto& closed = view.settings()->closed_splits();
  return std::find(closed.begin(), closed.end(), task.task()) != closed.end();
}

// The replacement of an abandoned shard is to get the lost buckets, not half of another shard's.
bool LacksAbandonedBuckets(const View& view) {
  if (view.topology() == nullptr || view.topology()->removed_shards().empty()) return false;
  std::uint64_t owned = 0;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    if (shard.leader == nullptr || !shard.leader->transfers().empty()) return false;
    owned += view.AtHighestLevel(*shard.leader, OwnedBy(*shard.leader));
  }
  return owned < std::uint64_t{view.topology()->bucket_count()} << view.level();
}

bool BySplit(const CollectionSpec& spec, const View& view, const Splits& splits) {
  Births births;
  births.modulus = std::uint64_t{spec.bucket_count} << view.level();
  bool tried = false;
  bool divisible = false;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.role != Role::kKeep || !MayTakeBuckets(spec, shard))
      continue;
    if (shard.creating() && shard.weight() == 0) {
      ++births.unborn;
      tried = tried || splits.tried.contains(shard.uid);
    } else {
      ++births.sources;
      divisible = divisible || shard.leader == nullptr || OwnedBy(*shard.leader) > 0;
      if (shard.leader != nullptr) births.most = std::max(births.most, OwnedBy(*shard.leader));
    }
  }
  // The shards that had the buckets may have been abandoned.
  if (!divisible || (!tried && LacksAbandonedBuckets(view))) return false;
  // What was begun like that ends like that.
  return (tried && spec.strategy == ReshardingStrategy::kAutomatic) || BornBySplit(spec, births);
}

}  // namespace

Splits SurveySplits(const CollectionSpec& spec, const View& view) {
  Splits splits;
  std::set<std::string> committed;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.leader == nullptr) continue;
    for (const v1::SplitTask& task : shard.leader->splits()) {
      const ShardUid target(task.target());
      splits.tried.insert(target);
      if (task.state() == v1::SPLIT_COMMITTED || task.state() == v1::SPLIT_DONE)
        splits.committed.insert(target);
      if (!IsOpen(task)) continue;
      splits.open.insert(shard.uid);
      splits.open.insert(target);
      if (task.state() == v1::SPLIT_COMMITTED) {
        committed.insert(task.task());
        if (shard.leader->settings_version() == view.settings_version() && WasClosed(view, task))
          splits.close_again = true;
      } else {
        splits.under_way = true;
      }
    }
  }
  splits.by_split = BySplit(spec, view, splits);
  if (splits.by_split) {  // what can begin now belongs to the same wave
    bool target = false;
    bool source = false;
    for (const ShardView& shard : view.shards()) {
      if (shard.declared == nullptr || shard.role != Role::kKeep || !MayTakeBuckets(spec, shard))
        continue;
      if (splits.open.contains(shard.uid)) continue;
      if (shard.creating() && shard.weight() == 0) {
        target = target || !splits.committed.contains(shard.uid);
      } else {
        source = source || HasWhatMayGo(shard);
      }
    }
    splits.under_way = splits.under_way || (target && source);
  }
  if (!splits.under_way) splits.to_close = std::move(committed);
  return splits;
}

Steps PlanSplits(const CollectionSpec& spec, const View& view, const Splits& splits) {
  Steps steps;
  if (!complete(view)) return steps;
  // Splits that nobody wants any more. A committed one stays: its target is drained like any other
  // shard.
  for (const ShardView& shard : view.shards()) {
    if (shard.leader == nullptr || shard.declared == nullptr) continue;
    for (const v1::SplitTask& task : shard.leader->splits()) {
      if (!IsOpen(task) || task.state() == v1::SPLIT_COMMITTED) continue;
      const ShardView* target = view.Find(ShardUid(task.target()));
      steps.resharding = true;
      if (shard.role == Role::kVictim || target == nullptr || target->role != Role::kKeep) {
        steps.Do(AbortSplit{shard.uid, task.task(), "the number of shards was changed"});
      } else if (WasClosed(view, task)) {
        steps.Do(AbortSplit{shard.uid, task.task(),
                            "it had finished before the shard returned on older volumes"});
      } else if (target->creating() && target->weight() == 0 && !splits.by_split) {
        steps.Do(AbortSplit{shard.uid, task.task(), "the resharding strategy was changed"});
      } else {
        steps.WaitFor("split " + task.task(),
                      fmt::format("waiting for {} to transfer half of its buckets to {}",
                                  shard.name, target->name),
                      SplitRemaining(*shard.leader, task),
                      "next: close the split and set the new shard's weight");
      }
    }
  }
  // The names of new pods may take a while to be known everywhere. Where its callers cannot follow,
  // no bucket goes.
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kKeep || !shard.creating() || shard.weight() > 0) continue;
    if (shard.leader == nullptr) continue;
    const std::string& leader = shard.leader->replica();
    const std::string router = view.RouterWithout(leader);
    if (router.empty()) continue;
    steps.WaitFor("reach " + shard.name,
                  fmt::format("waiting for router {} to reach {}", router, leader), "",
                  "next: move buckets to the new shard");
  }
  if (!splits.by_split) return steps;
  std::vector<const ShardView*> targets;
  std::vector<const ShardView*> sources;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.role != Role::kKeep || !MayTakeBuckets(spec, shard))
      continue;
    if (splits.open.contains(shard.uid)) continue;
    if (shard.creating() && shard.weight() == 0) {
      if (!splits.committed.contains(shard.uid)) targets.push_back(&shard);
    } else if (!shard.creating() || shard.weight() > 0) {
      sources.push_back(&shard);
    }
  }
  if (targets.empty()) return steps;
  steps.resharding = true;
  for (const ShardView* shard : targets) {
    if (shard->leader == nullptr)
      return steps;  // waited for elsewhere; all at once, so that the pairs stay the same
  }
  for (const ShardView* shard : sources) {
    if (shard->leader == nullptr || HasDivergedReplica(*shard)) return steps;
  }
  std::stable_sort(sources.begin(), sources.end(), [&](const ShardView* a, const ShardView* b) {
    return view.AtHighestLevel(*a->leader, OwnedBy(*a->leader)) >
           view.AtHighestLevel(*b->leader, OwnedBy(*b->leader));
  });
  std::erase_if(sources, [](const ShardView* shard) { return !HasWhatMayGo(*shard); });
  if (sources.empty()) {
    steps.WaitFor("split source", "waiting for a shard that can be split",
                  Counted(targets.size(), "new shard"),
                  "next: move half of it to a new shard; unpin buckets if all are pinned");
    return steps;
  }
  for (std::size_t i = 0; i < std::min(sources.size(), targets.size()); ++i) {
    const ShardView& source = *sources[i];
    const ShardView& target = *targets[i];
    if (!view.RouterWithout(target.leader->replica()).empty()) continue;  // waited for above
    if (!HasIntactLeader(source) || !HasIntactLeader(target)) {
      steps.WaitFor(
          "split " + target.name,
          fmt::format("waiting for {} and {} to have intact leaders", source.name, target.name), "",
          "next: start the split; see Damaged");
      continue;
    }
    const std::uint64_t version = view.topology_version();
    if (source.leader->topology_version() != version ||
        target.leader->topology_version() != version) {
      steps.WaitFor("split " + target.name,
                    fmt::format("waiting for {} and {} to apply topology {}", source.name,
                                target.name, version),
                    "", "next: start the split");
      continue;
    }
    steps.Do(Split{source.uid, target.uid, NextTask(source, target)});
  }
  return steps;
}

}  // namespace etalon::controller
