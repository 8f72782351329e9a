#include "operator/plan/rolls.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "operator/plan/leaders.h"
#include "operator/plan/members.h"

namespace etalon::controller {
namespace {

bool IsOutdated(const ReplicaView& replica) {
  return replica.seen != nullptr && replica.seen->process.outdated;
}

// When security is turned on or off, the storages' template may change before the routers' does.
bool HasOutdatedRouters(const Observed& seen) {
  return seen.fleet_outdated || std::ranges::any_of(seen.routers.value(), [&](const auto& router) {
           const Process& process = router.second.process;
           return process.state == ProcessState::kUp &&
                  (process.outdated ||
                   (seen.security != nullptr && process.secured != seen.security->mounted));
         });
}

// Why another restart has to wait for this shard; empty: it is whole.
std::string WhyNotWhole(const ShardView& shard) {
  if (shard.leader == nullptr) return fmt::format("{} has no reachable leader", shard.name);
  for (const v1::MemberInfo& member : shard.leader->members()) {
    const ReplicaView* replica = shard.Find(member.name());
    // A damaged replica may not start again, and a restart of another leaves no intact copy.
    if (replica != nullptr && replica->info != nullptr && !replica->intact())
      return fmt::format("{} cannot read all of its files; see Damaged", member.name());
    if (replica == nullptr || !replica->formed()) {
      const std::string words = replica == nullptr || replica->seen == nullptr
                                    ? std::string()
                                    : replica->seen->process.last_words;
      return fmt::format("{} is not ready{}", member.name(), words.empty() ? "" : ": " + words);
    }
    if (replica->seen->process.stopping) return fmt::format("{} is stopping", member.name());
    if (!Follows(*replica->info, *shard.leader))
      return fmt::format("{} has not been reached by its leader", member.name());
    if (!CaughtUp(*shard.leader, member))
      return fmt::format("{} has not caught up with its leader", member.name());
  }
  return "";
}

// One that is broken anyway is the first to go, if the others do without it: it may be the old
// version that breaks it. That may have kept its shard from ever being declared.
bool RestartBroken(const View& view, Steps* steps) {
  for (const ShardView& shard : view.shards()) {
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
      steps->Do(RestartStorage{replica.name});
      return true;
    }
  }
  return false;
}

}  // namespace

Steps RollStorages(const Observed& seen, const View& view) {
  Steps steps;
  if (RestartBroken(view, &steps)) return steps;
  std::size_t outdated = 0;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.seen == nullptr || !replica.seen->process.perhaps_outdated) continue;
      steps.WaitFor(
          "templates",
          fmt::format("waiting for Kubernetes to report whether {} is up to date", replica.name),
          "", "if not, the rolling update will restart it");
      return steps;
    }
    outdated += static_cast<std::size_t>(
        std::count_if(shard.replicas.begin(), shard.replicas.end(), IsOutdated));
  }
  if (outdated == 0) return steps;
  const std::string left = Counted(outdated, "storage");
  if (HasOutdatedRouters(seen)) {
    steps.WaitFor("outdated storages", "waiting for the routers to be replaced", left,
                  "routers restart before storages");
    return steps;
  }
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.blank) continue;
    if (const std::string why = WhyNotWhole(shard); !why.empty()) {
      steps.WaitFor(
          "outdated storages", "the rolling update is paused: " + why, left,
          "storages restart one at a time; if the new version is at fault, revert the change");
      return steps;
    }
  }
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.leader == nullptr) continue;
    const ReplicaView* leader = nullptr;
    for (const ReplicaView& replica : shard.replicas) {
      if (!IsOutdated(replica)) continue;
      if (replica.name != shard.leader->replica()) {
        steps.Do(RestartStorage{replica.name});
        return steps;
      }
      leader = &replica;
    }
    if (leader == nullptr) continue;
    const v1::MemberInfo* next =
        Successor(view, *shard.leader, [](const v1::MemberInfo&) { return true; });
    if (next != nullptr) {
      steps.Do(TransferLeader{shard.uid, next->name()});
      return steps;
    }
    // The only replica, or the only one that takes writes; then it hands over when it stops.
    steps.Do(RestartStorage{leader->name});
    return steps;
  }
  return steps;
}

}  // namespace etalon::controller
