#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <utility>

#include "common/recovery_terms.h"
#include "ctl/recovery/commands.h"
#include "repair/survey.h"

namespace etalon::ctl {
namespace {

// Committed entries count first, because a longer log may end with entries of a deposed leader.
std::pair<std::uint64_t, std::uint64_t> LogProgress(const v1::InfoResponse& info) {
  return {std::max(info.commit_index(), info.applied_index()), info.last_index()};
}

bool MissedRecoveryOf(const Replica& older, const Replica& newer) {
  return older.info && newer.info && newer.info->formed() &&
         RecoveryLiesBetween(Term(older.info->term()), Term(newer.info->term()));
}

// Log positions cannot be compared across a forced recovery.
Status CheckLatestRecovery(const Target& target, const Replica& chosen) {
  for (const Replica& other : target.replicas()) {
    if (other.shard != chosen.shard || !MissedRecoveryOf(chosen, other)) continue;
    return FailedPrecondition(
        Reason::kNone, fmt::format("{0} is older than a forced recovery that {1} has. Recover {1} "
                                   "instead, or add --allow-behind",
                                   chosen.name, other.name));
  }
  return OkStatus();
}

bool MayReplaceLeader(const Replica& chosen, const Replica& leader) {
  if (&chosen == &leader) return HasAlert(*leader.info, AlertCode::kStaleTerm);
  return HasAlert(*chosen.info, AlertCode::kDiverged) || MissedRecoveryOf(leader, chosen);
}

Status CheckMostAdvanced(const Target& target, const Replica& chosen) {
  const Replica* best = &chosen;
  const auto leader = target.Leader(chosen.shard);
  for (const Replica& other : target.replicas()) {
    if (leader.ok() && other.info && !MayReplaceLeader(other, **leader)) continue;
    if (other.shard == chosen.shard && other.info && other.info->formed() &&
        !MissedRecoveryOf(other, chosen) && LogProgress(*other.info) > LogProgress(*best->info))
      best = &other;
  }
  if (best == &chosen) return OkStatus();
  return FailedPrecondition(
      Reason::kNone,
      fmt::format("{0} (committed {1}, log {2}) is behind {3} (committed {4}, log {5}). Recover "
                  "{3} instead, or add --allow-behind",
                  chosen.name, LogProgress(*chosen.info).first, chosen.info->last_index(),
                  best->name, LogProgress(*best->info).first, best->info->last_index()));
}

void WarnOfLaterWrites(const Target& target, const Replica& chosen) {
  for (const Replica& other : target.replicas()) {
    if (other.shard != chosen.shard) continue;
    if (other.info && other.info->last_index() <= chosen.info->last_index()) continue;
    fmt::print(stderr, "etalonctl: warning: {} {}, and may have writes that {} lacks\n", other.name,
               other.info ? "has a longer log" : "does not respond", chosen.name);
  }
}

Status CheckSurvivor(const Target& target, const Replica& chosen, bool allow_behind) {
  if (!chosen.info) {
    return Unavailable(Reason::kUnreachableReplicaset,
                       chosen.name +
                           " is unreachable; start it, or choose another replica. If it is "
                           "corrupt, `etalon-storage --salvage` can still read its records");
  }
  if (chosen.info->integrity().isolated()) {
    return FailedPrecondition(Reason::kNone, chosen.name + " is isolated. Run 'etalonctl isolate " +
                                                 chosen.shard + " --undo' first");
  }
  const auto leader = target.Leader(chosen.shard);
  if (leader.ok() && !MayReplaceLeader(chosen, **leader)) {
    const bool stale = HasAlert(*(*leader)->info, AlertCode::kStaleTerm);
    return FailedPrecondition(
        Reason::kNone, chosen.shard + " has a leader, " + (*leader)->name +
                           (stale ? "; recover that replica" : ", so recovery is not needed"));
  }
  if (!chosen.info->formed()) {
    return FailedPrecondition(
        Reason::kUnformed,
        chosen.name + " is uninitialized. Choose a replica with data or, if there is none, run " +
            "'etalonctl abandon " + chosen.shard + "'");
  }
  if (!allow_behind) ETALON_RETURN_IF_ERROR(CheckLatestRecovery(target, chosen));
  if (!allow_behind) ETALON_RETURN_IF_ERROR(CheckMostAdvanced(target, chosen));
  WarnOfLaterWrites(target, chosen);
  if (chosen.info->integrity().state() != v1::Integrity::INTACT) {
    fmt::print(
        stderr,
        "etalonctl: warning: {} is damaged. 'etalonctl export FILE --salvage {}' first saves "
        "what any replica can read\n",
        chosen.name, chosen.shard);
  }
  return OkStatus();
}

}  // namespace

Status RecoverReplica(Target& target, Format format, const std::string& name, bool confirmed,
                      bool allow_behind) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  ETALON_ASSIGN_OR_RETURN(const Replica* replica, target.Find(name));
  ETALON_RETURN_IF_ERROR(CheckSurvivor(target, *replica, allow_behind));
  if (!confirmed) {
    return FailedPrecondition(Reason::kNone,
                              "recovery makes " + name + " the only member of " + replica->shard +
                                  ". Writes that have not reached it will be lost. If the other "
                                  "volumes cannot be restored, repeat with --yes-lose-data");
  }
  std::uint64_t term = 0;
  for (const Replica& r : target.replicas()) {
    if (r.info) term = std::max(term, r.info->term());
  }
  v1::RecoverRequest request;
  request.set_shard(replica->info->shard());
  request.set_member(replica->info->member());
  request.set_term_above(term + 1);
  ETALON_ASSIGN_OR_RETURN(const auto storage, target.storage(*replica));
  ETALON_RETURN_IF_ERROR(storage->Recover(request, std::chrono::seconds(60)));
  PrintResult(
      format,
      fmt::format("{} is now the only member of {}, above term {}; the operator will add replicas. "
                  "Next, run 'etalonctl repair'",
                  name, replica->shard, term + 1),
      {{"shard", replica->shard}, {"replica", name}, {"termAbove", term + 1}});
  return OkStatus();
}

}  // namespace etalon::ctl
