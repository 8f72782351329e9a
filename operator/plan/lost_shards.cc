#include "operator/plan/lost_shards.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>

#include "operator/plan/flaws.h"

namespace etalon::controller {
namespace {

// The names of replicas, by what is known of their volumes.
struct VolumeCensus {
  std::vector<std::string> lost;
  std::vector<std::string> left;

  void Add(const std::string& name, bool is_lost) { (is_lost ? lost : left).push_back(name); }
  bool lacks_majority() const { return !lost.empty() && left.size() <= lost.size(); }
};

VolumeCensus CensusOfVoters(const ShardView& shard,
                            const google::protobuf::RepeatedPtrField<v1::MemberInfo>& members) {
  VolumeCensus census;
  for (const v1::MemberInfo& member : members) {
    if (member.learner()) continue;
    const ReplicaView* replica = shard.Find(member.name());
    const bool replaced =
        replica != nullptr && replica->info != nullptr &&
        (replica->info->member() != member.member() || (shard.has_history && replica->unformed()));
    census.Add(member.name(), replaced || (replica != nullptr && replica->corrupt()));
  }
  return census;
}

// Counts the replicas in the topology, or all of them if the shard is not in it.
VolumeCensus CensusOfReplicas(const ShardView& shard) {
  VolumeCensus census;
  const auto add = [&](const ReplicaView& r) { census.Add(r.name, r.unformed() || r.corrupt()); };
  if (const v1::ShardInfo* info = shard.declared != nullptr ? shard.declared : shard.adopted) {
    for (const v1::ReplicaInfo& replica : info->replicas()) add(*shard.Find(replica.name()));
  } else {
    for (const ReplicaView& replica : shard.replicas) add(replica);
  }
  return census;
}

VolumeCensus CensusOf(const ShardView& shard) {
  const v1::InfoResponse* newest = nullptr;
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.formed() &&
        (newest == nullptr || replica.info->applied_index() >= newest->applied_index()))
      newest = replica.info;
  }
  if (newest != nullptr) return CensusOfVoters(shard, newest->members());
  // The first members may be outdated, and the topology may name replicas that have not joined yet.
  // Unless every volume is lost, both must agree.
  VolumeCensus census = CensusOfReplicas(shard);
  if (shard.form == nullptr || !census.lacks_majority() ||
      (shard.has_history && census.left.empty()))
    return census;
  return CensusOfVoters(shard, shard.form->members());
}

const v1::Topology* StoredOrAdopted(const View& view) {
  return view.topology() != nullptr ? view.topology() : view.adopted();
}

// Returns an empty string if the shard may be abandoned. `shard` may be null.
std::string WhyNotAbandoned(const View& view, const ShardView* shard) {
  if (shard == nullptr || (shard->declared == nullptr && shard->adopted == nullptr))
    return "the collection has no such shard";
  if (shard->leader != nullptr) return shard->name + " has a leader";
  if (shard->role == Role::kRetired) return "";  // Only its journal is lost.
  if (!StoredOrAdopted(view)->complete())
    return "the collection has never served, and can be deleted and created again";
  if (!shard->formed) return shard->name + " has not been bootstrapped";
  // A single surviving volume is enough for a forced recovery.
  VolumeCensus census = CensusOfReplicas(*shard);
  std::erase_if(census.left, [&](const auto& name) {
    return shard->Find(name)->stateless() || shard->Find(name)->isolated;
  });
  if (census.left.empty()) return "";
  return fmt::format(
      "the data of {} may still exist (run `etalonctl recover`, or replace a lost volume with an "
      "empty one)",
      census.left.front());
}

}  // namespace

std::string WhyNoMajority(const ShardView& shard) {
  if (shard.leader != nullptr || !shard.formed) return "";
  if (std::ranges::any_of(shard.replicas, &ReplicaView::isolated)) {
    return fmt::format(
        "{0} is isolated: run `etalonctl backup create LOCATION --salvage {0}`, then `etalonctl "
        "abandon {0}` and `etalonctl refill`, or return it to service with `etalonctl isolate {0} "
        "--undo`",
        shard.name);
  }
  const VolumeCensus census = CensusOf(shard);
  if (!census.lacks_majority()) return "";
  const std::string recover =
      census.left.empty()
          ? ""
          : fmt::format(
                "run `etalonctl recover` on a surviving replica ({}), which discards writes that "
                "had not reached it, or if none has survived, ",
                fmt::join(census.left, ", "));
  const bool corrupt = std::ranges::any_of(shard.replicas, [](const ReplicaView& r) {
    return r.corrupt() && !r.seen->process.disk_doomed;
  });
  return fmt::format(
      "{0} has lost quorum (lost volumes: {1}) and will not recover automatically: restore a lost "
      "volume, or {2}{3}run `etalonctl abandon {0} --yes-lose-data`",
      shard.name, fmt::join(census.lost, ", "), recover,
      corrupt
          ? fmt::format("save the corrupt volumes with `etalon-storage --salvage` and `etalonctl "
                        "backup create LOCATION --salvage {}` "
                        "(docs/operate/disaster-recovery.md#corruption), and only then ",
                        shard.name)
          : "");
}

std::string AskForAbsent(const ShardView& shard) {
  std::vector<std::string> absent;
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.info == nullptr && !replica.corrupt()) absent.push_back(replica.name);
  }
  if (shard.leader != nullptr || absent.empty()) return "";
  return fmt::format(": bring back {}", fmt::join(absent, ", "));
}

bool IsAbandoned(const CollectionSpec& spec, const View& view, const ShardView& shard) {
  return spec.abandon.contains(shard.uid) && WhyNotAbandoned(view, &shard).empty();
}

std::vector<Problem> FindLostShards(const CollectionSpec& spec, const View& view) {
  std::vector<Problem> problems;
  const v1::Topology* topology = StoredOrAdopted(view);
  if (topology == nullptr) return problems;
  for (const ShardView& shard : view.shards()) {
    if (!shard.has_history || !shard.AllUnformed() || IsAbandoned(spec, view, shard)) continue;
    problems.push_back({Problem::kStalled, "VolumesMissing",
                        fmt::format("no volume has the data of {0} of collection {1}: restore its "
                                    "volumes, or run `etalonctl abandon {0} --yes-lose-data`",
                                    shard.name, ToHex(topology->collection()))});
  }
  for (const ShardUid uid : spec.abandon) {
    const std::string why = view.IsRemoved(uid) ? "" : WhyNotAbandoned(view, view.Find(uid));
    if (why.empty()) continue;
    problems.push_back({Problem::kNoEffect, "NoEffect",
                        fmt::format("etalon.dev/abandon has no effect for {}, because {}: remove "
                                    "it from the annotation unless the shard is lost",
                                    ToHex(uid.value()), why)});
  }
  return problems;
}

}  // namespace etalon::controller
