#include "operator/plan/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "operator/plan/facts.h"
#include "operator/plan/flaws.h"
#include "operator/plan/leaders.h"
#include "operator/plan/lost_shards.h"
#include "operator/plan/members.h"
#include "operator/plan/names.h"

namespace etalon::controller {
namespace {

// Such a replica neither joins nor becomes a voter. Without an intact leader it does, because a
// rebuild reads only from members.
bool AwaitsReplacement(const Repairs& repairs, const ShardView& shard, const std::string& name) {
  return repairs.flawed_since.contains(name) && HasIntactLeader(shard);
}

void AwaitRepair(const ShardView& shard, const std::string& surplus, Steps* steps) {
  steps->WaitFor("member " + surplus,
                 fmt::format("waiting for the other replicas of {} to be intact before removing {}",
                             shard.name, surplus),
                 "", "see Damaged");
}

// At most one change at a time. True when there is one to wait for.
bool PlanMember(const CollectionSpec& spec, const View& view, const Repairs& repairs,
                const ShardView& shard, Steps* steps) {
  const v1::InfoResponse& leader = *shard.leader;
  const auto wanted = [&](const std::string& name) {
    return ReplicaOrdinal(spec.name, shard.name, name).value_or(~0u) < spec.replicas_per_shard;
  };
  const auto change = [&](v1::ChangeMembersRequest::Kind kind, std::uint64_t member,
                          const std::string& name) {
    steps->Do(ChangeMember{shard.uid, kind, MemberId(member), name});
    return true;
  };
  // It never catches up, and stays until an administrator has chosen a history. Ready says so.
  const auto diverged = [&](const v1::MemberInfo& member) {
    const ReplicaView* replica = shard.Find(member.name());
    return replica != nullptr && IsDiverged(shard, *replica);
  };
  // A disk that is gone: its replica answers with another one, or says that it is lost.
  for (const v1::MemberInfo& member : leader.members()) {
    const ReplicaView* replica = shard.Find(member.name());
    const bool other_disk = replica != nullptr && replica->info != nullptr &&
                            replica->info->member() != member.member();
    const bool lost =
        replica != nullptr && replica->seen != nullptr && replica->seen->process.disk_lost;
    if (!other_disk && (!lost || diverged(member))) continue;
    if (QuorumSurvives(leader, member.member()))
      return change(v1::ChangeMembersRequest::REMOVE, member.member(), member.name());
    steps->WaitFor(
        "lost disk of " + member.name(),
        fmt::format(
            "the volume of {} is lost, and too few other voters of {} are responding to replace it",
            member.name(), shard.name),
        "", "start the other replicas, or see `etalonctl recover`");
    return true;
  }
  if (const auto flawed = repairs.removals.find(shard.uid); flawed != repairs.removals.end()) {
    steps->Do(flawed->second);
    return true;
  }
  for (const v1::MemberInfo& member : leader.members()) {
    if (!member.learner() || diverged(member) || AwaitsReplacement(repairs, shard, member.name()))
      continue;
    if (!wanted(member.name()) && !HasIntactLeader(shard)) {
      AwaitRepair(shard, member.name(), steps);
      continue;
    }
    if (!wanted(member.name()))
      return change(v1::ChangeMembersRequest::REMOVE, member.member(), member.name());
    const v1::MemberProgress* progress = FindProgress(leader, member.member());
    if (CaughtUp(leader, member)) {
      return change(v1::ChangeMembersRequest::PROMOTE, member.member(), member.name());
    }
    steps->WaitFor(
        "learner " + member.name(),
        fmt::format("waiting for {} to catch up with its leader", member.name()),
        Counted(leader.last_index() - std::min(leader.last_index(),
                                               progress == nullptr ? 0 : progress->match_index()),
                "log entry", "log entries"),
        "next: promote it to voter");
    return true;
  }
  // Disks that are to join. Their leader must know where they are.
  const v1::Topology* applied = view.TopologyAt(leader.topology_version());
  for (const ReplicaView& replica : shard.replicas) {
    if (!wanted(replica.name) || replica.info == nullptr) continue;
    if (FindMember(leader, MemberId(replica.info->member())) != nullptr) continue;
    if (AwaitsReplacement(repairs, shard, replica.name)) continue;
    bool known = false;
    if (applied != nullptr) {
      for (const v1::ShardInfo& info : applied->shards()) {
        if (ShardUid(info.uid()) != shard.uid) continue;
        known = std::any_of(
            info.replicas().begin(), info.replicas().end(), [&](const v1::ReplicaInfo& r) {
              return r.name() == replica.name && r.address() == replica.seen->process.address;
            });
      }
    }
    if (known)
      return change(v1::ChangeMembersRequest::ADD_LEARNER, replica.info->member(), replica.name);
    steps->WaitFor("learner " + replica.name,
                   fmt::format("waiting for the leader of {} to apply a topology that includes {}",
                               shard.name, replica.name),
                   "", "next: add it as a learner");
  }
  // Voters that are too many. Those that stay must all be there first.
  std::vector<const v1::MemberInfo*> staying;
  std::vector<const v1::MemberInfo*> leaving;
  for (const v1::MemberInfo& member : leader.members())
    (wanted(member.name()) ? staying : leaving).push_back(&member);
  if (leaving.empty()) return false;
  if (staying.size() < spec.replicas_per_shard)
    return false;  // waited for above, or their processes are
  const v1::MemberInfo* out = leaving.back();
  if (diverged(*out)) return false;
  if (repairs.troubled.contains(shard.uid)) {
    AwaitRepair(shard, out->name(), steps);
    return true;
  }
  if (!QuorumSurvives(leader, out->member())) {
    steps->WaitFor("member " + out->name(),
                   fmt::format("waiting for more voters of {} to respond before removing {}",
                               shard.name, out->name()),
                   "", "next: remove it from the shard");
    return true;
  }
  if (out->member() == leader.member()) {
    // The log's end is where the leader itself stands: the one nearest to it takes over.
    const v1::MemberInfo* best =
        Successor(view, leader, [&](const v1::MemberInfo& m) { return wanted(m.name()); });
    if (best != nullptr) steps->Do(TransferLeader{shard.uid, best->name()});
    return true;
  }
  return change(v1::ChangeMembersRequest::REMOVE, out->member(), out->name());
}

// Volumes from before replicasPerShard was lowered wait for votes that never come.
void ReportDepartedVoters(const ShardView& shard, Steps* steps) {
  for (const ReplicaView& replica : shard.replicas) {
    if (!replica.formed()) continue;
    for (const v1::MemberInfo& member : replica.info->members()) {
      if (member.learner() || shard.Find(member.name()) != nullptr) continue;
      return steps->WaitFor(
          "departed voters of " + shard.name,
          fmt::format("{} has no leader, and {} still counts the removed replica {} as a voter",
                      shard.name, replica.name, member.name()),
          "", "if its volume is an older copy, run `etalonctl recover` on it");
    }
  }
}

void ReportLeaderless(const ShardView& shard, Steps* steps) {
  ReportDepartedVoters(shard, steps);
  if (const std::string why = WhyNoMajority(shard); !why.empty())
    return steps->WaitFor("majority of " + shard.name, why, "", "manual action is required");
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.state() != ProcessState::kDown || !replica.seen->process.disk_lost) continue;
    steps->WaitFor("lost disk of " + replica.name,
                   fmt::format("the volume of {} is lost ({}), and {} has no leader to replace it",
                               replica.name, replica.seen->process.last_words, shard.name),
                   "", "start the other replicas, or see `etalonctl recover`");
  }
}

