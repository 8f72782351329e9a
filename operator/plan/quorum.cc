#include "operator/plan/quorum.h"

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "operator/plan/members.h"

namespace etalon::controller {
namespace {

// Returns an empty string if the shard can do without that replica, or does not have it.
std::string WhyNeeded(const CollectionSpec& spec, const ShardView& shard, const std::string& name) {
  const ReplicaView* replica = shard.Find(name);
  if (replica == nullptr || !replica->formed()) return "";
  if (shard.leader == nullptr) return fmt::format("{} has no reachable leader", shard.name);
  const v1::MemberInfo* member = FindMember(*shard.leader, MemberId(replica->info->member()));
  if (member == nullptr || member->learner()) return "";
  const auto members = static_cast<std::uint32_t>(shard.leader->members_size());
  // A removal during the restart could take away the voter that was to complete the quorum.
  if (members > spec.replicas_per_shard) {
    return fmt::format("{} must first remove its surplus replicas", shard.name);
  }
  if (spec.replicas_per_shard == 1 || QuorumStays(*shard.leader, member->member())) return "";
  return fmt::format("{} would have no quorum while {} restarts", shard.name, name);
}

}  // namespace

Steps KeepQuorums(const CollectionSpec& spec, const View& view, Steps steps) {
  std::erase_if(steps.actions, [&](const Action& action) {
    const auto* restart = std::get_if<RestartStorage>(&action);
    if (restart == nullptr) return false;
    for (const ShardView& shard : view.shards()) {
      const std::string why = WhyNeeded(spec, shard, restart->name);
      if (why.empty()) continue;
      steps.WaitFor("outdated storages", "the rolling update is paused: " + why, "",
                    "it continues when the shard has its specified replicas; deleting the outdated "
                    "pods yourself interrupts the shard");
      return true;
    }
    return false;
  });
  return steps;
}

}  // namespace etalon::controller
