#include "operator/plan/readiness.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "operator/plan/facts.h"
#include "operator/plan/flaws.h"
#include "operator/plan/members.h"
#include "proto/alerts.h"

namespace etalon::controller {
namespace {

// A follower that has been out of contact for this long is not merely slow.
constexpr std::uint64_t kCutOffMillis = 5000;

struct AlertReason {
  AlertCode code;
  Problem::Severity severity;
  const char* reason;
};
constexpr std::array<AlertReason, 4> kAlertReasons = {{
    {AlertCode::kHeldTransfer, Problem::kStalled, "TransferHeld"},
    {AlertCode::kLostBuckets, Problem::kStalled, "BucketsLost"},
    {AlertCode::kStaleTerm, Problem::kStalled, "StaleTerm"},
    {AlertCode::kComparisonPending, Problem::kPending, "ComparisonPending"},
}};

void AddLeaderProblems(const ShardView& shard, std::vector<Problem>* problems) {
  if (const std::uint64_t count = shard.leader->buckets().quarantined(); count > 0) {
    problems->push_back(
        {Problem::kStalled, "BucketsQuarantined",
         fmt::format("{} has {} quarantined buckets: run `etalonctl repair`", shard.name, count)});
  }
  for (const v1::Alert& alert : shard.leader->alerts()) {
    for (const AlertReason& known : kAlertReasons) {
      if (alert.code() != AlertName(known.code)) continue;
      problems->push_back(
          {known.severity, known.reason,
           fmt::format("{} reports {}: see `etalonctl status`", shard.name, alert.code())});
    }
  }
}

void AddDivergedReplicas(const ShardView& shard, std::vector<Problem>* problems) {
  for (const ReplicaView& replica : shard.replicas) {
    if (IsDiverged(shard, replica)) {
      problems->push_back(
          {Problem::kStalled, "Diverged",
           fmt::format(
               "{0} may have writes that the rest of {1} lacks: run `etalonctl recover {0}` "
               "to keep them in place of the others' later writes, or replace its volume",
               replica.name, shard.name)});
    }
  }
}

bool CountsAreUnchanged(const Report& last, const View& view) {
  return !last.shards.empty() && std::ranges::all_of(last.shards, [&](const ShardReport& before) {
    const ShardView* shard = view.Find(before.uid);
    return shard == nullptr || shard->leader == nullptr ||
           before.buckets == view.AtHighestLevel(*shard->leader, OwnedBy(*shard->leader));
  });
}

std::optional<Problem> CountOwners(const Observed& seen, const View& view) {
  std::uint64_t owned = 0;
  std::uint64_t unresolved = 0;
  bool moving = false;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || !shard.formed) continue;
    if (shard.leader == nullptr) return std::nullopt;
    const v1::BucketCounts& counts = shard.leader->buckets();
    owned += view.AtHighestLevel(*shard.leader, OwnedBy(*shard.leader));
    unresolved += view.AtHighestLevel(*shard.leader, counts.sent() + counts.receiving());
    moving = moving || !shard.leader->transfers().empty();
  }
  const std::uint64_t all = std::uint64_t{view.topology()->bucket_count()} << view.level();
  if (owned > all && !moving) {
    return Problem{Problem::kPending, "BucketsDoubled",
                   fmt::format("the shards report {} buckets, but only {} exist", owned, all)};
  }
  if (owned + unresolved >= all) return std::nullopt;
  // The shards do not respond at the same instant, so one count can miss a moving bucket.
  if (moving || !CountsAreUnchanged(seen.last, view)) {
    return Problem{Problem::kPending, "BucketsLost", "no shard has reported some of the buckets"};
  }
  return Problem{
      Problem::kStalled, "BucketsLost",
      fmt::format("{} of {} buckets have no owner and are unavailable: run `etalonctl repair` "
                  "or `etalonctl refill`",
                  all - owned, all)};
}

bool RebalancerHasFinished(const v1::RebalancerStateResponse* state, const View& view) {
  if (state == nullptr || !state->runs_here() || !IsCurrentVerdict(*state, view)) return false;
  if (state->state() != "MOVING")
    return state->state() != "WAITING" && state->state() != "INCOMPLETE";
  // Either rejected orders are about to be repeated, or only the old copies remain to be deleted.
  return std::all_of(
      state->shards().begin(), state->shards().end(), [](const v1::ShardBalance& shard) {
        return shard.locked() || static_cast<double>(shard.buckets()) == shard.etalon();
      });
}

