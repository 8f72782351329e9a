// What is told: conditions, waits, and a line for each shard.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstring>

#include "operator/plan/names.h"
#include "operator/plan/planner.h"
#include "operator/plan/problems.h"
#include "operator/plan/scale.h"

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
  std::string text = fmt::format("{} of {} planned moves are done, {} remain", state.moved(),
                                 state.planned(), state.remaining());
  if (state.moved() == 0 || state.eta_millis() == 0) return text;
  return fmt::format("{} ({} MiB, about {} s; {} MiB copied)", text,
                     (state.bytes() / state.moved() * state.remaining()) >> 20,
                     state.eta_millis() / 1000, state.bytes() >> 20);
}

bool Stalls(const Problem& problem) { return problem.severity != Problem::kPending; }
bool Degrades(const Problem& problem) { return problem.severity != Problem::kNoEffect; }

}  // namespace

void Planner::MakeReport() {
  Report& report = report_;
  report.topology_version = view_.topology_version();
  report.settings_version = view_.settings_version();
  report.modulus = view_.topology() == nullptr
                       ? 0
                       : std::uint64_t{view_.topology()->bucket_count()} << view_.level();
  if (seen_.storages.known()) {
    for (const auto& [name, storage] : seen_.storages.value()) {
      if (storage.info.known()) KeepOldest(storage.info.value().version(), &report.version);
    }
  }
  if (seen_.routers.known()) {
    for (const auto& [name, router] : seen_.routers.value()) {
      const v1::RouterInfoResponse* info = router.info.get();
      if (info == nullptr) continue;
      KeepOldest(info->version(), &report.version);
      if (!info->ready()) continue;
      const bool first = report.ready_routers++ == 0;
      report.routers_topology = first ? info->topology_version()
                                      : std::min(report.routers_topology, info->topology_version());
    }
  }
  if (report.version.empty()) report.version = seen_.last.version;
  report.wanted_routers = WantedRouters();
  report.format = format_.in_force;
  report.supported_format = format_.supported;
  report.functions_version = functions_.in_force;
  report.restore = restore_.report;
  ReportShards(&report);
  if (const auto* state = seen_.rebalancer.get(); state != nullptr && state->runs_here()) {
    MovesReport& moves = report.moves.emplace();
    moves.planned = state->planned();
    moves.moved = state->moved();
    for (const auto& [reason, count] : state->failed()) moves.failed += count;
    moves.remaining = state->remaining();
    moves.bytes = state->bytes();
  }
  std::sort(waits_.begin(), waits_.end(),
            [](const Wait& a, const Wait& b) { return a.key < b.key; });
  report.waits = waits_;

  auto& out = report.conditions;
  out.push_back(Available());
  out.push_back(Balanced());
  out.push_back(FewBuckets());
  out.push_back(format_.condition);
  if (functions_.condition) out.push_back(*functions_.condition);
  out.push_back(Make(
      "Paused", spec_.paused, spec_.paused ? "Paused" : "Running",
      spec_.paused ? "spec.paused is true: the operator reports status but makes no changes" : ""));
  out.push_back(Ready());
  const bool reconciling = !actions_.empty() || !waits_.empty();
  out.push_back(Make("Reconciling", reconciling, reconciling ? "Working" : "AtRest",
                     !waits_.empty()     ? First(waits_)
                     : !actions_.empty() ? Key(actions_.front())
                                         : ""));
  out.push_back(Resharding());
  if (restore_.condition) out.push_back(*restore_.condition);
  out.push_back(Make("ScaleDownBlocked", !down_blocked_.empty(),
                     down_blocked_.empty() ? "NotBlocked" : "Blocked", down_blocked_));
  if (seen_.security != nullptr) {
    out.push_back(seen_.security->condition);
    report.expiry = seen_.security->expiry;
  }
  out.push_back(Stalled());
  std::size_t behind = 0;
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr) continue;
    behind += shard.leader == nullptr ||
              shard.leader->topology_version() < view_.topology_version() ||
              shard.leader->settings_version() < view_.settings_version();
  }
  std::string who;
  const bool routers = view_.RoutersKnow(view_.topology_version(), &who);
  const bool converged = routers && behind == 0 && view_.topology() != nullptr;
  out.push_back(
      Make("TopologyConverged", converged, converged ? "Converged" : "Spreading",
           converged  ? fmt::format("topology {} and settings {} are applied everywhere",
                                    view_.topology_version(), view_.settings_version())
           : !routers ? "waiting for " + who
                      : fmt::format("{} shards do not have topology {} and settings {} yet", behind,
                                    view_.topology_version(), view_.settings_version())));
  std::sort(out.begin(), out.end(),
            [](const Condition& a, const Condition& b) { return a.type < b.type; });
  KeepSince(seen_.last, now_, &report);
}

