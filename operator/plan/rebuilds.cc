#include "operator/plan/rebuilds.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <vector>

#include "operator/plan/facts.h"
#include "operator/plan/flaws.h"
#include "operator/plan/leaders.h"
#include "proto/wire.h"

namespace etalon::controller {
namespace {

// An intact voter that has not been elected within this time cannot lead without help.
constexpr Duration kElectionGrace = std::chrono::seconds(30);
// Rebuilds that still fail after this time probably lack a member that will not help by itself.
constexpr Duration kRebuildPatience = std::chrono::minutes(5);

Status RebuildFailure(const ReplicaView& replica) {
  const v1::RebuildState& rebuild = replica.info->rebuild();
  return rebuild.phase() == v1::RebuildState::FAILED ? FromProto(rebuild.failure()) : OkStatus();
}

// The pause after a rebuild is as long as the damage had lasted by then, so it doubles with each
// attempt and needs no memory. A range that nobody can read rarely becomes readable again.
bool MayRebuildAgain(const ReplicaView& replica) {
  using std::chrono::hours;
  using std::chrono::milliseconds;
  const milliseconds ago(replica.info->rebuild().ended_millis_ago());
  const Duration lasted = milliseconds(replica.info->integrity().damage_age_millis()) - ago;
  if (RebuildFailure(replica).code() == Code::kDataLoss)
    return ago >= std::clamp<Duration>(lasted, std::chrono::minutes(10), hours(24));
  return ago >= std::clamp<Duration>(lasted, std::chrono::seconds(5), std::chrono::minutes(10));
}

// Without a leader, a replica's own view of the members decides.
bool IsVoterWithState(const ShardView& shard, const ReplicaView& replica) {
  if (!replica.formed() || IsDiverged(shard, replica)) return false;
  const v1::InfoResponse& source = shard.leader != nullptr ? *shard.leader : *replica.info;
  return std::ranges::any_of(source.members(), [&](const v1::MemberInfo& member) {
    return member.member() == replica.info->member() && !member.learner();
  });
}

// How long an intact voter has had to take over: since the shard lost its leader or the leader was
// damaged, or since its own rebuild if that is later.
Duration TimeToTakeOver(const Observed& seen, const ShardView& shard, const ReplicaView& voter,
                        SteadyTime now) {
  using std::chrono::milliseconds;
  Duration time = Duration::max();
  if (shard.leader != nullptr) {
    const v1::Integrity& leader = shard.leader->integrity();
    if (leader.state() == v1::Integrity::DAMAGED) time = milliseconds(leader.damage_age_millis());
  } else if (const auto led = seen.led.find(shard.uid); led != seen.led.end()) {
    time = now - led->second;
  }
  const v1::RebuildState& rebuild = voter.info->rebuild();
  if (rebuild.phase() != v1::RebuildState::DONE) return time;
  return std::min<Duration>(time, milliseconds(rebuild.ended_millis_ago()));
}

// Returns an empty string unless a source is about to appear without another rebuild.
std::string AwaitSource(const Observed& seen, const ShardView& shard, SteadyTime now) {
  for (const ReplicaView& replica : shard.replicas) {
    // While a replica switches to its rebuilt store, it reports no identity and so has no `info`.
    const v1::InfoResponse* info = replica.seen == nullptr ? nullptr : replica.seen->info.get();
    if (info == nullptr || !IsRebuilding(*info)) continue;
    return fmt::format("{} is rebuilding its store from all replicas ({} MiB copied)", replica.name,
                       info->rebuild().bytes() >> 20);
  }
  for (const ReplicaView& replica : shard.replicas) {
    if (!IsVoterWithState(shard, replica) || replica.damaged()) continue;
    if (!replica.intact()) return fmt::format("waiting for {} to verify its files", replica.name);
    if (TimeToTakeOver(seen, shard, replica, now) < kElectionGrace)
      return fmt::format("waiting for {} to be elected", replica.name);
  }
  return "";
}

// Every candidate has tried, and is pausing before its next attempt.
void ReportFailedRebuilds(const ShardView& shard, const std::vector<const ReplicaView*>& candidates,
                          SourcePlan* plan) {
  const ReplicaView* full = nullptr;
  for (const ReplicaView* replica : candidates) {
    const Status failure = RebuildFailure(*replica);
    if (failure.reason() == Reason::kDiskFull) {
      full = replica;
    } else if (failure.code() != Code::kDataLoss) {
      plan->remedy = fmt::format("waiting to rebuild {} again{}", replica->name,
                                 failure.ok() ? "" : " after: " + Quoted(failure.message()));
      const std::chrono::milliseconds age(replica->info->integrity().damage_age_millis());
      plan->stalled = !failure.ok() && age >= kRebuildPatience;
      if (plan->stalled)
        plan->remedy += "; bring back any absent replica, or " + SalvageAdvice(shard);
      return;
    }
  }
  plan->stalled = true;
  if (full != nullptr) {
    plan->remedy = fmt::format("{} has no space for a rebuilt store: grow its volume", full->name);
  } else if (!candidates.empty()) {
    plan->remedy = fmt::format(
        "no replica of {} can read some of its records ({}), so all volumes are kept: {}",
        shard.name, Quoted(RebuildFailure(*candidates.front()).message()), SalvageAdvice(shard));
  }
}

void RebuildOne(const Observed& seen, const ShardView& shard, SourcePlan* plan) {
  std::vector<const ReplicaView*> candidates;
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.damaged() && IsVoterWithState(shard, replica)) candidates.push_back(&replica);
  }
  // Each replica gets its first attempt before any gets a second. A rebuild pauses applying, which
  // on the leader stops the shard. So the leader comes last, and repeats no hopeless attempt that
  // a follower can make.
  const auto rank = [&](const ReplicaView* r) {
    return std::tuple(!r->info->has_rebuild(), r->info != shard.leader, r->info->applied_index());
  };
  std::stable_sort(candidates.begin(), candidates.end(),
                   [&](const auto* a, const auto* b) { return rank(a) > rank(b); });
  std::vector<const ReplicaView*> due = candidates;
  std::erase_if(due, [&](const ReplicaView* r) {
    const bool spared = r->info == shard.leader && candidates.size() > 1 &&
                        RebuildFailure(*r).code() == Code::kDataLoss;
    return r->info->has_rebuild() && (spared || !MayRebuildAgain(*r));
  });
  if (due.empty()) return ReportFailedRebuilds(shard, candidates, plan);
  // A replica that rejects the request must not keep the others from trying.
  const auto failed = seen.failures.find(Key(Rebuild{.shard = shard.uid}));
  const std::size_t attempts = failed == seen.failures.end() ? 0 : failed->second.times;
  const ReplicaView& chosen = *due[attempts % due.size()];
  plan->steps.Do(Rebuild{shard.uid, chosen.name, MemberId(chosen.info->member())});
  plan->remedy = fmt::format("{} is to rebuild its store from all replicas", chosen.name);
}

}  // namespace

