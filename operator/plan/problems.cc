#include "operator/plan/problems.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "operator/plan/adoption.h"
#include "operator/plan/lost_shards.h"
#include "operator/plan/readiness.h"

namespace etalon::controller {
namespace {

template <class Processes>
void FindUnreachable(const Seen<Processes>& processes, std::vector<Problem>* problems) {
  if (!processes.known()) return;
  for (const auto& [name, seen] : processes.value()) {
    if (!seen.process.ready || seen.info.known()) continue;
    problems->push_back({Problem::kPending, "Unreachable",
                         fmt::format("the operator cannot reach {} at {} although its pod is "
                                     "ready: check NetworkPolicies and the pod network",
                                     name, seen.process.asked_at())});
    return;
  }
}

// This must not set Stalled, which deployment tools take for a failed rollback.
void FindUnlistedSpaces(const CollectionSpec& spec, const View& view,
                        std::vector<Problem>* problems) {
  if (view.topology() == nullptr) return;
  const std::set<std::string_view> listed(spec.spaces.begin(), spec.spaces.end());
  for (const v1::Space& space : view.topology()->spaces()) {
    if (listed.contains(space.name())) continue;
    problems->push_back(
        {Problem::kNotice, "SpaceKept",
         fmt::format("space {} is kept although spec.spaces does not list it", space.name())});
  }
}

// A quantity such as 4m is valid, and is rounded up to one byte.
void FindTinyTransferRate(const CollectionSpec& spec, std::vector<Problem>* problems) {
  const std::uint64_t rate = spec.rebalancing.max_transfer_bytes_per_second;
  if (rate == 0 || rate >= 1000) return;
  problems->push_back({Problem::kNotice, "TinyTransferRate",
                       fmt::format("spec.rebalancing.maxTransferBytesPerSecond is only {} B/s (the "
                                   "suffix m means milli; use Mi for mebibytes)",
                                   rate)});
}

void FindIneffectiveSettings(const CollectionSpec& spec, const View& view,
                             std::vector<Problem>* problems) {
  const auto add = [problems](std::string message) {
    problems->push_back({Problem::kNoEffect, "NoEffect", std::move(message)});
  };
  const auto& shards = view.shards();
  const auto is_emptied = [&](const ShardView& shard) {
    const ShardOverride wish = spec.Override(shard.name);
    return wish.weight == 0 || wish.policy == ShardPolicy::kDraining;
  };
  const auto takes_buckets = [&](const ShardView& shard) {
    return spec.Override(shard.name).TakesBuckets();
  };
  const v1::Topology* topology = view.topology();
  const bool creating = topology == nullptr && view.adopted() == nullptr;
  if (!shards.empty() &&
      (std::all_of(shards.begin(), shards.end(), is_emptied) ||
       (creating && std::none_of(shards.begin(), shards.end(), takes_buckets)))) {
    add("spec.shards leaves no shard for the buckets: give one a weight above 0 and the policy "
        "Balanced");
  }
  if (topology == nullptr || !topology->complete()) return;
  std::set<std::string> zones;
  for (const v1::ShardInfo& shard : topology->shards()) {
    for (const v1::ReplicaInfo& replica : shard.replicas()) zones.insert(replica.zone());
  }
  zones.erase("");
  if (zones.empty() && (!spec.leader_zone.empty() || !spec.distances.empty())) {
    add("spec.zones has no effect, because no storage is in any zone: label the nodes or correct "
        "spec.zones.topologyKey");
  } else if (!spec.leader_zone.empty() && !zones.contains(spec.leader_zone)) {
    add(
        fmt::format("spec.zones.leader has no effect, because no storage is in zone {}: choose one "
                    "of {}",
                    spec.leader_zone, fmt::join(zones, ", ")));
  }
  if (spec.rebalancing.mode == RebalancingMode::kManual &&
      std::none_of(shards.begin(), shards.end(),
                   [&](const ShardView& shard) { return shard.name == spec.rebalancing.shard; })) {
    add(
        fmt::format("spec.rebalancing.shard has no effect, because there is no {}: no shard runs "
                    "the rebalancer",
                    spec.rebalancing.shard));
  }
}

}  // namespace

std::vector<Problem> FindProblems(const CollectionSpec& spec, const Observed& seen,
                                  const View& view) {
  std::vector<Problem> problems;
  std::set<std::string> conflicts;
  for (const auto& [key, failure] : seen.failures) {
    if (failure.conflict && conflicts.insert(failure.sentence).second)
      problems.push_back({Problem::kStalled, "Conflict", failure.sentence});
  }
  for (const Problem& problem : seen.problems) {
    // The preconditions report those volumes already, with the ID that the platform does not know.
    if (problem.reason != "Conflict" || !HasVolumesToAdopt(view)) problems.push_back(problem);
  }
  if (seen.security != nullptr && seen.security->stalled) {
    problems.push_back(
        {Problem::kStalled, seen.security->condition.reason, seen.security->condition.message});
  }
  if (auto missing = FindMissingVolumes(spec, seen, view)) problems.push_back(*std::move(missing));
  for (Problem& problem : FindLostShards(spec, view)) problems.push_back(std::move(problem));
  for (Problem& problem : FindBucketProblems(seen, view)) problems.push_back(std::move(problem));
  FindUnlistedSpaces(spec, view, &problems);
  FindTinyTransferRate(spec, &problems);
  FindUnreachable(seen.storages, &problems);
  FindUnreachable(seen.routers, &problems);
  FindIneffectiveSettings(spec, view, &problems);
  return problems;
}

std::string Summary(const std::vector<Problem>& problems, bool (*wanted)(const Problem&)) {
  constexpr std::size_t kShown = 4;
  std::string out;
  std::size_t count = 0;
  for (const Problem& problem : problems) {
    if (wanted(problem) && ++count <= kShown) out += (out.empty() ? "" : "; ") + problem.message;
  }
  return count > kShown ? fmt::format("{}; and {} more", out, count - kShown) : out;
}

}  // namespace etalon::controller
