#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string>
#include <vector>

#include "ctl/recovery/commands.h"

namespace etalon::ctl {
namespace {

Status CheckNeedsIsolation(const Target& target, const std::string& shard) {
  const auto leader = target.Leader(shard);
  if (!leader.ok() || (*leader)->info->integrity().state() != v1::Integrity::INTACT)
    return OkStatus();
  return FailedPrecondition(
      Reason::kNone,
      fmt::format("{} leads {} and has found no damage, so the shard needs no salvage. To check "
                  "its files, run 'etalonctl status --verify'",
                  (*leader)->name, shard));
}

Status SetIsolated(Target& target, const Replica& replica, bool undo) {
  v1::IsolateRequest request;
  request.set_shard(replica.info->shard());
  request.set_member(replica.info->member());
  request.set_undo(undo);
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(replica));
  return storage->Isolate(request, std::max<Duration>(target.timeout(), std::chrono::seconds(30)));
}

}  // namespace

Status IsolateShard(Target& target, Format format, const std::string& shard, bool undo) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  if (const Status led = target.Leader(shard).status(); led.code() == Code::kNotFound) return led;
  if (!undo) ETALON_RETURN_IF_ERROR(CheckNeedsIsolation(target, shard));
  std::vector<const Replica*> chosen;
  std::vector<std::string> unreachable;
  for (const Replica& replica : target.replicas()) {
    if (replica.shard != shard) continue;
    if (!replica.info) {
      unreachable.push_back(replica.name);
    } else if (replica.info->formed() || replica.info->integrity().without_state()) {
      chosen.push_back(&replica);
    }
  }
  if (chosen.empty()) {
    return Unavailable(Reason::kUnreachableReplicaset,
                       "no replica with data of " + shard + " responds");
  }
  // The followers can then still receive what the leader has sent, so that their logs are equal.
  std::ranges::stable_sort(chosen, {}, [](const Replica* one) { return !one->info->leader(); });
  std::vector<std::string> names;
  for (const Replica* replica : chosen) {
    ETALON_RETURN_IF_ERROR(SetIsolated(target, *replica, undo)
                               .Annotate("repeat the command, which stopped at " + replica->name));
    names.push_back(replica->name);
  }
  for (const std::string& name : unreachable)
    fmt::print(stderr, "etalonctl: warning: {} does not respond, and is unchanged\n", name);
  const std::string line =
      undo ? fmt::format("{} is back in service. An earlier salvage lacks its new writes.", shard)
           : fmt::format(
                 "Isolated {1}. Next, run 'etalonctl backup create LOCATION --salvage {0}', "
                 "or 'etalonctl isolate {0} --undo'.",
                 shard, fmt::join(names, ", "));
  PrintResult(
      format, line,
      {{"shard", shard}, {"isolated", !undo}, {"replicas", names}, {"unreachable", unreachable}});
  return OkStatus();
}

}  // namespace etalon::ctl