void Planner::ReportShards(Report* report) const {
  for (const ShardView& shard : view_.shards()) {
    ShardReport out;
    out.name = shard.name;
    out.uid = shard.uid;
    switch (shard.role) {
      case Role::kNew:
        out.state = "Creating";
        break;
      case Role::kKeep: {
        const ShardPolicy policy = spec_.Override(shard.name).policy;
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
      out.ready_replicas += replica.formed();
    }
    if (shard.leader != nullptr) {
      out.leader = shard.leader->replica();
      out.term = shard.leader->term();
      out.buckets = view_.AtHighestLevel(*shard.leader, OwnedBy(*shard.leader));
      const auto parts = static_cast<double>(view_.AtHighestLevel(*shard.leader, 1));
      if (shard.leader->has_etalon()) out.etalon = shard.leader->etalon() * parts;
      if (shard.leader->has_disbalance()) out.disbalance_percent = shard.leader->disbalance() * 100;
      out.bytes = shard.leader->store_bytes();
      out.sending = shard.leader->buckets().sending();
      out.receiving = shard.leader->buckets().receiving();
      out.garbage = shard.leader->buckets().garbage();
    }
    report->shards.push_back(std::move(out));
  }
}

Condition Planner::Ready() const {
  if (!refused_.empty()) return Make("Ready", false, "Refused", refused_.front());
  if (format_.stalled)
    return Make("Ready", false, format_.condition.reason, format_.condition.message);
  if (spec_.paused) return Make("Ready", false, "Paused", "spec.paused is true");
  if (!down_blocked_.empty()) return Make("Ready", false, "ScaleDownBlocked", down_blocked_);
  if (const auto first = std::find_if(problems_.begin(), problems_.end(), Degrades);
      first != problems_.end()) {
    return Make("Ready", false, Stalls(*first) ? first->reason : "Waiting",
                Summary(problems_, Degrades) + (waits_.empty() ? "" : "; " + First(waits_)));
  }
  if (!waits_.empty()) return Make("Ready", false, "Waiting", First(waits_));
  if (!actions_.empty()) return Make("Ready", false, "Working", Key(actions_.front()));
  for (const ShardReport& shard : report_.shards) {
    if (shard.ready_replicas < shard.replicas) {
      return Make("Ready", false, "ReplicasMissing",
                  fmt::format("{} of {} replicas of {} are ready", shard.ready_replicas,
                              shard.replicas, shard.name));
    }
  }
  if (report_.ready_routers < WantedRouters()) {
    return Make("Ready", false, "RoutersMissing",
                fmt::format("{} of {} routers are ready", report_.ready_routers, WantedRouters()));
  }
  if (const auto* state = seen_.rebalancer.get(); state != nullptr && state->remaining() > 0) {
    return Make("Ready", false, "BucketsMove",
                fmt::format("{} buckets remain to be moved", state->remaining()));
  }
  return Make(
      "Ready", true, "AsSpecified",
      fmt::format("{} shards and {} routers are ready{}", report_.shards.size(), WantedRouters(),
                  functions_.blocked ? "; stored functions are not: see FunctionsReady" : ""));
}

// Every cause is named, so that a lasting one does not hide the next. The first gives the reason.
Condition Planner::Stalled() const {
  std::string reason;
  std::string message;
  const auto add = [&](const std::string& its_reason, const std::string& text) {
    if (reason.empty()) reason = its_reason;
    message += (message.empty() ? "" : "; ") + text;
  };
  for (const std::string& sentence : refused_) add("Refused", sentence);
  if (refused_.empty() && format_.stalled) add(format_.condition.reason, format_.condition.message);
  std::vector<Problem> problems;
  for (const auto& [key, failure] : seen_.failures) {
    if (failure.conflict || failure.times < kStalledAfter) continue;
    problems.push_back(
        {Problem::kStalled, "Failing",
         fmt::format("{} failed {} times: {}", key, failure.times, failure.sentence)});
  }
  // Conflicts come first, since they make other actions fail.
  const auto rest = std::find_if(problems_.begin(), problems_.end(),
                                 [](const Problem& p) { return p.reason != "Conflict"; });
  problems.insert(problems.begin(), problems_.begin(), rest);
  problems.insert(problems.end(), rest, problems_.end());
  if (const auto first = std::find_if(problems.begin(), problems.end(), Stalls);
      first != problems.end()) {
    add(first->reason, Summary(problems, Stalls));
  }
  return Make("Stalled", !reason.empty(), reason.empty() ? "Progressing" : reason, message);
}

Condition Planner::Available() const {
  if (restore_.unfinished)
    return Make("Available", false, "Incomplete", "the restore is not finished; see Restored");
  if (!complete())
    return Make("Available", false, "Incomplete", "not all shards are bootstrapped yet");
  std::string message = "every shard has a leader that accepts writes";
  for (const ShardView& shard : view_.shards()) {
    // A new shard that nobody ever saw led holds nothing yet.
    const bool empty = shard.creating() && !seen_.led.contains(shard.uid);
    if (shard.declared == nullptr || (shard.leader == nullptr && empty) ||
        shard.role == Role::kRetired)
      continue;
    if (shard.leader != nullptr) {
      const auto& alerts = shard.leader->alerts();
      for (const v1::Alert& alert : alerts) {
        if (alert.code() != "WRITES_REJECTED") continue;
        message = fmt::format("every shard has a leader, but {} is rejecting some writes: {}",
                              shard.name, alert.text());
      }
      const auto full = std::find_if(alerts.begin(), alerts.end(),
                                     [](const v1::Alert& a) { return a.code() == "DISK_FULL"; });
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
                sentence + ", and too few of its replicas are running");
  }
  return Make("Available", true, "EveryShardLed", std::move(message));
}

Condition Planner::Resharding() const {
  const v1::RebalancerStateResponse* state = seen_.rebalancer.get();
  bool births = resharding_;
  for (const ShardView& shard : view_.shards()) {
    births = births || (complete() && (shard.role == Role::kNew ||
                                       (shard.role == Role::kKeep && shard.creating())));
  }
  const bool moves = state != nullptr && state->remaining() > 0;
  if (!births && !moves) return Make("Resharding", false, "AtRest", "");
  std::string message = moves ? DescribeMoves(*state) : "shards are being added or removed";
  if (!waits_.empty()) message += "; " + First(waits_);
  return Make("Resharding", true, births ? "ShardsChange" : "BucketsMove", message);
}

Condition Planner::Balanced() const {
  bool weight = false;
  bool unlocked = false;
  for (const ShardView& shard : view_.shards()) {
    if (shard.role != Role::kKeep && shard.role != Role::kNew) continue;
    const ShardOverride wish = spec_.Override(shard.name);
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
  if (spec_.rebalancing.mode == RebalancingMode::kDisabled) {
    return Unknown("Balanced", "Disabled",
                   "rebalancing.mode is Disabled, so balance is not checked");
  }
  if (view_.settings() == nullptr || view_.settings()->rebalancer() == 0) {
    return Unknown(
        "Balanced", "NoRebalancer",
        spec_.rebalancing.mode == RebalancingMode::kManual
            ? fmt::format("rebalancing.shard is {}, which is not a shard of this collection",
                          spec_.rebalancing.shard)
            : "no unlocked shard has a quorum that could run the rebalancer");
  }
  const v1::RebalancerStateResponse* state = seen_.rebalancer.get();
  if (state == nullptr || !state->runs_here())
    return Unknown("Balanced", "NoAnswer", "the rebalancer is not responding");
  return Make("Balanced", state->state() == "BALANCED",
              state->state() == "BALANCED" ? "Balanced" : "Moving", state->explanation());
}

Condition Planner::FewBuckets() const {
  const std::uint64_t modulus = std::max<std::uint64_t>(report_.modulus, spec_.bucket_count);
  const bool few = HasFewBuckets(spec_, modulus);
  return Make("FewBuckets", few, few ? "CoarseSpread" : "Enough",
              few ? fmt::format("{} buckets over {} shards is fewer than {} per shard, so the load "
                                "cannot be spread evenly",
                                modulus, spec_.shard_num, kFewBuckets)
                  : "");
}

}  // namespace etalon::controller
