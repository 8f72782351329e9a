#include "storage/node/replica_health.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/store/keys.h"
#include "storage/node/membership/stateless_start.h"

namespace etalon::storage {

ReplicaHealth::ReplicaHealth(const NodeResources& node, ReplicaState& replica, const RaftGate& gate,
                             Checkpointer& checkpointer, const Scrubber& scrubber)
    : node_(node),
      replica_(replica),
      gate_(gate),
      checkpointer_(checkpointer),
      scrubber_(scrubber),
      disk_(node.options, gate.liveness(), node.env.log) {}

Status ReplicaHealth::AdmitsWrites() const {
  if (replica_.handing_over()) return replica_.NotLeader();
  if (replica_.State().retired())
    return FailedPrecondition(Reason::kShardRetired, "this shard is retired");
  return OkStatus();
}

Status ReplicaHealth::WritesAllowed() const {
  ETALON_RETURN_IF_ERROR(AdmitsWrites());
  ETALON_RETURN_IF_ERROR(DiskTakesWrites());
  return disk_.CheckMajority();
}

Status ReplicaHealth::DeletesAllowed() const {
  ETALON_RETURN_IF_ERROR(AdmitsWrites());
  ETALON_RETURN_IF_ERROR(disk_.CheckDeletes());
  return replica_.Store().Health();
}

// The scrub verifies checksums, which say nothing about a missing store or a malformed value.
v1::Integrity ReplicaHealth::Integrity() const {
  constexpr Duration kLastsAfter = std::chrono::seconds(30);
  v1::Integrity out;
  scrubber_.Describe(&out);
  if (replica_.Stuck().ok()) return out;
  out.set_stuck(true);
  out.set_without_state(!replica_.formed());
  if (out.state() == v1::Integrity::DAMAGED) return out;
  const Duration age = node_.Now() - replica_.stuck_since();
  const bool lasts = !replica_.formed() || age >= kLastsAfter;
  out.set_state(lasts ? v1::Integrity::DAMAGED : v1::Integrity::SUSPECT);
  out.set_cause(replica_.Stuck().message());
  out.set_damage_age_millis(static_cast<std::uint64_t>(age / std::chrono::milliseconds(1)));
  return out;
}

// A damaged store does not compact, so an entry that waits for a table may wait forever.
void ReplicaHealth::ObserveStore() {
  const Status health = replica_.Store().Health();
  const bool waits = replica_.halted() || replica_.raft().stalled();
  if (health.reason() == Reason::kCorrupt) return replica_.SetHalt(health);
  if (health.code() == Code::kDataLoss) return node_.host.Fatal(health);
  replica_.SetHalt(waits ? replica_.Store().Damage() : OkStatus());
}

bool ReplicaHealth::ShouldLoadAgain() const {
  if (!replica_.halted() || node_.Now() - replica_.stuck_since() < kRetryLoadAfter) return false;
  return gate_.since_leader() >= kRetryLoadAfter || disk_.IsDamaged(replica_.leader());
}

Status ReplicaHealth::ForCaller(const Status& damage) const {
  const std::string text =
      "replica " + node_.identity.replica + " cannot read its disk: " + damage.message();
  if (!replica_.formed() || replica_.State().members().size() > 1) {
    return Unavailable(Reason::kStorageIsDisabled, text);
  }
  return DataLoss(text + ". Its shard has no other replica: `etalonctl status` names the remedy");
}

// A stuck replica can trim nothing, and drops entries beyond its limit. If the quorum needs it,
// writes stop at half of that, which leaves space for the entries that replace it.
MemberLink::DiskReport ReplicaHealth::Report() const {
  if (replica_.Stuck().ok()) return {replica_.formed() ? DiskTakesWrites() : OkStatus(), damaged()};
  Status writes = disk_.CheckLocal();
  const LogIndex applied = replica_.raft().AppliedBy(node_.identity.member).value_or(LogIndex());
  if (writes.ok() && applied < node_.log.EndOfExcess(disk_.LogBudget().lagging / 2)) {
    writes = ResourceExhausted("too much of the log is unapplied", Reason::kOverloaded);
  }
  return {std::move(writes), true};
}

// A damaged store cannot be copied. If the damage spreads, a member that is behind may be the only
// intact one, and then it must be able to catch up from the log.
consensus::LogBudget ReplicaHealth::LogBudget() const {
  consensus::LogBudget budget = disk_.LogBudget();
  budget.only_source =
      damaged() || std::ranges::any_of(replica_.raft().members().voters, [this](MemberId voter) {
        return disk_.IsDamaged(voter) && gate_.liveness().IsAlive(voter, node_.Now());
      });
  return budget;
}

std::string ReplicaHealth::NameOf(MemberId member) const {
  return replica_.peers().NameOf(member).value_or(ToHex(member.value()));
}

double ReplicaHealth::WritePressure() const {
  return std::max(replica_.Store().Pressure(), replica_.raft().log_pressure());
}

Status ReplicaHealth::DiskTakesWrites() const {
  ETALON_RETURN_IF_ERROR(disk_.CheckLocal());
  ETALON_RETURN_IF_ERROR(node_.log.Health());
  return replica_.Store().Health();
}

void ReplicaHealth::CheckDisk() {
  const store::KeyRange all{bucket::ChangeJournalKeys().begin, store::DataRange().end};
  const std::uint64_t store_bytes =
      replica_.formed() ? replica_.Store().ApproximateBytes(all.begin, all.end) : 0;
  disk_.OnMeasured(node_.env.disk.FreeBytes(), node_.Now(), {node_.log.SizeBytes(), store_bytes});
  checkpointer_.SetAppliedBytesLimit(disk_.CheckpointBytes());
  if (replica_.formed()) replica_.mutable_store().SetReserve(disk_.reserve_bytes());
}

// A stuck follower drops entries beyond its limit. If nothing commits without it, the log does not
// grow to where it would be trimmed, so the leader withholds it to make Raft send a snapshot.
void ReplicaHealth::SendSnapshotIfBlocked() {
  constexpr Duration kBlockedAfter = std::chrono::seconds(3);
  const LogIndex commit = replica_.raft().status().commit;
  const bool waits = replica_.elected() && commit < node_.log.Last();
  if (std::exchange(commit_, commit) != commit || !waits) committed_at_ = node_.Now();
  if (node_.Now() - committed_at_ < kBlockedAfter || damaged()) return;
  for (const MemberId voter : replica_.raft().members().voters) {
    const PeerLiveness::Report* report = gate_.liveness().Find(voter);
    if (report == nullptr || !report->damaged || !report->takes_no_writes) continue;
    node_.log.Withhold(replica_.State().applied_index());
  }
}

// A leader whose disk is full or damaged transfers leadership to a replica whose disk is neither.
void ReplicaHealth::ApplyDiskPolicy() {
  SendSnapshotIfBlocked();
  if (!replica_.IsLeader()) return disk_.ResetMajority();
  const Status local = DiskTakesWrites();
  const bool full = local.reason() == Reason::kDiskFull;
  disk_.UpdateMajority(replica_.raft().members().voters, node_.identity.member, full, node_.Now());
  const bool due =
      damaged() ? disk_.MayStepDownForDamage(node_.Now()) : full && disk_.MayStepDown(node_.Now());
  if (!due || replica_.handing_over()) return;
  const auto to = replica_.raft().BestSuccessor([this](MemberId m) { return disk_.MayLead(m); });
  if (!to) return;
  disk_.OnStepDownStarted(node_.Now());
  node_.env.log.Warning(
      "leader_gives_way",
      {{"to", NameOf(*to)}, {"why", full ? local.message() : "the store is damaged"}});
  HandOver(to, Deadline::After(node_.Now(), std::chrono::seconds(1)), [this](const Status& status) {
    if (!status.ok()) disk_.OnStepDownFailed(node_.Now());
  });
}

void ReplicaHealth::HandOver(std::optional<MemberId> to, Deadline deadline, ControlDone done) {
  if (replica_.handing_over())
    return done(Unavailable(Reason::kNone, "another leadership transfer is in progress"));
  if (to && disk_.IsDamaged(*to) && !damaged()) {
    return done(FailedPrecondition(Reason::kNone, "replica " + NameOf(*to) +
                                                      " cannot read all of its store. Transfer "
                                                      "leadership to another replica"));
  }
  if (to && !disk_.IsDamaged(*to) && !disk_.MayLead(*to)) {
    return done(FailedPrecondition(
        Reason::kDiskFull, "replica " + NameOf(*to) +
                               " cannot accept writes because its disk is full or overloaded. Free "
                               "space on it, or transfer leadership to another replica"));
  }
  if (!to) to = replica_.raft().BestSuccessor([this](MemberId m) { return disk_.MayLead(m); });
  if (!to) to = replica_.raft().BestSuccessor();  // reads go on with any of them
  if (!to) {
    return done(FailedPrecondition(Reason::kNoQuorum,
                                   "there is no other voter that could lead this shard now"));
  }
  replica_.TransferLeadership(*to, deadline, std::move(done));
}

AlertFacts ReplicaHealth::Facts() const {
  AlertFacts f;
  f.formed = replica_.formed();
  if (const Status& stuck = replica_.Stuck(); !stuck.ok()) {
    f.Report(AlertCode::kStoreFailure,
             node_.identity.replica +
                 " cannot apply its log and serves no calls: " + stuck.message() +
                 ". The operator replaces its volume if the shard has another copy");
  }
  if (!f.formed) return f;
  f.leader = replica_.elected();
  f.leader_known = static_cast<bool>(replica_.leader());
  f.since_leader = gate_.since_leader();
  f.lag = gate_.lag();
  if (f.leader) {
    for (const auto& member : replica_.State().members()) {
      if (member.member() == node_.identity.member.value()) continue;
      const bool responds = gate_.liveness().Responds(MemberId(member.member()), node_.Now());
      f.others.push_back({member.name(), member.learner(), responds});
    }
  }
  f.sending = !replica_.State().outgoing().empty();
  f.receiving = !replica_.State().incoming().empty();
  f.quarantined = replica_.State().counts().quarantined();
  f.stale_term = static_cast<bool>(gate_.MissedRecovery());
  f.diverged = gate_.Diverged();
  f.Report(AlertCode::kDiskFull, disk_.AlertText());
  for (const Status& s : {node_.log.Health(), replica_.Store().Health()}) {
    if (s.reason() == Reason::kOverloaded) {
      f.store_behind = true;
      continue;
    }
    if (s.ok() || f.TextOf(AlertCode::kStoreFailure).find(s.message()) != std::string::npos)
      continue;
    f.Report(AlertCode::kStoreFailure, s.message());
  }
  f.Report(AlertCode::kInvalidCfg, conflicts_.Describe(replica_.State()));
  f.collection_incomplete = !replica_.State().topology().complete();
  return f;
}

}  // namespace etalon::storage
