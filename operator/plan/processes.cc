// Which processes run. Storages: every one that a topology or a log names, and those of shards to
// be made. Routers: as many as asked for, rolled over to each new topology one at a time.
#include <fmt/format.h>

#include <algorithm>

#include "operator/plan/names.h"
#include "operator/plan/planner.h"

namespace etalon::controller {

void Planner::StartStorages() {
  for (const ShardView& shard : view_.shards()) {
    if (shard.role == Role::kStray) continue;
    // Of a shard that is gone nothing is started once its deletion has begun; before, its leader
    // must still answer.
    if (shard.role == Role::kRemoved && (!shard.formed || seen_.doomed.value().contains(shard.uid)))
      continue;
    for (const ReplicaView& replica : shard.replicas) {
      const bool declared =
          shard.declared == nullptr ||
          std::any_of(shard.declared->replicas().begin(), shard.declared->replicas().end(),
                      [&](const v1::ReplicaInfo& r) { return r.name() == replica.name; });
      const bool wanted = ReplicaOrdinal(spec_.name, shard.name, replica.name).value_or(~0u) <
                          spec_.replicas_per_shard;
      if (declared || wanted) StartIfNotRunning(shard, replica);
    }
  }
}

void Planner::StartIfNotRunning(const ShardView& shard, const ReplicaView& replica) {
  const StartStorage start{replica.name, shard.name, shard.uid, shard.leader != nullptr};
  if (replica.state() != ProcessState::kUp && seen_.security != nullptr &&
      !seen_.security->MayStartStorage(replica.name)) {
    return WaitFor("certificates " + shard.name,
                   fmt::format("waiting for the certificate of {}", replica.name), "",
                   "next: start it; see the Secure condition");
  }
  switch (replica.state()) {
    case ProcessState::kUnknown:
    case ProcessState::kUp:
      return;
    case ProcessState::kAbsent:
      return Do(start);
    case ProcessState::kDown:
      break;
  }
  const Process& process = replica.seen->process;
  if (process.disk_lost) return;  // PlanLostDisks decides
  if (process.restart_at <= now_) return Do(start);
  wake_at_ = std::min(wake_at_, process.restart_at);
  WaitFor("restart " + replica.name,
          fmt::format("waiting to restart {}, which stopped: {}", replica.name, process.last_words),
          "", "next: restart it with its existing volume");
}

void Planner::StopStrays() {
  for (const ShardView& shard : view_.shards()) {
    if (shard.role != Role::kStray) continue;
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.unformed() && (shard.form == nullptr || shard.AllUnformed())) {
        Do(StopStorage{replica.name});  // of a shard that was never made
      } else if (replica.info != nullptr) {
        WaitFor(
            "stray " + replica.name,
            fmt::format(
                "{} holds data of a shard that is not in any topology, so it will not be modified",
                replica.name),
            "", "inspect it manually");
      }
    }
  }
}

void Planner::PlanDeclarations() {
  for (const std::string& object : seen_.undeclared) Do(Declare{object});
}

void Planner::PlanRouters() {
  if (!complete())
    return;  // nothing could be served yet, and their first topology would be outdated at once
  const std::uint64_t version = view_.topology_version();
  if (seen_.security != nullptr && !seen_.security->MayStartRouters()) {
    return WaitFor("certificates of routers", "waiting for the certificate of the routers", "",
                   "next: start them; see the Secure condition");
  }
  if (seen_.fleet) return PlanFleet(version);
  std::set<std::string> wanted;
  for (std::uint32_t i = 0; i < spec_.routers; ++i) wanted.insert(RouterName(spec_.name, i));
  const auto& routers = seen_.routers.value();
  for (const std::string& name : wanted) {
    const auto it = routers.find(name);
    const ProcessState state =
        it == routers.end() ? ProcessState::kAbsent : it->second.process.state;
    if (state == ProcessState::kAbsent ||
        (state == ProcessState::kDown && it->second.process.restart_at <= now_)) {
      Do(StartRouter{name, version});
    } else if (state == ProcessState::kDown) {
      wake_at_ = std::min(wake_at_, it->second.process.restart_at);
      WaitFor("restart " + name,
              fmt::format("waiting to restart {}, which stopped: {}", name,
                          it->second.process.last_words),
              "", "next: restart it with the newest topology");
    }
  }
  RestartSilentRouters(version);
  // Routers that are too many go one at a time, and not while others are being rolled.
  const std::string surge = SurgeRouterName(spec_.name);
  for (const auto& [name, router] : routers) {
    if (wanted.contains(name) || name == surge || router.process.state == ProcessState::kAbsent)
      continue;
    Do(StopRouter{name});
    break;
  }
  RollRouters(version);
}

