#include "sim/scenarios/repair_watch.h"

#include <algorithm>
#include <chrono>

namespace etalon::sim {

RepairWatch::RepairWatch(KubeWorld& kube, Collection& collection, BadDisks& disks)
    : kube_(kube), collection_(collection), disks_(disks) {
  kube_.server.Subscribe(*this);
}

const std::string& RepairWatch::Check() {
  if (kube_.world.now() >= next_check_) Sample();
  return violation_;
}

void RepairWatch::Sample() {
  const SteadyTime now = kube_.world.now();
  next_check_ = now + std::chrono::milliseconds(20);
  for (const auto& [pod, process] : kube_.processes()) {
    if (!process.shard) continue;
    const store::BadBlocks& blocks = *disks_.Of(pod);
    const storage::Shard* replica = process.storage == nullptr ? nullptr : process.storage->shard();
    if (!blocks.Of(blocks.current()).empty()) {
      bad_since_.emplace(pod, now);
      damaged_since_.emplace(pod, now);
    } else {
      bad_since_.erase(pod);
      if (replica != nullptr && !replica->damaged()) damaged_since_.erase(pod);
    }
  }
  for (const int shard : collection_.shards()) {
    const bucket::StateMachine* leader = collection_.LeaderState(shard);
    if (leader == nullptr) continue;
    std::vector<NodeName>& voters = voters_[leader->shard()];
    voters.clear();
    for (const v1::MemberInfo& member : leader->members()) {
      if (!member.learner()) voters.push_back(member.name());
    }
    if (voters.size() + 1 < collection_.replicas())
      violation_ = "the operator replaces two voters of a shard at once";
  }
}

void RepairWatch::OnChange(const Change& change) {
  if (kube_.server.caller().empty() || change.kind->resource.kind != kube::kClaims.kind ||
      !change.before || IsDeleting(*change.before) || (change.after && !IsDeleting(*change.after)))
    return;
  Sample();
  const NodeName pod = change.key.name.substr(change.key.name.find('-') + 1);
  const auto damaged = damaged_since_.find(pod);
  if (damaged == damaged_since_.end() || !kube_.processes().contains(pod)) return;
  const auto is_no_source = [&](const NodeName& voter) {
    const auto bad = bad_since_.find(voter);
    return bad != bad_since_.end() && bad->second <= damaged->second;
  };
  if (std::ranges::all_of(voters_[kube_.processes().at(pod).shard], is_no_source))
    violation_ = "the operator deleted the volume of " + pod + " although no voter is intact";
}

}  // namespace etalon::sim