// Followers need each other's connections for a failover. A missing replica is reported as such.
void AwaitMemberConnections(const ShardView& shard, Steps* steps) {
  const ReplicaView* unconnected = nullptr;
  for (const v1::MemberInfo& member : shard.leader->members()) {
    const ReplicaView* replica = shard.Find(member.name());
    if (replica == nullptr || !replica->formed() || HasDiverged(replica->info)) return;
    const auto gauge = replica->info->gauges().find("unconnected_members");
    if (gauge != replica->info->gauges().end() && gauge->second > 0) unconnected = replica;
  }
  if (unconnected == nullptr) return;
  steps->WaitFor("connect " + shard.name,
                 fmt::format("{} is not connected to all replicas of {}, which a failover needs",
                             unconnected->name, shard.name),
                 "", kConnectionAdvice);
}

void AwaitConnections(const View& view, const ShardView& shard, Steps* steps) {
  const std::string& leader = shard.leader->replica();
  if (view.NoRouterReaches(leader)) {
    steps->WaitFor("reach " + shard.name,
                   fmt::format("no router reaches {}, the leader of {}", leader, shard.name), "",
                   kConnectionAdvice);
  }
  for (const v1::MemberProgress& member : shard.leader->progress()) {
    if (member.name() == leader || member.recent() || member.lag_millis() < kCutOffMillis) continue;
    // One that the operator does not reach either is reported as missing.
    const ReplicaView* replica = shard.Find(member.name());
    if (replica == nullptr || !replica->formed() || HasDiverged(replica->info)) continue;
    steps->WaitFor("reach " + member.name(),
                   fmt::format("{} does not respond to its leader", member.name()), "",
                   kConnectionAdvice);
  }
  AwaitMemberConnections(shard, steps);
}

}  // namespace

std::vector<Problem> FindBucketProblems(const Observed& seen, const View& view) {
  std::vector<Problem> problems;
  if (!complete(view) || view.unrecorded() != nullptr) return problems;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared != nullptr) AddDivergedReplicas(shard, &problems);
    if (shard.declared != nullptr && shard.leader != nullptr) AddLeaderProblems(shard, &problems);
  }
  if (auto miscount = CountOwners(seen, view)) problems.push_back(*std::move(miscount));
  return problems;
}

std::vector<Problem> FindFullDisks(const View& view) {
  std::vector<Problem> problems;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.role == Role::kRetired) continue;
    // No user is needed if the only blocked replica is about to get an empty volume.
    std::size_t blocked = 0;
    bool replaced = false;
    for (const ReplicaView& replica : shard.replicas) {
      blocked += SnapshotNeeds(replica) > 0;
      replaced = replaced || FlawOf(shard, replica) == Flaw::kCramped;
    }
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.info == nullptr) continue;
      for (const v1::Alert& alert : replica.info->alerts()) {
        // The text names the replica that is blocked, which may be another one.
        if (alert.code() == AlertName(AlertCode::kSnapshotBlocked)) {
          if (!replaced || blocked > 1)
            problems.push_back({Problem::kStalled, "DiskFull", alert.text()});
        } else if (alert.code() == AlertName(AlertCode::kDiskFull) &&
                   replica.info == shard.leader) {
          problems.push_back({Problem::kStalled, "DiskFull",
                              fmt::format("{}, the leader of {}, rejects writes for lack of disk "
                                          "space: grow the shard's volumes, or delete records",
                                          replica.name, shard.name)});
        }
      }
    }
  }
  return problems;
}

bool IsCurrentVerdict(const v1::RebalancerStateResponse& state, const View& view) {
  return !state.has_settings_version() || state.settings_version() == view.settings_version();
}

Steps AwaitService(const Observed& seen, const View& view) {
  Steps steps;
  if (!complete(view) || view.settings() == nullptr) return steps;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared != nullptr && shard.leader != nullptr) AwaitConnections(view, shard, &steps);
  }
  const v1::RebalancerStateResponse* state = seen.rebalancer.get();
  // Remaining moves have a reason of their own.
  if (view.settings()->rebalancer() == 0 || (state != nullptr && state->remaining() > 0))
    return steps;
  if (!RebalancerHasFinished(state, view)) {
    steps.WaitFor("rebalancer",
                  fmt::format("waiting for the rebalancer to confirm the balance under settings {}",
                              view.settings_version()),
                  "", "see the Balanced condition");
  }
  return steps;
}

}  // namespace etalon::controller