// A router that passes the platform's probe is serving clients, so the fault is on the way from the
// operator. The others restart one at a time, and the one that has been unresponsive longest first.
void Planner::RestartSilentRouters(std::uint64_t version) {
  const std::string* oldest = nullptr;
  SteadyTime since = SteadyTime::max();
  for (const auto& [name, router] : seen_.routers.value()) {
    if (router.process.state != ProcessState::kUp || router.info.known() || router.process.ready ||
        router.silent_since >= since)
      continue;
    oldest = &name;
    since = router.silent_since;
  }
  if (oldest == nullptr) return;
  const SteadyTime due = std::max(since + kRouterSilence, seen_.next_router_restart);
  if (due <= now_) return Do(RestartRouter{*oldest, version});
  wake_at_ = std::min(wake_at_, due);
}

// The platform starts an extra router first and stops an old one once that is ready.
void Planner::PlanFleet(std::uint64_t version) {
  // A template whose topology is no longer on record could not start another router.
  const bool live = spec_.config_update == ConfigUpdate::kLive &&
                    view_.TopologyAt(seen_.fleet->version) != nullptr;
  const SetRouters set{WantedRouters(), live ? seen_.fleet->version : version};
  if (*seen_.fleet != RouterFleet{set.replicas, set.version}) Do(set);
  // A router template that cannot roll must not keep a topology from the storages.
  const bool push = live || seen_.fleet_blocked || seen_.failures.contains(Key(set));
  RestartSilentRouters(version);
  std::size_t behind = 0;
  std::string unready;
  for (const auto& [name, router] : seen_.routers.value()) {
    const v1::RouterInfoResponse* info = router.info.get();
    const bool old = info != nullptr && info->topology_version() < version;
    behind += old;
    if (old && push) Do(PushTopology{name, version});
    if (info == nullptr || !info->ready())
      unready =
          router.process.last_words.empty() ? name : name + " (" + router.process.last_words + ")";
  }
  if (unready.empty() && behind == 0 && !seen_.fleet_changes) return;
  WaitFor("router ready",
          !unready.empty() ? fmt::format("waiting for router {} to be ready", unready)
          : behind > 0     ? fmt::format("waiting for every router to have topology {}", version)
                           : "waiting for the last routers to be replaced",
          behind == 0 ? "" : fmt::format("{} routers", behind),
          "storages receive a topology once every router has it");
}

void Planner::RollRouters(std::uint64_t version) {
  const std::string surge = SurgeRouterName(spec_.name);
  const auto& routers = seen_.routers.value();
  const RouterSeen* extra = nullptr;
  const bool live = spec_.config_update == ConfigUpdate::kLive;
  std::vector<std::string> outdated;
  std::string unready;
  for (const auto& [name, router] : routers) {
    if (router.process.state == ProcessState::kAbsent) continue;
    if (name == surge) {
      extra = &router;
      continue;
    }
    const v1::RouterInfoResponse* info = router.info.get();
    const bool old_topology = info != nullptr && info->topology_version() < version;
    const bool behind = (old_topology && !live) || (info != nullptr && router.process.outdated);
    if (old_topology && live) Do(PushTopology{name, version});
    if (behind) outdated.push_back(name);
    // One that is behind and not ready is restarted first: nobody is served by it.
    if (behind && !info->ready()) std::swap(outdated.front(), outdated.back());
    if (!behind && (info == nullptr || !info->ready())) unready = name;
  }
  if (live && outdated.empty() && extra == nullptr) return;
  if (outdated.empty()) {
    if (extra != nullptr && unready.empty()) Do(StopRouter{surge});
    if (!unready.empty()) {
      WaitFor("router ready", fmt::format("waiting for router {} to be ready", unready), "",
              "storages receive a topology once every router has it");
    }
    return;
  }
  const std::string left = fmt::format("{} of {} routers", outdated.size(), spec_.routers);
  const std::string next = fmt::format("next: apply topology {} to the storages", version);
  const v1::RouterInfoResponse* extra_info = extra == nullptr ? nullptr : extra->info.get();
  if (extra == nullptr ||
      (extra->process.state == ProcessState::kDown && extra->process.restart_at <= now_)) {
    Do(StartRouter{surge, version});
  } else if (extra_info != nullptr && extra_info->topology_version() < version) {
    Do(RestartRouter{surge, version});
  } else if (extra_info == nullptr || !extra_info->ready()) {
    WaitFor("roll", "waiting for an extra router to be ready before the others are restarted", left,
            next);
  } else if (!unready.empty()) {
    WaitFor(
        "roll",
        fmt::format("waiting for router {} to be ready before the next one is restarted", unready),
        left, next);
  } else {
    Do(RestartRouter{outdated.front(), version});
  }
}

}  // namespace etalon::controller
