#include "operator/plan/routers.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "operator/plan/facts.h"
#include "operator/plan/names.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

// A router that runs and does not answer for so long is started again.
constexpr Duration kRouterSilence = std::chrono::seconds(15);

// A router that passes the platform's probe is serving clients, so the fault is on the way from the
// operator. The others restart one at a time, and the one that has been unresponsive longest first.
void RestartSilentRouters(const Observed& seen, std::uint64_t version, SteadyTime now,
                          Steps* steps) {
  const std::string* oldest = nullptr;
  SteadyTime since = SteadyTime::max();
  for (const auto& [name, router] : seen.routers.value()) {
    if (router.process.state != ProcessState::kUp || router.info.known() || router.process.ready ||
        router.silent_since >= since)
      continue;
    oldest = &name;
    since = router.silent_since;
  }
  if (oldest == nullptr) return;
  const SteadyTime due = std::max(since + kRouterSilence, seen.next_router_restart);
  if (due <= now) return steps->Do(RestartRouter{*oldest, version});
  steps->WakeAt(due);
}

// Such a pod would stay as long as its node does. Once it has outlived its ReplicaSet, the routers'
// disruption budget allows no eviction. In the first format it must stay, because it holds up a
// raise.
void StopStrandedRouters(const Observed& seen, Steps* steps) {
  if (seen.recorded_format <= kFirstFormat) return;
  for (const auto& [router, node] : seen.stranded_routers) steps->Do(StopRouter{router});
}

// The platform starts an extra router first and stops an old one once that is ready.
Steps PlanFleet(const CollectionSpec& spec, const Observed& seen, const View& view,
                std::uint64_t version, SteadyTime now) {
  Steps steps;
  // A template whose topology is no longer on record could not start another router.
  const bool live =
      spec.config_update == ConfigUpdate::kLive && view.TopologyAt(seen.fleet->version) != nullptr;
  const SetRouters set{WantedRouters(spec, seen), live ? seen.fleet->version : version};
  if (*seen.fleet != RouterFleet{set.replicas, set.version}) steps.Do(set);
  // A router template that cannot roll must not keep a topology from the storages.
  const bool push = live || seen.fleet_blocked || seen.failures.contains(Key(set));
  RestartSilentRouters(seen, version, now, &steps);
  StopStrandedRouters(seen, &steps);
  std::size_t behind = 0;
  std::string unready;
  for (const auto& [name, router] : seen.routers.value()) {
    const v1::RouterInfoResponse* info = router.info.get();
    const bool old = info != nullptr && info->topology_version() < version;
    behind += old;
    if (old && push) steps.Do(PushTopology{name, version});
    if (info == nullptr || !info->ready())
      unready =
          router.process.last_words.empty() ? name : name + " (" + router.process.last_words + ")";
  }
  if (unready.empty() && behind == 0 && !seen.fleet_changes) return steps;
  steps.WaitFor("router ready",
                !unready.empty() ? fmt::format("waiting for router {} to be ready", unready)
                : behind > 0 ? fmt::format("waiting for every router to have topology {}", version)
                             : "waiting for the last routers to be replaced",
                behind == 0 ? "" : Counted(behind, "router"),
                "storages receive a topology once every router has it");
  return steps;
}

void RollRouters(const CollectionSpec& spec, const Observed& seen, std::uint64_t version,
                 SteadyTime now, Steps* steps) {
  const std::string surge = SurgeRouterName(spec.name);
  const auto& routers = seen.routers.value();
  const RouterSeen* extra = nullptr;
  const bool live = spec.config_update == ConfigUpdate::kLive;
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
    if (old_topology && live) steps->Do(PushTopology{name, version});
    if (behind) outdated.push_back(name);
    // One that is behind and not ready is restarted first: nobody is served by it.
    if (behind && !info->ready()) std::swap(outdated.front(), outdated.back());
    if (!behind && (info == nullptr || !info->ready())) unready = name;
  }
  if (live && outdated.empty() && extra == nullptr) return;
  if (outdated.empty()) {
    if (extra != nullptr && unready.empty()) steps->Do(StopRouter{surge});
    if (!unready.empty()) {
      steps->WaitFor("router ready", fmt::format("waiting for router {} to be ready", unready), "",
                     "storages receive a topology once every router has it");
    }
    return;
  }
  const std::string left = fmt::format("{} of {} routers", outdated.size(), spec.routers);
  const std::string next = fmt::format("next: apply topology {} to the storages", version);
  const v1::RouterInfoResponse* extra_info = extra == nullptr ? nullptr : extra->info.get();
  if (extra == nullptr ||
      (extra->process.state == ProcessState::kDown && extra->process.restart_at <= now)) {
    steps->Do(StartRouter{surge, version});
  } else if (extra_info != nullptr && (extra_info->topology_version() < version ||
                                       (extra->process.outdated && !extra_info->ready()))) {
    steps->Do(RestartRouter{surge, version});
  } else if (extra_info == nullptr || !extra_info->ready()) {
    steps->WaitFor("roll",
                   "waiting for an extra router to be ready before the others are restarted", left,
                   next);
  } else if (!unready.empty()) {
    steps->WaitFor(
        "roll",
        fmt::format("waiting for router {} to be ready before the next one is restarted", unready),
        left, next);
  } else {
    steps->Do(RestartRouter{outdated.front(), version});
  }
}

}  // namespace

Steps PlanRouters(const CollectionSpec& spec, const Observed& seen, const View& view,
                  SteadyTime now) {
  Steps steps;
  // nothing could be served yet, and their first topology would be outdated at once
  if (!complete(view)) return steps;
  const std::uint64_t version = view.topology_version();
  if (seen.security != nullptr && !seen.security->MayStartRouters()) {
    steps.WaitFor("certificates of routers", "waiting for the certificate of the routers", "",
                  "next: start them; see the Secure condition");
    return steps;
  }
  if (seen.fleet) return PlanFleet(spec, seen, view, version, now);
  std::set<std::string> wanted;
  for (std::uint32_t i = 0; i < spec.routers; ++i) wanted.insert(RouterName(spec.name, i));
  const auto& routers = seen.routers.value();
  for (const std::string& name : wanted) {
    const auto it = routers.find(name);
    const ProcessState state =
        it == routers.end() ? ProcessState::kAbsent : it->second.process.state;
    if (state == ProcessState::kAbsent ||
        (state == ProcessState::kDown && it->second.process.restart_at <= now)) {
      steps.Do(StartRouter{name, version});
    } else if (state == ProcessState::kDown) {
      steps.WakeAt(it->second.process.restart_at);
      steps.WaitFor("restart " + name,
                    fmt::format("waiting to restart {}, which stopped: {}", name,
                                it->second.process.last_words),
                    "", "next: restart it with the newest topology");
    }
  }
  RestartSilentRouters(seen, version, now, &steps);
  // Routers that are too many go one at a time, and not while others are being rolled.
  const std::string surge = SurgeRouterName(spec.name);
  for (const auto& [name, router] : routers) {
    if (wanted.contains(name) || name == surge || router.process.state == ProcessState::kAbsent)
      continue;
    steps.Do(StopRouter{name});
    break;
  }
  RollRouters(spec, seen, version, now, &steps);
  return steps;
}

}  // namespace etalon::controller
