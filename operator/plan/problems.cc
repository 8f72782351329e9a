#include "operator/plan/problems.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <set>
#include <string_view>
#include <utility>

#include "common/text/utf8.h"
#include "operator/manifest/manifest.h"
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

// Names in the spec that match nothing. They do not set Stalled, because a correct spec has them
// too: it may prepare for a scale-out, or keep the entry of a shard that was removed.
std::vector<std::string> FindUnmatchedNames(const CollectionSpec& spec, const Observed& seen,
                                            const View& view) {
  std::vector<std::string> out;
  const v1::Topology* topology = view.topology();
  if (topology == nullptr || !topology->complete() || !seen.routers.known()) return out;
  std::set<std::string_view> shards;
  std::set<std::string_view> processes;
  std::set<std::string_view> zones;
  for (const v1::ShardInfo& shard : topology->shards()) {
    shards.insert(shard.name());
    for (const v1::ReplicaInfo& replica : shard.replicas()) {
      processes.insert(replica.name());
      zones.insert(replica.zone());
    }
  }
  for (const auto& [name, router] : seen.routers.value()) {
    processes.insert(name);
    zones.insert(router.process.zone);
  }
  const auto add = [&](const char* field, const char* what, const std::vector<std::string>& names,
                       const std::set<std::string_view>& known) {
    std::set<std::string> unmatched;
    for (const std::string& name : names) {
      if (!known.contains(name)) unmatched.insert(text::Printable(name));
    }
    if (unmatched.empty()) return;
    // The message of a condition should stay short.
    const auto shown = std::min<std::ptrdiff_t>(std::ssize(unmatched), 5);
    out.push_back(
        fmt::format("{} has entries without effect, because {}: {}{}", field, what,
                    fmt::join(unmatched.begin(), std::next(unmatched.begin(), shown), ", "),
                    shown < std::ssize(unmatched) ? ", ..." : ""));
  };
  std::vector<std::string> named;
  named.reserve(spec.shards.size());
  for (const auto& [name, wish] : spec.shards) named.push_back(name);
  add("spec.shards", "these shards do not exist", std::exchange(named, {}), shards);
  for (const auto& [name, zone] : spec.zones) named.push_back(name);
  add("spec.zones.assignments", "these processes do not exist", std::exchange(named, {}),
      processes);
  for (const ZoneDistance& d : spec.distances) named.insert(named.end(), {d.from, d.to});
  add("spec.zones.distances", "no storage or router is in these zones", named, zones);
  if (spec.adopt && spec.adopt != seen.collection) {
    out.push_back(
        fmt::format("the annotation etalon.dev/adopt has no effect, because the collection already "
                    "exists with the ID {}",
                    ToHex(seen.collection.value())));
  }
  return out;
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
  for (Problem& problem : FindFullDisks(view)) problems.push_back(std::move(problem));
  FindUnlistedSpaces(spec, view, &problems);
  FindTinyTransferRate(spec, &problems);
  FindUnreachable(seen.storages, &problems);
  FindUnreachable(seen.routers, &problems);
  FindIneffectiveSettings(spec, view, &problems);
  for (const auto& notices : {WarningsOf(spec), FindUnmatchedNames(spec, seen, view)}) {
    for (const std::string& notice : notices)
      problems.push_back({Problem::kNotice, "NoEffect", notice});
  }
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
