#include "operator/plan/report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "operator/plan/balance.h"
#include "operator/plan/facts.h"
#include "operator/plan/flaws.h"
#include "operator/plan/history.h"
#include "operator/plan/lost_shards.h"
#include "operator/plan/problems.h"
#include "operator/plan/readiness.h"
#include "operator/plan/rolls.h"
#include "operator/plan/scale.h"
#include "operator/plan/spread.h"
#include "proto/alerts.h"

namespace etalon::controller {
namespace {

// The same failure so often is not bad luck.
constexpr std::uint32_t kStalledAfter = 5;

Condition Make(std::string type, bool holds, std::string reason, std::string message) {
  return {std::move(type), holds ? ConditionStatus::kTrue : ConditionStatus::kFalse,
          std::move(reason), std::move(message), SteadyTime()};
}

Condition Unknown(std::string type, std::string reason, std::string message) {
  return {std::move(type), ConditionStatus::kUnknown, std::move(reason), std::move(message),
          SteadyTime()};
}

void KeepOldest(const std::string& version, std::string* oldest) {
  if (version.empty()) return;
  if (oldest->empty() || strverscmp(version.c_str(), oldest->c_str()) < 0) *oldest = version;
}

std::string First(const std::vector<Wait>& waits) {
  if (waits.empty()) return "";
  std::string out = waits.front().what;
  if (!waits.front().left.empty()) out += " (remaining: " + waits.front().left + ")";
  if (!waits.front().next.empty()) out += "; " + waits.front().next;
  if (waits.size() > 1) out += fmt::format("; and {} more", waits.size() - 1);
  return out;
}

// The remaining buckets are assumed to be as large as those that have moved.
std::string DescribeMoves(const v1::RebalancerStateResponse& state) {
  std::string text = fmt::format("{} of {} planned moves are done, {}", state.moved(),
                                 state.planned(), Counted(state.remaining(), "remains", "remain"));
  if (state.moved() == 0 || state.eta_millis() == 0) return text;
  return fmt::format("{} ({} MiB, about {} s; {} MiB copied)", text,
                     (state.bytes() / state.moved() * state.remaining()) >> 20,
                     state.eta_millis() / 1000, state.bytes() >> 20);
}

bool IsNotice(const Problem& problem) { return problem.severity == Problem::kNotice; }
bool Stalls(const Problem& problem) {
  return problem.severity != Problem::kPending && !IsNotice(problem);
}
bool Degrades(const Problem& problem) {
  return problem.severity != Problem::kNoEffect && !IsNotice(problem);
}

void ReportProcesses(const Observed& seen, Report* report) {
  if (seen.storages.known()) {
    for (const auto& [name, storage] : seen.storages.value()) {
      if (storage.info.known()) KeepOldest(storage.info.value().version(), &report->version);
    }
  }
  if (seen.routers.known()) {
    for (const auto& [name, router] : seen.routers.value()) {
      const v1::RouterInfoResponse* info = router.info.get();
      if (info == nullptr) continue;
      KeepOldest(info->version(), &report->version);
      if (!info->ready()) continue;
      const bool first = report->ready_routers++ == 0;
      report->routers_topology = first
                                     ? info->topology_version()
                                     : std::min(report->routers_topology, info->topology_version());
    }
  }
  if (report->version.empty()) report->version = seen.last.version;
}

void ReportShards(const CollectionSpec& spec, const View& view, Report* report) {
  const Standings standings = RateShards(spec, view);
  report->disbalance_percent = standings.largest_percent;
  for (const ShardView& shard : view.shards()) {
    ShardReport out;
    out.name = shard.name;
    out.uid = shard.uid;
    switch (shard.role) {
      case Role::kNew:
        out.state = "Creating";
        break;
      case Role::kKeep: {
        const ShardPolicy policy = spec.Override(shard.name).policy;
        out.state = shard.creating()                   ? "Creating"
                    : policy == ShardPolicy::kLocked   ? "Locked"
                    : policy == ShardPolicy::kDraining ? "Draining"
                                                       : "Normal";
        break;
      }
      case Role::kVictim:
        out.state = "Draining";
        break;
      case Role::kRetired:
        out.state = "Retired";
        break;
      case Role::kRemoved:
        out.state = "Removed";
        break;
      case Role::kStray:
        continue;
    }
    out.weight = static_cast<std::uint32_t>(shard.weight());
    for (const ReplicaView& replica : shard.replicas) {
      ++out.replicas;
      out.ready_replicas += replica.formed() && !replica.damaged();
    }
    if (shard.leader != nullptr) {
      out.leader = shard.leader->replica();
      out.term = shard.leader->term();
      out.buckets = view.AtHighestLevel(*shard.leader, OwnedBy(*shard.leader));
      out.bytes = shard.leader->store_bytes();
      out.sending = shard.leader->buckets().sending();
      out.receiving = shard.leader->buckets().receiving();
      out.garbage = shard.leader->buckets().garbage();
    }
    if (const auto it = standings.shards.find(shard.uid); it != standings.shards.end()) {
      out.etalon = it->second.etalon;
      out.disbalance_percent = it->second.disbalance_percent;
    }
    report->shards.push_back(std::move(out));
  }
}

Condition Ready(const CollectionSpec& spec, const Observed& seen, const Decisions& decided,
                const Report& report) {
  if (!decided.refused.empty()) return Make("Ready", false, "Refused", decided.refused.front());
  if (decided.format.stalled)
    return Make("Ready", false, decided.format.condition.reason, decided.format.condition.message);
  if (spec.paused) return Make("Ready", false, "Paused", "spec.paused is true");
  if (!decided.down_blocked.empty())
    return Make("Ready", false, "ScaleDownBlocked", decided.down_blocked);
  if (const auto first = std::find_if(decided.problems.begin(), decided.problems.end(), Degrades);
      first != decided.problems.end()) {
    return Make("Ready", false, Stalls(*first) ? first->reason : "Waiting",
                Summary(decided.problems, Degrades) +
                    (report.waits.empty() ? "" : "; " + First(report.waits)));
  }
  if (!report.waits.empty()) return Make("Ready", false, "Waiting", First(report.waits));
  if (!decided.steps.actions.empty())
    return Make("Ready", false, "Working", Key(decided.steps.actions.front()));
  for (const ShardReport& shard : report.shards) {
    if (shard.ready_replicas < shard.replicas) {
      return Make("Ready", false, "ReplicasMissing",
                  fmt::format("{} of {} replicas of {} are ready", shard.ready_replicas,
                              shard.replicas, shard.name));
    }
  }
  if (report.ready_routers < WantedRouters(spec, seen)) {
    return Make(
        "Ready", false, "RoutersMissing",
        fmt::format("{} of {} routers are ready", report.ready_routers, WantedRouters(spec, seen)));
  }
  if (const Condition* available = report.Find("Available");
      available->status == ConditionStatus::kFalse) {
    return Make("Ready", false, available->reason, available->message);
  }
  const std::string notices = Summary(decided.problems, IsNotice);
  if (const auto* state = seen.rebalancer.get(); state != nullptr && state->remaining() > 0) {
    return Make("Ready", false, "BucketsMove",
                fmt::format("{} to be moved{}",
                            Counted(state->remaining(), "bucket remains", "buckets remain"),
                            notices.empty() ? "" : "; " + notices));
  }
  return Make(
      "Ready", true, "AsSpecified",
      fmt::format("{} and {} are ready{}{}", Counted(report.shards.size(), "shard"),
                  Counted(WantedRouters(spec, seen), "router"),
                  decided.functions.blocked ? "; stored functions are not: see FunctionsReady" : "",
                  notices.empty() ? "" : "; " + notices));
}

// Every cause is named, so that a lasting one does not hide the next. The first gives the reason.
Condition Stalled(const Observed& seen, const Decisions& decided) {
  std::string reason;
  std::string message;
  const auto add = [&](const std::string& its_reason, const std::string& text) {
    if (reason.empty()) reason = its_reason;
    message += (message.empty() ? "" : "; ") + text;
  };
  for (const std::string& sentence : decided.refused) add("Refused", sentence);
  if (decided.refused.empty() && decided.format.stalled)
    add(decided.format.condition.reason, decided.format.condition.message);
  std::vector<Problem> problems;
  for (const auto& [key, failure] : seen.failures) {
    if (failure.conflict || failure.times < kStalledAfter) continue;
    problems.push_back(
        {Problem::kStalled, "Failing",
         fmt::format("{} failed {} times: {}", key, failure.times, failure.sentence)});
  }
  // Conflicts come first, since they make other actions fail.
  const auto rest = std::find_if(decided.problems.begin(), decided.problems.end(),
                                 [](const Problem& p) { return p.reason != "Conflict"; });
  problems.insert(problems.begin(), decided.problems.begin(), rest);
  problems.insert(problems.end(), rest, decided.problems.end());
  if (const auto first = std::find_if(problems.begin(), problems.end(), Stalls);
      first != problems.end()) {
    add(first->reason, Summary(problems, Stalls));
  }
  return Make("Stalled", !reason.empty(), reason.empty() ? "Progressing" : reason, message);
}

// Whether the leader, or else every replica that could become one, cannot apply its log.
bool IsStoppedByDamage(const ShardView& shard) {
  if (shard.leader != nullptr)
    return shard.leader->integrity().stuck() || IsRebuilding(*shard.leader);
  const auto stuck = [](const ReplicaView& r) {
    return r.stateless() || (r.damaged() && r.info->integrity().stuck());
  };
  return std::ranges::any_of(shard.replicas, stuck) &&
         std::ranges::all_of(shard.replicas, [&](const ReplicaView& r) {
           return stuck(r) || r.corrupt() || r.unformed();
         });
}

Condition Available(const CollectionSpec& spec, const Observed& seen, const View& view,
                    const RestorePlan& restore) {
  // The status may be the last evidence of data, and the reason Incomplete would erase it.
  if (view.topology() == nullptr && ExpectsData(spec, seen))
    return Make("Available", false, "AwaitingData",
                "the collection's existing data is not in service yet; see Ready");
  if (restore.unfinished)
    return Make("Available", false, "Incomplete", "the restore is not finished; see Restored");
  if (!complete(view))
    return Make("Available", false, "Incomplete", "not all shards are bootstrapped yet");
  if (view.topology()->shards().empty())
    return Make("Available", false, "BucketsLost", "every shard was abandoned");
  std::string message = "every shard has a leader that accepts writes";
  for (const ShardView& shard : view.shards()) {
    // A new shard that nobody ever saw led holds nothing yet.
    const bool empty = shard.creating() && !shard.has_history && !seen.led.contains(shard.uid);
    if (shard.declared == nullptr || (shard.leader == nullptr && empty) ||
        shard.role == Role::kRetired)
      continue;
    if (IsStoppedByDamage(shard) && WhyNoMajority(shard).empty()) {
      return Make("Available", false, "Damaged",
                  shard.name + " has no leader that can apply its log; see Damaged");
    }
    if (shard.leader != nullptr) {
      if (shard.leader->integrity().state() == v1::Integrity::DAMAGED) {
        message =
            fmt::format("every shard has a leader, but {} cannot read some records; see Damaged",
                        shard.leader->replica());
      }
      const auto& alerts = shard.leader->alerts();
      for (const v1::Alert& alert : alerts) {
        if (alert.code() != "WRITES_REJECTED") continue;
        message = fmt::format("every shard has a leader, but {} is rejecting some writes: {}",
                              shard.name, alert.text());
      }
      const auto full = std::find_if(alerts.begin(), alerts.end(), [](const v1::Alert& a) {
        return a.code() == AlertName(AlertCode::kDiskFull);
      });
      if (full == alerts.end()) continue;
      return Make("Available", false, "DiskFull",
                  fmt::format("{}, the leader of {}, is rejecting writes: {}",
                              shard.leader->replica(), shard.name, full->text()));
    }
    if (std::string why = WhyNoMajority(shard); !why.empty())
      return Make("Available", false, "MajorityLost", std::move(why));
    const std::string sentence = fmt::format("{} has no reachable leader", shard.name);
    if (shard.may_have_quorum) return Unknown("Available", "NoAnswer", sentence);
    return Make("Available", false, "NoQuorum",
                sentence + ", and too few of its replicas are running" + AskForAbsent(shard));
  }
  return Make("Available", true, "EveryShardLed", std::move(message));
}

Condition Reconciling(const Decisions& decided, const Report& report) {
  const bool reconciling = !decided.steps.actions.empty() || !report.waits.empty();
  return Make("Reconciling", reconciling, reconciling ? "Working" : "AtRest",
              !report.waits.empty()            ? First(report.waits)
              : !decided.steps.actions.empty() ? Key(decided.steps.actions.front())
                                               : "");
}

// Whether moves may remain although the rebalancer reports none.
bool MovesAreUnknown(const v1::RebalancerStateResponse* state, const View& view) {
  if (view.settings() == nullptr || view.settings()->rebalancer() == 0) return false;
  return state == nullptr || !state->runs_here() || state->state() == "WAITING" ||
         (state->state() == "MOVING" && !IsCurrentVerdict(*state, view));
}

Condition Resharding(const Observed& seen, const View& view, const Decisions& decided,
                     const Report& report) {
  const v1::RebalancerStateResponse* state = seen.rebalancer.get();
  bool births = decided.steps.resharding;
  for (const ShardView& shard : view.shards()) {
    births = births || (complete(view) && (shard.role == Role::kNew ||
                                           (shard.role == Role::kKeep && shard.creating())));
  }
  const bool moves = state != nullptr && state->remaining() > 0;
  if (!births && !moves) {
    const Condition* last = seen.last.Find("Resharding");
    if (last != nullptr && last->status == ConditionStatus::kTrue && MovesAreUnknown(state, view)) {
      return Make("Resharding", true, last->reason,
                  "the number of remaining moves is unknown; see Balanced");
    }
    return Make("Resharding", false, "AtRest", "");
  }
  std::string message = moves ? DescribeMoves(*state) : "shards are being added or removed";
  if (!report.waits.empty()) message += "; " + First(report.waits);
  return Make("Resharding", true, births ? "ShardsChange" : "BucketsMove", message);
}

// Why the rebalancer cannot have the last word yet. Empty if it can.
std::string PendingShardChange(const CollectionSpec& spec, const View& view) {
  for (const ShardView& shard : view.shards()) {
    if (IsJoining(spec, view, shard)) return shard.name + " is being added";
    if (shard.leader != nullptr && std::ranges::any_of(shard.leader->splits(), IsOpen))
      return shard.name + " is being split";
  }
  return "";
}

// The rebalancer's verdict may be older than the spec, or than the loss of a leader.
Condition ConfirmBalance(const CollectionSpec& spec, const View& view, const Report& report,
                         const std::string& explanation) {
  for (const ShardView& shard : view.shards()) {
    if (shard.declared != nullptr && shard.role != Role::kRetired && shard.leader == nullptr)
      return Unknown("Balanced", "NoAnswer", shard.name + " has no reachable leader");
  }
  if (spec.rebalancing.balance_by != BalanceBy::kBytes &&
      report.disbalance_percent > spec.rebalancing.disbalance_threshold_percent) {
    return Make("Balanced", false, "Moving", "the disbalance exceeds the threshold");
  }
  return Make("Balanced", true, "Balanced", explanation);
}

Condition Balanced(const CollectionSpec& spec, const Observed& seen, const View& view,
                   const Report& report) {
  bool weight = false;
  bool unlocked = false;
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kKeep && shard.role != Role::kNew) continue;
    const ShardOverride wish = spec.Override(shard.name);
    weight = weight || (wish.weight > 0 && wish.policy != ShardPolicy::kDraining);
    unlocked = unlocked || wish.policy != ShardPolicy::kLocked;
  }
  if (!unlocked)
    return Make("Balanced", false, "AllLocked",
                "every shard is Locked, so no bucket can move; unlock one");
  if (!weight) {
    return Make(
        "Balanced", false, "AllWeightsZero",
        "every weight is 0, so no shard can receive buckets; give one shard a weight above 0");
  }
  if (spec.rebalancing.mode == RebalancingMode::kDisabled) {
    return Unknown("Balanced", "Disabled",
                   "rebalancing.mode is Disabled, so balance is not checked");
  }
  if (view.settings() == nullptr || view.settings()->rebalancer() == 0) {
    return Unknown(
        "Balanced", "NoRebalancer",
        spec.rebalancing.mode == RebalancingMode::kManual
            ? fmt::format("rebalancing.shard is {}, which is not a shard of this collection",
                          spec.rebalancing.shard)
            : "no unlocked shard has a quorum that could run the rebalancer");
  }
  if (std::string change = PendingShardChange(spec, view); !change.empty())
    return Make("Balanced", false, "Moving", std::move(change));
  const v1::RebalancerStateResponse* state = seen.rebalancer.get();
  if (state == nullptr || !state->runs_here())
    return Unknown("Balanced", "NoAnswer", "the rebalancer is not responding");
  if (state->state() != "BALANCED") return Make("Balanced", false, "Moving", state->explanation());
  if (!IsCurrentVerdict(*state, view))
    return Unknown("Balanced", "NoAnswer",
                   "the rebalancer has not checked every shard under the newest settings");
  return ConfirmBalance(spec, view, report, state->explanation());
}