void StopRemovedReplicas(const CollectionSpec& spec, const View& view, const Repairs& repairs,
                         const ShardView& shard, Steps* steps) {
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.state() == ProcessState::kAbsent || replica.state() == ProcessState::kUnknown)
      continue;
    if (ReplicaOrdinal(spec.name, shard.name, replica.name).value_or(~0u) < spec.replicas_per_shard)
      continue;
    const auto names = [&](const auto& list) {
      return std::any_of(list.begin(), list.end(),
                         [&](const auto& r) { return r.name() == replica.name; });
    };
    if (names(shard.leader->members()) || names(shard.declared->replicas())) continue;
    if (IsDiverged(shard, replica)) continue;
    if (FlawOf(shard, replica) != Flaw::kNone && !repairs.released.contains(replica.name)) continue;
    if (!HasIntactLeader(shard) && !replica.unformed()) {
      AwaitRepair(shard, replica.name, steps);
      continue;
    }
    std::string who;
    if (view.RoutersKnow(view.topology_version(), &who)) steps->Do(StopStorage{replica.name, true});
  }
}

}  // namespace

Steps PlanMembers(const CollectionSpec& spec, const View& view, const Repairs& repairs) {
  Steps steps;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    if (shard.leader == nullptr) {
      ReportLeaderless(shard, &steps);
      continue;
    }
    PlanMember(spec, view, repairs, shard, &steps);
    StopRemovedReplicas(spec, view, repairs, shard, &steps);
  }
  return steps;
}

}  // namespace etalon::controller
