#include "operator/plan/quorum.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "operator/plan/members.h"

namespace etalon::controller {
namespace {

// The platform knows sooner than the leader that a process has ended or is being evicted.
bool CanVote(const ShardView& shard, const v1::MemberInfo& member) {
  const ReplicaView* replica = shard.Find(member.name());
  return replica != nullptr && replica->seen != nullptr &&
         replica->state() != ProcessState::kDown && !replica->seen->process.stopping &&
         Answers(*shard.leader, member) &&
         (replica->info == nullptr || Follows(*replica->info, *shard.leader));
}

struct VoteCount {
  std::size_t voters = 0;
  std::size_t working = 0;

  VoteCount With(bool works) const { return {voters + 1, working + (works ? 1U : 0U)}; }
  bool quorum() const { return working * 2 > voters; }
};

VoteCount OtherVoters(const ShardView& shard, const v1::MemberInfo& member) {
  VoteCount count;
  for (const v1::MemberInfo& other : shard.leader->members()) {
    if (!other.learner() && &other != &member) count = count.With(CanVote(shard, other));
  }
  return count;
}

// Returns an empty string if the shard can do without that replica, or does not have it.
std::string WhyNeeded(const CollectionSpec& spec, const ShardView& shard, const std::string& name,
                      bool members_change) {
  const ReplicaView* replica = shard.Find(name);
  if (replica == nullptr || replica->unformed() || replica->state() == ProcessState::kDown)
    return "";
  if (shard.leader == nullptr) return fmt::format("{} has no reachable leader", shard.name);
  // Each of the two actions was judged without the other.
  if (members_change) return fmt::format("the members of {} are changing", shard.name);
  for (const v1::MemberInfo& member : shard.leader->members()) {
    if (member.name() != name || member.learner()) continue;
    // A removal during the restart could take away the voter that was to complete the quorum.
    if (replica->formed() &&
        static_cast<std::uint32_t>(shard.leader->members_size()) > spec.replicas_per_shard) {
      return fmt::format("{} must first remove its surplus replicas", shard.name);
    }
    const VoteCount others = OtherVoters(shard, member);
    const bool unreplicated = spec.replicas_per_shard == 1 && others.voters == 0;
    if (unreplicated || others.With(false).quorum()) return "";
    return fmt::format("{} would have no quorum while {} restarts", shard.name, name);
  }
  return "";
}

bool HasQuorumAfter(const ShardView& shard, const ChangeMember& change) {
  const v1::MemberInfo* member = FindMember(*shard.leader, change.member);
  if (member == nullptr) return true;
  const VoteCount others = OtherVoters(shard, *member);
  if (change.kind == v1::ChangeMembersRequest::PROMOTE)
    return others.With(CanVote(shard, *member)).quorum();
  return member->learner() || others.quorum();
}

void ExpectCurrentVoters(const v1::InfoResponse& leader, ChangeMember* change) {
  for (const v1::MemberInfo& member : leader.members()) {
    if (!member.learner() && MemberId(member.member()) != change->member)
      change->other_voters.emplace_back(member.member());
  }
}

// Returns null if the action interrupts no storage.
const std::string* InterruptedBy(const Action& action) {
  if (const auto* restart = std::get_if<RestartStorage>(&action)) return &restart->name;
  if (const auto* stop = std::get_if<StopStorage>(&action)) return &stop->name;
  if (const auto* replace = std::get_if<ReplaceDisk>(&action)) return &replace->name;
  return nullptr;
}

}  // namespace

Steps KeepQuorums(const CollectionSpec& spec, const View& view, Steps steps) {
  std::set<ShardUid> changing;
  std::erase_if(steps.actions, [&](const Action& action) {
    const auto* change = std::get_if<ChangeMember>(&action);
    if (change == nullptr) return false;
    const ShardView& shard = *view.Find(change->shard);
    if (HasQuorumAfter(shard, *change)) {
      changing.insert(shard.uid);
      return false;
    }
    steps.WaitFor("member " + change->name,
                  fmt::format("{} would have no quorum after a change of its voters", shard.name),
                  "", "it continues when more replicas run");
    return true;
  });
  std::erase_if(steps.actions, [&](const Action& action) {
    const std::string* name = InterruptedBy(action);
    if (name == nullptr) return false;
    const bool restart = std::holds_alternative<RestartStorage>(action);
    for (const ShardView& shard : view.shards()) {
      const std::string why =
          WhyNeeded(spec, shard, *name, restart && changing.contains(shard.uid));
      if (why.empty()) continue;
      if (restart) {
        steps.WaitFor(
            "outdated storages", "the rolling update is paused: " + why, "",
            "it continues when the shard has its specified replicas; deleting the outdated "
            "pods yourself interrupts the shard");
      } else {
        steps.WaitFor(Key(action), fmt::format("waiting to {}: {}", Key(action), why), "", "");
      }
      return true;
    }
    return false;
  });
  for (Action& action : steps.actions) {
    if (auto* change = std::get_if<ChangeMember>(&action))
      ExpectCurrentVoters(*view.Find(change->shard)->leader, change);
  }
  return steps;
}

}  // namespace etalon::controller
