#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "ctl/change.h"
#include "ctl/recovery/commands.h"
#include "ctl/recovery/repair_output.h"
#include "ctl/recovery/target_cluster.h"
#include "operator/plan/names.h"
#include "repair/survey.h"

namespace etalon::ctl {
namespace {

Result<repair::Survey> SurveyShards(TargetCluster& cluster) {
  return repair::TakeSurvey(cluster, std::set<std::uint32_t>());
}

Status CheckNoSurvivor(const Target& target, const std::string& shard) {
  const auto leader = target.Leader(shard);
  const bool damaged = std::ranges::any_of(target.replicas(), [&shard](const Replica& one) {
    return one.shard == shard && one.info && !one.info->integrity().isolated() &&
           one.info->integrity().state() != v1::Integrity::INTACT;
  });
  if (damaged && (!leader.ok() || (*leader)->info->integrity().state() != v1::Integrity::INTACT)) {
    return FailedPrecondition(
        Reason::kNone,
        fmt::format("{0} is damaged, but still has records. To keep them, run 'etalonctl isolate "
                    "{0}' and 'etalonctl backup create LOCATION --salvage {0}' first",
                    shard));
  }
  if (leader.ok()) {
    return FailedPrecondition(Reason::kNone,
                              shard + " has a leader, " + (*leader)->name +
                                  ". To remove a working shard, drain it or lower shardNum");
  }
  if (leader.status().code() == Code::kNotFound) return leader.status();
  for (const Replica& replica : target.replicas()) {
    if (replica.shard != shard) continue;
    if (replica.rejected)
      return Unavailable(Reason::kNone, replica.name + " may have data: " + replica.error);
    // A retired replica has no records, and stays only for readers of the change feed.
    if (replica.info && replica.info->formed() && !replica.info->integrity().isolated() &&
        !replica.info->retired()) {
      return FailedPrecondition(
          Reason::kNone,
          fmt::format("{0} still has data of {1}. Keep it with 'etalonctl recover {0}'",
                      replica.name, shard));
    }
  }
  return OkStatus();
}

Status AskForConfirmation(const Target& target, const std::string& shard) {
  std::string message =
      "abandoning " + shard + " discards its records for good, even if its volumes return. ";
  bool salvageable = false;
  for (const Replica& replica : target.replicas()) {
    if (replica.shard != shard || (replica.info && !replica.info->integrity().isolated())) continue;
    message += replica.name + (replica.info ? " is isolated and still has them. "
                                            : " does not respond and may still have them. ");
    salvageable = true;
  }
  if (salvageable) {
    message += "Save them first with 'etalonctl backup create LOCATION --salvage " + shard + "'. ";
  }
  return FailedPrecondition(Reason::kNone, message + "To proceed, repeat with --yes-lose-data");
}

std::string WhyNotAbandoned(const Target& target) {
  std::string why;
  for (const auto& entry : target.OperatorStatus().value("conditions", nlohmann::json::array())) {
    const std::string type = entry.value("type", "");
    const std::string status = entry.value("status", "");
    if (((type == "Stalled" || type == "Paused") && status == "True") ||
        (type == "TopologyConverged" && status == "False")) {
      why += fmt::format("{}: {}; ", type, entry.value("message", ""));
    }
  }
  // The conditions may be those that an operator left behind.
  return why + "check that the operator is running and has version 0.3.0 or later";
}

Status CheckNotPaused(const Target& target) {
  for (const auto& entry : target.OperatorStatus().value("conditions", nlohmann::json::array())) {
    if (entry.value("type", "") != "Paused" || entry.value("status", "") != "True") continue;
    return Unavailable(Reason::kNone,
                       "the operator removes no shard while the collection is paused. Set "
                       "spec.paused to false, and repeat the command");
  }
  return OkStatus();
}

// Returns once some storage has the topology without the shard.
Status AwaitRemoval(Target& target, TargetCluster& cluster, const std::string& shard, ShardUid uid,
                    Duration timeout) {
  const Deadline deadline = Deadline::After(cluster.Now(), timeout);
  Duration delay = std::chrono::milliseconds(100);
  do {
    cluster.Sleep(delay);
    delay = std::min<Duration>(2 * delay, std::chrono::seconds(1));
    const Result<repair::Survey> survey = SurveyShards(cluster);
    if (survey.ok() && survey->IsRemoved(uid)) return OkStatus();
  } while (!deadline.Passed(cluster.Now()));
  const std::string failure = shard + " is not fenced (" + WhyNotAbandoned(target) + ")";
  // Left in place, the annotation could give up the shard after a later, recoverable failure.
  ETALON_RETURN_IF_ERROR(SetAbandoned(target, uid, false)
                             .status()
                             .Annotate(failure + ", and etalon.dev/abandon still names it"));
  return Unavailable(Reason::kNone, failure +
                                        ". The request is withdrawn, but a removal that the "
                                        "operator has begun goes on; repeat the command");
}

}  // namespace

Status AbandonShard(Target& target, Format format, const std::string& shard, bool confirmed,
                    Duration timeout) {
  ETALON_RETURN_IF_ERROR(target.RequirePlatform("abandon").status());
  const std::optional<std::uint32_t> number = controller::ShardNumber(shard);
  if (!number) return InvalidArgument("'" + shard + "' is not a shard name, such as shard-0");
  // The UID is derived, because no process remembers the name once the shard is removed.
  const ShardUid uid = controller::UidOf(target.addressee().collection, *number);
  ETALON_RETURN_IF_ERROR(target.Observe());
  TargetCluster cluster(target);
  const Result<repair::Survey> survey = SurveyShards(cluster);
  const bool removed = survey.ok() && survey->IsRemoved(uid);
  if (Status lost = removed ? OkStatus() : CheckNoSurvivor(target, shard); !lost.ok()) {
    if (lost.code() != Code::kNotFound) return lost;
    // Without a topology, a removed shard cannot be told from a mistyped name.
    if (!survey.ok()) return survey.status();
    // The operator stops the shard's processes before the storages have applied its removal.
    if (survey->NameOf(uid) != shard) return lost;
  }
  if (!confirmed) return AskForConfirmation(target, shard);
  if (!removed) {
    ETALON_RETURN_IF_ERROR(CheckNotPaused(target));
    ETALON_RETURN_IF_ERROR(SetAbandoned(target, uid, true).status());
    ETALON_RETURN_IF_ERROR(AwaitRemoval(target, cluster, shard, uid, timeout));
  }
  const std::string unfinished = shard + " is removed, but its transfers are not settled";
  const Result<repair::Report> report = repair::SettleAbandoned(cluster, uid, timeout);
  if (!report.ok()) {
    const bool blocked = repair::IsLostShard(report.status());
    return report.status().Annotate(unfinished + ", so repeat the command" +
                                    (blocked ? " once every other shard has a leader" : ""));
  }
  nlohmann::json result = RepairJson(target, *report);
  result.update({{"shard", shard}, {"uid", ToHex(uid.value())}, {"alreadyRemoved", removed}});
  PrintResult(format,
              shard + (removed ? " had already been removed.\n" : " is abandoned and fenced.\n") +
                  RepairText(target, *report),
              result);
  const auto open = [&](const repair::Unresolved& copy) { return copy.peer == uid; };
  if (std::ranges::none_of(report->unresolved, open)) return OkStatus();
  return FailedPrecondition(Reason::kTransferPending, unfinished + "; release the listed buckets");
}

}  // namespace etalon::ctl