Condition FewBuckets(const CollectionSpec& spec, const Report& report) {
  const std::uint64_t modulus = std::max<std::uint64_t>(report.modulus, spec.bucket_count);
  const bool few = HasFewBuckets(spec, modulus);
  return Make(
      "FewBuckets", few, few ? "CoarseSpread" : "Enough",
      few ? fmt::format(
                "{} over {} is fewer than {} per shard, so the load cannot be spread evenly",
                Counted(modulus, "bucket"), Counted(spec.shard_num, "shard"), kFewBuckets)
          : "");
}

Condition TopologyConverged(const View& view) {
  std::size_t behind = 0;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    behind += shard.leader == nullptr ||
              shard.leader->topology_version() < view.topology_version() ||
              shard.leader->settings_version() < view.settings_version();
  }
  std::string who;
  const bool routers = view.RoutersKnow(view.topology_version(), &who);
  const bool converged = routers && behind == 0 && view.topology() != nullptr;
  return Make("TopologyConverged", converged, converged ? "Converged" : "Spreading",
              converged  ? fmt::format("topology {} and settings {} are applied everywhere",
                                       view.topology_version(), view.settings_version())
              : !routers ? "waiting for " + who
                         : fmt::format("{} not have topology {} and settings {} yet",
                                       Counted(behind, "shard does", "shards do"),
                                       view.topology_version(), view.settings_version()));
}

}  // namespace

