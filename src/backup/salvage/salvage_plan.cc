#include "backup/salvage/salvage_plan.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "backup/retrier.h"
#include "common/recovery_terms.h"
#include "proto/alerts.h"

namespace etalon::backup {
namespace {

// A replica that has lost its state knows only its own name, such as orders-shard-0-1.
bool IsReplicaOf(const std::string& replica, const std::string& shard) {
  return ("-" + replica.substr(0, replica.rfind('-'))).ends_with("-" + shard);
}

LogEntryId CommittedEntryOf(const SalvageReplica& replica) {
  const v1::SalvageResponse& pin = replica.pin;
  return std::max<LogEntryId>({pin.commit_term(), pin.commit_index()},
                              {pin.pinned_term(), pin.pinned_index()});
}

// After a majority went back in time, each of two histories can have acknowledged writes.
bool HasOtherHistory(const SalvageReplica& replica, LogEntryId chosen) {
  if (RecoveryLiesBetween(Term(replica.pin.last_term()), Term(chosen.term))) return false;
  return CommittedEntryOf(replica).index > chosen.index || replica.diverged();
}

// Their names, by member ID.
std::map<std::uint64_t, std::string> VotersOf(const SalvageReplica& replica) {
  std::map<std::uint64_t, std::string> voters;
  for (const v1::MemberInfo& member : replica.info.members()) {
    if (!member.learner()) voters[member.member()] = member.name();
  }
  return voters;
}

}  // namespace

bool SalvageReplica::diverged() const { return HasAlert(info, AlertCode::kDiverged); }

Result<ShardReplicas> FindReplicas(Storages& storages, Runtime& runtime, const std::string& shard) {
  std::vector<v1::ReplicaInfo> seeds = storages.Seeds();
  std::erase_if(seeds, [&shard](const v1::ReplicaInfo& seed) {
    return !seed.name().empty() && !IsReplicaOf(seed.name(), shard);
  });
  std::vector<Result<v1::InfoResponse>> infos(seeds.size(), Internal("it was not asked"));
  std::atomic<std::size_t> next = 0;
  runtime.RunWorkers(static_cast<int>(seeds.size()), [&] {
    const std::size_t i = next++;
    infos[i] = storages.Info(seeds[i], {}, kControlTimeout);
  });
  ShardReplicas replicas;
  bool known = false;
  for (std::size_t i = 0; i < seeds.size(); ++i) {
    if (!infos[i].ok()) {
      const Status failure = infos[i].status().Annotate(seeds[i].name().empty() ? seeds[i].address()
                                                                                : seeds[i].name());
      if (IsPermanent(failure)) return failure;
      replicas.unreachable.push_back(failure);
      continue;
    }
    const v1::InfoResponse& info = *infos[i];
    if (!IsReplicaOf(info.replica(), shard)) continue;
    known = true;
    if (!info.formed() && !info.integrity().without_state()) continue;
    if (!replicas.found.empty() && replicas.found[0].info.shard() != info.shard()) {
      return FailedPrecondition(
          Reason::kForeignDisk,
          replicas.found[0].name() + " and " + info.replica() + " belong to different collections");
    }
    replicas.found.push_back({seeds[i], info});
  }
  if (!replicas.found.empty()) return replicas;
  if (!replicas.unreachable.empty()) {
    return Unavailable(Reason::kUnreachableReplicaset,
                       "no replica with data of " + shard + " responds (" +
                           replicas.unreachable[0].message() +
                           "). If one cannot start, run `etalon-storage --salvage` on its data "
                           "directory, and pass its address with --storage");
  }
  if (known) return FailedPrecondition(Reason::kUnformed, "all volumes of " + shard + " are empty");
  return NotFound("no storage belongs to a shard named '" + shard + "'");
}

SalvagePlan PlanSalvage(const std::vector<SalvageReplica>& replicas) {
  // Of those with the same log, the one that has applied most knows the newest members.
  const SalvageReplica& best =
      *std::ranges::max_element(replicas, {}, [](const SalvageReplica& replica) {
        return std::pair(LastEntryOf(replica.pin), replica.pin.pinned_index());
      });
  const std::map<std::uint64_t, std::string> voters = VotersOf(best);
  std::map<std::uint64_t, std::string> unseen = voters;  // Their whole logs are not known.
  // An offline directory may be an old copy or a former member's, so it does not prove its log.
  std::map<std::uint64_t, std::string> unproven = voters;
  std::set<LogEntryId, std::greater<>> entries;
  std::vector<LogEntryId> ends;
  std::vector<std::string> reasons;
  LogEntryId committed;
  bool in_step = true;
  for (const SalvageReplica& replica : replicas) {
    // A forced recovery has given up what only such a replica has.
    if (RecoveryLiesBetween(Term(replica.pin.last_term()), Term(best.pin.last_term()))) continue;
    committed = std::max(committed, CommittedEntryOf(replica));
    entries.insert({LastEntryOf(replica.pin),
                    CommittedEntryOf(replica),
                    {replica.pin.pinned_term(), replica.pin.pinned_index()}});
    const v1::Integrity& integrity = replica.info.integrity();
    in_step = in_step && !integrity.offline() && VotersOf(replica) == voters;
    if (!integrity.lost_log().empty()) {
      reasons.push_back(replica.name() + " has lost the end of its log (" + integrity.lost_log() +
                        ")");
      continue;
    }
    if (unseen.erase(replica.info.member()) > 0) ends.push_back(LastEntryOf(replica.pin));
    if (integrity.offline()) {
      reasons.push_back("it is only as current as the directory of " + replica.name() +
                        ", whose log ends at entry " + std::to_string(replica.pin.last_index()));
    } else {
      unproven.erase(replica.info.member());
    }
  }
  LogEntryId first = LastEntryOf(best.pin);
  // An entry that a majority is known to lack was never acknowledged. Without it, more replicas can
  // supply records. An offline directory proves no lack, because it may be an old copy.
  if (in_step && unseen.empty() && !ends.empty()) {
    std::ranges::sort(ends, std::greater<>());
    first = std::max(committed, ends[ends.size() / 2]);
  }
  SalvagePlan plan{.entries = {entries.find(first), entries.end()}, .doubt = ""};
  const auto other_history = [&](const SalvageReplica& one) { return HasOtherHistory(one, first); };
  if (voters.empty() || 2 * unproven.size() > voters.size()) {
    const bool all_seen = !voters.empty() && unseen.empty();
    for (const SalvageReplica& replica : replicas) unseen.erase(replica.info.member());
    for (const auto& [member, name] : unseen) reasons.push_back(name + " could not be read");
    plan.doubt = reasons.empty() ? "the shard's members are unknown" : absl::StrJoin(reasons, ", ");
    if (all_seen && std::ranges::none_of(replicas, other_history)) {
      plan.doubt +=
          " (all voters have shown their whole logs, so no write is missing unless a directory is "
          "an old copy)";
    }
  }
  for (const SalvageReplica& replica : replicas) {
    if (!other_history(replica)) continue;
    plan.doubt += (plan.doubt.empty() ? "" : ", ") + replica.name() + " has diverged";
  }
  return plan;
}

}  // namespace etalon::backup
