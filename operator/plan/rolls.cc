// Storages that run with another image or other resources than they should are restarted one at a
// time in the whole collection: followers first, each caught up before the next; then the leader
// hands over and goes last. The first that does not come back well stops the roll.
#include <fmt/format.h>

#include <algorithm>

#include "operator/plan/members.h"
#include "operator/plan/planner.h"

namespace etalon::controller {
namespace {

bool IsOutdated(const ReplicaView& replica) {
  return replica.seen != nullptr && replica.seen->process.outdated;
}

// Storages do not hand over to one whose disk takes no writes.
bool TakesWrites(const v1::InfoResponse& replica) {
  return std::none_of(replica.alerts().begin(), replica.alerts().end(), [](const v1::Alert& a) {
    return a.code() == "DISK_FULL" || a.code() == "STORE_FAILURE";
  });
}

// Why another restart has to wait for this shard; empty: it is whole.
std::string WhyNotWhole(const ShardView& shard) {
  if (shard.leader == nullptr) return fmt::format("{} has no reachable leader", shard.name);
  for (const v1::MemberInfo& member : shard.leader->members()) {
    const ReplicaView* replica = shard.Find(member.name());
    if (replica == nullptr || !replica->formed()) {
      const std::string words = replica == nullptr || replica->seen == nullptr
                                    ? std::string()
                                    : replica->seen->process.last_words;
      return fmt::format("{} is not ready{}", member.name(), words.empty() ? "" : ": " + words);
    }
    if (replica->seen->process.stopping) return fmt::format("{} is stopping", member.name());
    if (!CaughtUp(*shard.leader, member))
      return fmt::format("{} has not caught up with its leader", member.name());
  }
  return "";
}

}  // namespace

// One that is broken anyway is the first to go, if the others do without it: it may be the old
// version that breaks it. That may have kept its shard from ever being declared.
bool Planner::RestartBroken() {
  for (const ShardView& shard : view_.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      // One that passes the platform's probe is not broken; only the operator cannot reach it.
      if (!IsOutdated(replica) || replica.info != nullptr || replica.seen->process.ready) continue;
      const bool alone = shard.leader == nullptr && replica.state() == ProcessState::kDown;
      bool spare = false;
      if (shard.leader != nullptr) {
        const auto& members = shard.leader->members();
        const auto member = std::find_if(members.begin(), members.end(),
                                         [&](const auto& m) { return m.name() == replica.name; });
        spare = member == members.end() || QuorumStays(*shard.leader, member->member());
      }
      if (!alone && !spare) continue;
      Do(RestartStorage{replica.name});
      return true;
    }
  }
  return false;
}

const v1::MemberInfo* Planner::Successor(
    const v1::InfoResponse& leader, const std::function<bool(const v1::MemberInfo&)>& may) const {
  const ShardView* shard = view_.Find(ShardUid(leader.shard()));
  const auto fits = [&](const v1::MemberInfo& m) {
    const ReplicaView* replica = shard == nullptr ? nullptr : shard->Find(m.name());
    return may(m) &&
           (replica == nullptr || replica->info == nullptr || TakesWrites(*replica->info));
  };
  const v1::MemberInfo* reached = BestSuccessor(leader, [&](const v1::MemberInfo& m) {
    return fits(m) && view_.RouterWithout(m.name()).empty();
  });
  return reached != nullptr ? reached : BestSuccessor(leader, fits);
}

void Planner::RollStorages() {
  if (RestartBroken()) return;
  std::size_t outdated = 0;
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr) continue;
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.seen == nullptr || !replica.seen->process.perhaps_outdated) continue;
      return WaitFor(
          "templates",
          fmt::format("waiting for Kubernetes to report whether {} is up to date", replica.name),
          "", "if not, the rolling update will restart it");
    }
    outdated += static_cast<std::size_t>(
        std::count_if(shard.replicas.begin(), shard.replicas.end(), IsOutdated));
  }
  if (outdated == 0) return;
  const std::string left = fmt::format("{} storages", outdated);
  for (const auto& [name, router] : seen_.routers.value()) {
    if (seen_.security == nullptr || router.process.state != ProcessState::kUp ||
        router.process.secured == seen_.security->mounted)
      continue;
    return WaitFor("outdated storages", fmt::format("waiting for router {} to be replaced", name),
                   left, "when security is turned on or off, routers restart before storages");
  }
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr || shard.blank) continue;
    if (const std::string why = WhyNotWhole(shard); !why.empty()) {
      return WaitFor(
          "outdated storages", "the rolling update is paused: " + why, left,
          "storages restart one at a time; if the new version is at fault, revert the change");
    }
  }
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr || shard.leader == nullptr) continue;
    const ReplicaView* leader = nullptr;
    for (const ReplicaView& replica : shard.replicas) {
      if (!IsOutdated(replica)) continue;
      if (replica.name != shard.leader->replica()) return Do(RestartStorage{replica.name});
      leader = &replica;
    }
    if (leader == nullptr) continue;
    const v1::MemberInfo* next =
        Successor(*shard.leader, [](const v1::MemberInfo&) { return true; });
    if (next != nullptr) return Do(TransferLeader{shard.uid, next->name()});
    // The only replica, or the only one that takes writes; then it hands over when it stops.
    return Do(RestartStorage{leader->name});
  }
}

}  // namespace etalon::controller
