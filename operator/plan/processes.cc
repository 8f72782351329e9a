#include "operator/plan/processes.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "operator/plan/history.h"
#include "operator/plan/names.h"
#include "operator/plan/removal.h"

namespace etalon::controller {
namespace {

void StartIfNotRunning(const Observed& seen, const ShardView& shard, const ReplicaView& replica,
                       SteadyTime now, Steps* steps) {
  const StartStorage start{replica.name, shard.name, shard.uid, shard.leader != nullptr};
  if (replica.state() != ProcessState::kUp && seen.security != nullptr &&
      !seen.security->MayStartStorage(replica.name)) {
    return steps->WaitFor("certificates " + shard.name,
                          fmt::format("waiting for the certificate of {}", replica.name), "",
                          "next: start it; see the Secure condition");
  }
  switch (replica.state()) {
    case ProcessState::kUnknown:
    case ProcessState::kUp:
      return;
    case ProcessState::kAbsent:
      return steps->Do(start);
    case ProcessState::kDown:
      break;
  }
  const Process& process = replica.seen->process;
  if (process.disk_lost) return;  // PlanRepairs decides
  if (process.host.down_for) {
    return steps->WaitFor("restart " + replica.name,
                          fmt::format("waiting for the node of {}", replica.name), "", "");
  }
  if (process.restart_at <= now) return steps->Do(start);
  steps->WakeAt(process.restart_at);
  steps->WaitFor(
      "restart " + replica.name,
      fmt::format("waiting to restart {}, which stopped: {}", replica.name, process.last_words), "",
      "next: restart it with its existing volume");
}

bool HasVolumes(const Observed& seen, const ShardView& shard) {
  return seen.shards_with_volumes.contains(ShardNumber(shard.name).value_or(0));
}

// A new volume gets this collection's ID, and would be in the way of adopting the existing ones.
bool HoldsNewVolumes(const CollectionSpec& spec, const Observed& seen, const View& view) {
  if (view.topology() != nullptr || view.adopted() != nullptr || ExpectsData(spec, seen))
    return false;
  return std::ranges::any_of(view.shards(), [&](const ShardView& shard) {
    return HasVolumes(seen, shard) && !shard.AllUnformed();
  });
}

}  // namespace

Steps StartStorages(const CollectionSpec& spec, const Observed& seen, const View& view,
                    SteadyTime now) {
  Steps steps;
  const bool holds_new_volumes = HoldsNewVolumes(spec, seen, view);
  for (const ShardView& shard : view.shards()) {
    if (holds_new_volumes && !HasVolumes(seen, shard)) continue;
    if ((shard.role == Role::kStray && !shard.probed) || LeftWithoutRetiring(spec, shard)) continue;
    // Of a shard that is gone nothing is started once its deletion has begun; before, its leader
    // must still answer.
    if (shard.role == Role::kRemoved && (!shard.formed || seen.doomed.value().contains(shard.uid)))
      continue;
    for (const ReplicaView& replica : shard.replicas) {
      const bool declared =
          shard.declared == nullptr ||
          std::any_of(shard.declared->replicas().begin(), shard.declared->replicas().end(),
                      [&](const v1::ReplicaInfo& r) { return r.name() == replica.name; });
      const bool wanted = ReplicaOrdinal(spec.name, shard.name, replica.name).value_or(~0u) <
                          spec.replicas_per_shard;
      if (declared || wanted) StartIfNotRunning(seen, shard, replica, now, &steps);
    }
  }
  return steps;
}

Steps StopStrays(const View& view) {
  Steps steps;
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kStray || shard.probed) continue;
    // Replicas that found no room never respond. Their volumes stay, so nothing can be lost.
    const auto idle = [](const ReplicaView& r) {
      return r.unformed() || r.state() == ProcessState::kDown;
    };
    if (!shard.formed && !shard.AllUnformed() && std::ranges::all_of(shard.replicas, idle)) {
      steps.Do(StopShard{shard.uid, shard.name});
      continue;
    }
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.unformed() && (shard.form == nullptr || shard.AllUnformed())) {
        steps.Do(StopStorage{replica.name});  // of a shard that was never made
      } else if (replica.info != nullptr) {
        steps.WaitFor(
            "stray " + replica.name,
            fmt::format(
                "{} holds data of a shard that is not in any topology, so it will not be modified",
                replica.name),
            "", "inspect it manually");
      }
    }
  }
  return steps;
}

Steps PlanDeclarations(const Observed& seen) {
  Steps steps;
  for (const std::string& object : seen.undeclared) steps.Do(Declare{object});
  return steps;
}

}  // namespace etalon::controller
