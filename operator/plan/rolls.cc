#include "operator/plan/rolls.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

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

// Why the member keeps its shard from being whole. Empty if it does not.
std::string WhyNotWhole(const ShardView& shard, const v1::MemberInfo& member) {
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
  return "";
}

// Whether the replica's trouble cannot come from the update.
bool IsUnrelated(const ReplicaView& replica, const std::map<std::string, bool>& down) {
  if (replica.info == nullptr) return !down.at(replica.name);
  return IsOutdated(replica) && !replica.seen->process.stopping;
}

struct Pause {
  std::string why;          // Empty if the shard is whole.
  bool all_shards = false;  // The update may be at fault, or a restart is still under way.
};

Pause PauseFor(const ShardView& shard, const std::map<std::string, bool>& down) {
  if (shard.leader == nullptr) {
    return {fmt::format("{} has no reachable leader", shard.name),
            !std::ranges::all_of(shard.replicas, [&](const ReplicaView& replica) {
              return IsUnrelated(replica, down);
            })};
  }
  Pause pause;
  for (const v1::MemberInfo& member : shard.leader->members()) {
    std::string why = WhyNotWhole(shard, member);
    if (why.empty()) continue;
    const ReplicaView* replica = shard.Find(member.name());
    if (replica == nullptr || !IsUnrelated(*replica, down)) return {std::move(why), true};
    pause.why = std::move(why);
  }
  return pause;
}

// Plans the next step for a whole shard. Returns whether there is one.
bool RollShard(const View& view, const ShardView& shard, const std::string& left, Steps* steps) {
  const ReplicaView* leader = nullptr;
  for (const ReplicaView& replica : shard.replicas) {
    if (!IsOutdated(replica)) continue;
    // Its volume may be local, and then its new pod could run nowhere.
    if (const Host& host = replica.seen->process.host; host.cordoned || host.down_for) {
      steps->WaitFor("outdated " + replica.name,
                     fmt::format("the rolling update skips {}, because its node {} takes no pods",
                                 replica.name, host.name),
                     left, "it restarts once the node is ready and not cordoned");
    } else if (replica.name != shard.leader->replica()) {
      steps->Do(RestartStorage{replica.name});
      return true;
    } else {
      leader = &replica;
    }
  }
  if (leader == nullptr) return false;
  const v1::MemberInfo* next =
      Successor(view, *shard.leader, [](const v1::MemberInfo&) { return true; });
  if (next != nullptr) {
    steps->Do(TransferLeader{shard.uid, next->name()});
  } else {
    // The only replica, or the only one that takes writes; then it hands over when it stops.
    steps->Do(RestartStorage{leader->name});
  }
  return true;
}

// One that is broken anyway is the first to go, if the others do without it: it may be the old
// version that breaks it. That may have kept its shard from ever being declared.
bool RestartBroken(const View& view, Steps* steps) {
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      // One that passes the platform's probe is not broken; only the operator cannot reach it.
      if (!IsOutdated(replica) || replica.info != nullptr || replica.seen->process.ready) continue;
      if (const Host& host = replica.seen->process.host; host.has_pod && host.down_for) continue;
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

// The verdict on a replica lasts until it responds. Otherwise a pod that one bad template has
// broken would look innocent to the next, and each attempt would break another shard.
std::map<std::string, bool> FindDownByUpdate(const Observed& seen, const View& view) {
  const std::map<std::string, bool>& before = seen.last.down_by_update;
  const bool updating = std::ranges::any_of(view.shards(), [](const ShardView& shard) {
    return std::ranges::any_of(shard.replicas, IsOutdated);
  });
  std::map<std::string, bool> down;
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.info != nullptr) continue;
      const Host host = replica.seen == nullptr ? Host() : replica.seen->process.host;
      const auto known = before.find(replica.name);
      down[replica.name] =
          !(host.has_pod && host.down_for) && (known == before.end() ? updating : known->second);
    }
  }
  return seen.storages.known() ? down : before;
}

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
  const std::map<std::string, bool> down = FindDownByUpdate(seen, view);
  std::vector<const ShardView*> whole;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.blank) continue;
    const Pause pause = PauseFor(shard, down);
    if (pause.all_shards) {
      steps.WaitFor(
          "outdated storages", "the rolling update is paused: " + pause.why, left,
          "storages restart one at a time; if the new version is at fault, revert the change");
      return steps;
    }
    if (pause.why.empty()) {
      whole.push_back(&shard);
    } else if (std::ranges::any_of(shard.replicas, IsOutdated)) {
      steps.WaitFor("outdated storages of " + shard.name,
                    fmt::format("the rolling update is paused for {}: {}", shard.name, pause.why),
                    left, "it continues when the shard is whole");
    }
  }
  // A shard that lacks a member goes last, because its quorum may not allow any restart.
  std::stable_partition(whole.begin(), whole.end(), [](const ShardView* shard) {
    return std::cmp_greater_equal(shard->leader->members_size(), shard->replicas.size());
  });
  for (const ShardView* shard : whole) {
    if (RollShard(view, *shard, left, &steps)) break;
  }
  return steps;
}

}  // namespace etalon::controller