Report MakeReport(const CollectionSpec& spec, const Observed& seen, const View& view,
                  const Decisions& decided, SteadyTime now) {
  Report report;
  report.topology_version = view.topology_version();
  report.settings_version = view.settings_version();
  report.modulus = view.topology() == nullptr
                       ? 0
                       : std::uint64_t{view.topology()->bucket_count()} << view.level();
  ReportProcesses(seen, &report);
  report.wanted_routers = WantedRouters(spec, seen);
  report.format = decided.format.in_force;
  report.supported_format = decided.format.supported;
  report.functions_version = decided.functions.in_force;
  report.restore = decided.restore.report;
  report.archive = decided.archive.state;
  report.flawed_since = decided.repairs.flawed_since;
  report.down_by_update = FindDownByUpdate(seen, view);
  ReportShards(spec, view, &report);
  report.moves = CountMoves(spec, seen, view);
  for (const auto& [key, wait] : decided.steps.waits) report.waits.push_back(wait);

  auto& out = report.conditions;
  if (decided.archive.condition) out.push_back(*decided.archive.condition);
  out.push_back(Available(spec, seen, view, decided.restore));
  out.push_back(Balanced(spec, seen, view, report));
  out.push_back(decided.repairs.condition);
  out.push_back(FewBuckets(spec, report));
  out.push_back(decided.format.condition);
  if (decided.functions.condition) out.push_back(*decided.functions.condition);
  out.push_back(Make(
      "Paused", spec.paused, spec.paused ? "Paused" : "Running",
      spec.paused ? "spec.paused is true: the operator reports status but makes no changes" : ""));
  out.push_back(Ready(spec, seen, decided, report));
  out.push_back(Reconciling(decided, report));
  out.push_back(Resharding(seen, view, decided, report));
  if (decided.restore.condition) out.push_back(*decided.restore.condition);
  out.push_back(Make("ScaleDownBlocked", !decided.down_blocked.empty(),
                     decided.down_blocked.empty() ? "NotBlocked" : "Blocked",
                     decided.down_blocked));
  if (seen.security != nullptr) {
    out.push_back(seen.security->condition);
    report.expiry = seen.security->expiry;
  }
  if (const auto spread = RateSpread(seen, view)) out.push_back(*spread);
  out.push_back(Stalled(seen, decided));
  out.push_back(TopologyConverged(view));
  std::sort(out.begin(), out.end(),
            [](const Condition& a, const Condition& b) { return a.type < b.type; });
  KeepSince(seen.last, now, &report);
  return report;
}

}  // namespace etalon::controller
