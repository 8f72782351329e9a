#include "operator/plan/repairs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "operator/plan/facts.h"
#include "operator/plan/flaws.h"
#include "operator/plan/leaders.h"
#include "operator/plan/lost_shards.h"
#include "operator/plan/members.h"
#include "operator/plan/names.h"
#include "operator/plan/problems.h"
#include "operator/plan/rebuilds.h"

namespace etalon::controller {
namespace {

// A verification that ended longer ago says too little about the files as they are now.
constexpr Duration kVerificationLasts = std::chrono::minutes(10);
// An intact replica's verification can fail on its log, which heals by itself. The next one waits
// for this time, and for as long as that one took.
constexpr Duration kVerifyPause = std::chrono::seconds(5);
// Space may be freed or added in this time, which saves a copy of the shard.
constexpr Duration kCrampedGrace = std::chrono::minutes(1);

struct FlawedReplica {
  const ReplicaView* replica = nullptr;
  Flaw flaw = Flaw::kNone;
  SteadyTime since;
};

Duration AgeOf(std::uint64_t millis) { return std::chrono::milliseconds(millis); }

// A new operator takes the time from a damaged replica. For other flaws it knows no earlier time,
// which costs at most another verification.
std::vector<FlawedReplica> FindFlawed(const Observed& seen, const ShardView& shard, SteadyTime now,
                                      Repairs* repairs) {
  std::vector<FlawedReplica> flawed;
  for (const ReplicaView& replica : shard.replicas) {
    const Flaw flaw = FlawOf(shard, replica);
    const auto before = seen.last.flawed_since.find(replica.name);
    const bool known = before != seen.last.flawed_since.end();
    if (flaw == Flaw::kNone) {
      // A storage that keeps exiting seems to run now and then, without ever responding.
      if (known && replica.info == nullptr) repairs->flawed_since.insert(*before);
      continue;
    }
    SteadyTime since = known ? before->second : now;
    if (replica.damaged()) {
      // The replica's clock may have jumped ahead, and so may the operator's.
      const SteadyTime reported = now - AgeOf(replica.info->integrity().damage_age_millis());
      since = !known && seen.last.shards.empty() ? reported : std::max(since, reported);
    }
    repairs->flawed_since.emplace(replica.name, since);
    flawed.push_back({&replica, flaw, since});
  }
  std::stable_sort(flawed.begin(), flawed.end(),
                   [](const auto& a, const auto& b) { return a.flaw < b.flaw; });
  return flawed;
}

// The evidence is in the source's own report, so a new leader or process must verify again.
bool IsVerified(const v1::InfoResponse& source, Duration began_within) {
  if (!source.has_integrity()) return true;  // Version 0.3.0 cannot verify its files.
  const v1::Verification& last = source.integrity().finished();
  return source.integrity().has_finished() && last.damage().empty() &&
         AgeOf(last.began_millis_ago()) <= began_within &&
         AgeOf(last.ended_millis_ago()) <= kVerificationLasts;
}

std::string AwaitVerification(const v1::InfoResponse& source, Steps* steps) {
  const v1::Integrity& integrity = source.integrity();
  const Duration ended = AgeOf(integrity.finished().ended_millis_ago());
  const Duration took = AgeOf(integrity.finished().began_millis_ago()) - ended;
  const bool pauses =
      !integrity.finished().damage().empty() && ended < std::max(kVerifyPause, took);
  if (!integrity.has_running() && !pauses) steps->Do(Verify{source.replica()});
  return fmt::format("waiting for {} to verify its files ({} of {} MiB read)", source.replica(),
                     integrity.running().bytes() >> 20, integrity.running().total_bytes() >> 20);
}

// Returns an empty string if the shard can do without the voter now.
std::string WhyVoterStays(const CollectionSpec& spec, const ShardView& shard,
                          const v1::MemberInfo& voter) {
  for (std::uint32_t i = 0; i < spec.replicas_per_shard; ++i) {
    const std::string name = ReplicaName(spec.name, shard.name, i);
    const v1::MemberInfo* member = MemberNamed(shard, name);
    if (member == nullptr || member->learner())
      return fmt::format("waiting for {} to become a voter", name);
  }
  // A voter that responds but is far behind would hold up every write.
  std::size_t others = 0;
  std::size_t storing = 0;
  for (const v1::MemberInfo& member : shard.leader->members()) {
    if (member.learner() || &member == &voter) continue;
    const ReplicaView* replica = shard.Find(member.name());
    ++others;
    storing +=
        HasWholeLog(*shard.leader, member) && replica != nullptr && SnapshotNeeds(*replica) == 0;
  }
  if (storing * 2 > others) return "";
  return fmt::format("waiting for more voters of {} to catch up, since its quorum needs {}",
                     shard.name, voter.name());
}

// The replica whose files are read through before another copy is given up. A leader of version
// 0.3.0 cannot do that, so a newer voter stands in for it if there is one.
const v1::InfoResponse& ReplicaToVerify(const ShardView& shard) {
  if (shard.leader->has_integrity()) return *shard.leader;
  for (const v1::MemberInfo& member : shard.leader->members()) {
    const ReplicaView* voter = member.learner() ? nullptr : shard.Find(member.name());
    if (voter != nullptr && voter->formed() && voter->info->member() == member.member() &&
        voter->info->has_integrity() && voter->intact() && !IsDiverged(shard, *voter) &&
        FlawOf(shard, *voter) == Flaw::kNone) {
      return *voter->info;
    }
  }
  return *shard.leader;
}

// Takes the next step for one replica of a shard with an intact leader. Returns what it is.
std::string Replace(const CollectionSpec& spec, const ShardView& shard, const FlawedReplica& flawed,
                    SteadyTime now, Steps* steps, Repairs* repairs) {
  const ReplicaView& replica = *flawed.replica;
  const Process& process = replica.seen->process;
  const v1::MemberInfo* member = MemberNamed(shard, replica.name);
  if (IsDiverged(shard, replica)) {
    return "its volume is kept, because it has diverged: salvage the writes that only it has "
           "(docs/operate/disaster-recovery.md#corruption), and then replace the volume";
  }
  // PlanMembers removes a member that no longer votes.
  if (member != nullptr && (replica.info == nullptr || replica.info->member() != member->member()))
    return fmt::format("waiting to remove it from {}", shard.name);
  if (flawed.flaw == Flaw::kCramped && now - flawed.since < kCrampedGrace)
    return "its volume will be replaced unless it gets more space within a minute";
  if (member != nullptr && !member->learner()) {
    if (std::string why = WhyVoterStays(spec, shard, *member); !why.empty()) return why;
  }
  const bool already_deleted = flawed.flaw == Flaw::kCorrupt && process.disk_doomed;
  const v1::InfoResponse& source = ReplicaToVerify(shard);
  if (!already_deleted && !IsVerified(source, now - flawed.since))
    return AwaitVerification(source, steps);
  if (member != nullptr) {
    repairs->removals.try_emplace(shard.uid,
                                  ChangeMember{shard.uid, v1::ChangeMembersRequest::REMOVE,
                                               MemberId(member->member()), replica.name});
    return fmt::format("waiting to remove it from {}", shard.name);
  }
  if (ReplicaOrdinal(spec.name, shard.name, replica.name).value_or(~0U) >=
      spec.replicas_per_shard) {
    repairs->released.insert(replica.name);
    return "waiting to stop it";
  }
  if (!process.stopping)
    steps->Do(ReplaceDisk{replica.name, process.instance, flawed.flaw == Flaw::kCramped});
  return "its volume is being replaced";
}

// A volume that a user has deleted is lost, but not damaged.
bool CountsAsDamaged(const FlawedReplica& flawed) {
  return IsDamage(flawed.flaw) &&
         !(flawed.flaw == Flaw::kCorrupt && flawed.replica->seen->process.disk_doomed);
}

// These two add what the Damaged condition says about the shard to `findings`.
void ReplaceFlawed(const CollectionSpec& spec, const ShardView& shard,
                   const std::vector<FlawedReplica>& all, SteadyTime now, Repairs* repairs,
                   std::vector<Problem>* findings) {
  bool verifies = false;
  for (const FlawedReplica& flawed : all) {
    Steps steps;
    const std::string what = DescribeFlaw(*flawed.replica, flawed.flaw) + ": " +
                             Replace(spec, shard, flawed, now, &steps, repairs);
    std::erase_if(steps.actions, [&](const Action& action) {
      return std::holds_alternative<Verify>(action) && std::exchange(verifies, true);
    });
    repairs->steps.Append(std::move(steps));
    repairs->steps.WaitFor("damage of " + flawed.replica->name, what, "",
                           "next: copy the shard to an empty volume");
    if (CountsAsDamaged(flawed)) findings->push_back({Problem::kPending, "Replacing", what});
  }
}

void FindSource(const Observed& seen, const View& view, const ShardView& shard,
                const std::vector<FlawedReplica>& all, SteadyTime now, Repairs* repairs,
                std::vector<Problem>* findings) {
  std::vector<std::string> damaged;
  for (const FlawedReplica& flawed : all) {
    if (CountsAsDamaged(flawed)) damaged.push_back(DescribeFlaw(*flawed.replica, flawed.flaw));
  }
  if (damaged.empty()) return;
  const std::string what = fmt::format("{}", fmt::join(damaged, ", "));
  SourcePlan plan;
  if (std::ranges::any_of(shard.replicas, &ReplicaView::damaged)) {
    plan = PlanSource(seen, view, shard, now);
  } else {
    plan.remedy = WhyNoMajority(shard);
    plan.stalled = true;
  }
  if (plan.remedy.empty()) {
    findings->push_back({Problem::kPending, "NoSource",
                         fmt::format("{}: all volumes are kept until {} has an intact leader{}",
                                     what, shard.name, AskForAbsent(shard))});
    return;
  }
  const std::string message = what + ": " + plan.remedy;
  repairs->steps.Append(std::move(plan.steps));
  if (plan.stalled) {
    repairs->problems.push_back({Problem::kStalled, "Unrepairable", message});
    findings->push_back(repairs->problems.back());
  } else {
    repairs->steps.WaitFor("damage in " + shard.name, message, "",
                           "next: replace the damaged volumes from an intact leader");
    findings->push_back({Problem::kPending, "NoSource", message});
  }
}

// If all volumes are being deleted, the leader stays until a replaced one can take over.
void RelieveDoomedLeader(const View& view, const ShardView& shard, Repairs* repairs) {
  const auto stays = [&](const std::string& name) {
    const ReplicaView* replica = shard.Find(name);
    return replica != nullptr && replica->formed() && !replica->seen->process.disk_doomed;
  };
  if (!HasIntactLeader(shard) || stays(shard.leader->replica())) return;
  const v1::MemberInfo* next =
      Successor(view, *shard.leader, [&](const v1::MemberInfo& m) { return stays(m.name()); });
  if (next != nullptr) repairs->steps.Do(TransferLeader{shard.uid, next->name()});
}

// Returns a sentence about the last suspect replica, or an empty string.
std::string AwaitVerdicts(const ShardView& shard, Repairs* repairs) {
  std::string what;
  for (const ReplicaView& replica : shard.replicas) {
    if (replica.info == nullptr || replica.intact() || replica.damaged()) continue;
    what = fmt::format("{} is verifying its files after a failed read ({})", replica.name,
                       Quoted(replica.info->integrity().cause()));
    repairs->steps.WaitFor("doubt about " + replica.name, what, "",
                           "next: replace its volume if the damage lasts");
    repairs->troubled.insert(shard.uid);
  }
  return what;
}

// A shard that is to keep one replica gives up every other copy, so that one is read through first.
void VerifyLastReplica(const CollectionSpec& spec, const ShardView& shard, Repairs* repairs) {
  if (spec.replicas_per_shard != 1 || shard.leader == nullptr || shard.leader->members_size() == 1)
    return;
  const ReplicaView* last = shard.Find(ReplicaName(spec.name, shard.name, 0));
  if (last == nullptr || (last->formed() && IsVerified(*last->info, Duration::max()))) return;
  repairs->troubled.insert(shard.uid);
  if (!last->formed()) return;
  repairs->steps.WaitFor("last replica of " + shard.name,
                         AwaitVerification(*last->info, &repairs->steps), "",
                         "next: remove the other replicas");
}

Condition DamagedCondition(std::vector<Problem> findings, const std::string& suspect) {
  if (findings.empty() && !suspect.empty())
    return {"Damaged", ConditionStatus::kUnknown, "Verifying", suspect, {}};
  if (findings.empty()) return {"Damaged", ConditionStatus::kFalse, "NoneReported", "", {}};
  std::stable_partition(findings.begin(), findings.end(),
                        [](const Problem& p) { return p.severity == Problem::kStalled; });
  return {"Damaged",
          ConditionStatus::kTrue,
          findings.front().reason,
          Summary(findings, [](const Problem&) { return true; }),
          {}};
}

}  // namespace

Repairs PlanRepairs(const CollectionSpec& spec, const Observed& seen, const View& view,
                    SteadyTime now) {
  Repairs repairs;
  std::vector<Problem> findings;
  std::string suspect;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    if (std::string what = AwaitVerdicts(shard, &repairs); !what.empty()) suspect = std::move(what);
    const std::size_t before = repairs.flawed_since.size();
    const std::vector<FlawedReplica> flawed = FindFlawed(seen, shard, now, &repairs);
    if (repairs.flawed_since.size() > before) repairs.troubled.insert(shard.uid);
    if (!repairs.troubled.contains(shard.uid)) VerifyLastReplica(spec, shard, &repairs);
    RelieveDoomedLeader(view, shard, &repairs);
    if (flawed.empty()) continue;
    if (HasIntactLeader(shard)) {
      ReplaceFlawed(spec, shard, flawed, now, &repairs, &findings);
    } else {
      FindSource(seen, view, shard, flawed, now, &repairs, &findings);
    }
  }
  repairs.condition = DamagedCondition(std::move(findings), suspect);
  if (!seen.storages.known()) {
    repairs.flawed_since = seen.last.flawed_since;
    repairs.condition = {"Damaged", ConditionStatus::kUnknown, "NoAnswer", seen.storages.why(), {}};
  }
  return repairs;
}

}  // namespace etalon::controller
