#include "sim/scenarios/repairs.h"

#include <algorithm>

namespace etalon::sim {

namespace {
constexpr Duration kAskEvery = std::chrono::milliseconds(100);
}  // namespace

void Repairs::Begin(const NodeName& replica) {
  if (open_.insert(replica).second) Continue(replica);
}

bool Repairs::Busy(int shard) const {
  return std::any_of(open_.begin(), open_.end(), [&](const NodeName& replica) {
    return collection_.ShardOf(replica) == shard;
  });
}

void Repairs::Continue(const NodeName& replica) {
  if (collection_.ShardOf(replica) < 0 || !Ask(replica)) {
    open_.erase(replica);
    return;
  }
  collection_.world().After(kAskEvery, [this, replica] { Continue(replica); });
}

bool Repairs::Ask(const NodeName& replica) {
  const int shard = collection_.ShardOf(replica);
  const storage::Node* node = collection_.storage(replica);
  const auto leader = collection_.LeaderOf(shard);
  if (node == nullptr || !leader) return true;
  const std::uint64_t disk = node->identity().member.value();
  v1::AdminRequest request;
  v1::ChangeMembersRequest& change = *request.mutable_change_members();
  change.set_name(replica);
  change.set_member(disk);
  change.set_kind(v1::ChangeMembersRequest::ADD_LEARNER);
  bool votes = false;
  for (const v1::MemberInfo& member : collection_.LeaderState(shard)->members()) {
    if (member.name() != replica) continue;
    if (member.member() != disk) {
      change.set_member(member.member());
      change.set_kind(v1::ChangeMembersRequest::REMOVE);
      votes = false;
      break;
    }
    change.set_kind(v1::ChangeMembersRequest::PROMOTE);
    votes = !member.learner();
  }
  if (votes) return false;
  collection_.Admin(*leader, request, [](const v1::AdminResponse&) {});
  return true;
}

}  // namespace etalon::sim