SourcePlan PlanSource(const Observed& seen, const View& view, const ShardView& shard,
                      SteadyTime now) {
  SourcePlan plan;
  if (shard.replicas.size() == 1) {
    plan.stalled = true;
    plan.remedy = fmt::format("{} has no other replica: {}", shard.name, SalvageAdvice(shard));
    return plan;
  }
  // A storage normally transfers leadership by itself.
  const bool damaged_leader =
      shard.leader != nullptr && shard.leader->integrity().state() == v1::Integrity::DAMAGED;
  const auto responds = [&](const v1::MemberInfo& member) {
    const ReplicaView* replica = shard.Find(member.name());
    return replica != nullptr && replica->formed();
  };
  if (const v1::MemberInfo* next =
          damaged_leader ? Successor(view, *shard.leader, responds) : nullptr) {
    plan.steps.Do(TransferLeader{shard.uid, next->name()});
    plan.remedy = fmt::format("{} is to take over as the leader", next->name());
    return plan;
  }
  plan.remedy = AwaitSource(seen, shard, now);
  if (plan.remedy.empty()) RebuildOne(seen, shard, &plan);
  if (plan.remedy.empty()) {
    // A replica that is restarting may be intact, so the user is not called yet.
    plan.stalled = std::ranges::all_of(shard.replicas, [](const ReplicaView& r) {
      return r.corrupt() || (r.info != nullptr && !(r.formed() && r.intact()));
    });
    plan.remedy = fmt::format(
        "no intact voter leads {} and none can be rebuilt, so all volumes are kept: start the "
        "other replicas, restore a volume, or {}",
        shard.name, SalvageAdvice(shard));
  }
  return plan;
}

}  // namespace etalon::controller
