#include "storage/node/membership/replica_state.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "storage/node/membership/member_names.h"

namespace etalon::storage {

ReplicaState::ReplicaState(const NodeResources& node)
    : node_(node), recovered_commit_(node.log.hard_state().commit) {}

Status ReplicaState::CheckIsOurs(const bucket::StateMachine& loaded) const {
  if (loaded.collection() == node_.identity.collection && loaded.shard() == node_.identity.shard) {
    return OkStatus();
  }
  return FailedPrecondition(Reason::kForeignDisk,
                            "the data on this disk belongs to shard " +
                                ToHex(loaded.shard().value()) + " of collection " +
                                ToHex(loaded.collection().value()) + ". Nothing was modified");
}

void ReplicaState::SetState(store::Store& store, std::unique_ptr<bucket::StateMachine> loaded) {
  store_ = &store;
  state_ = std::move(loaded);
  stuck_ = OkStatus();
  apply_failed_ = false;
  SetHalt(OkStatus());
  peers_.SetMembers(state_->members());
  if (state_->topology().version() != 0) peers_.SetTopology(state_->topology(), &node_.env.net);
}

Result<std::vector<bucket::EntryOutcome>> ReplicaState::Apply(
    std::span<const consensus::Entry> entries, const consensus::MembersChange* change) {
  ETALON_CHECK(formed(), "entries for a replica without state: its log must begin with a snapshot");
  auto outcomes = state_->Apply(
      entries, [&](const consensus::Entry&) { return NamedMembers(*change, state_->members()); });
  if (outcomes.ok()) {
    apply_failed_ = false;
    stuck_ = OkStatus();
    if (change != nullptr) peers_.SetMembers(state_->members());
    return outcomes;
  }
  Status why = outcomes.status();
  // A damaged store cannot compact, so waiting does not end its overload.
  if (why.reason() == Reason::kOverloaded && !store_->Damage().ok()) why = store_->Damage();
  const bool damaged = why.reason() == Reason::kCorrupt;
  if (stuck_.ok()) stuck_since_ = node_.Now();
  stuck_ = damaged ? why : OkStatus();
  if ((damaged || why.code() == Code::kResourceExhausted) && !std::exchange(apply_failed_, true)) {
    node_.env.log.Error("apply_waits", {{"why", why.ToString()}});
  }
  return why;
}

void ReplicaState::SetHalt(const Status& damage) {
  if (damage.ok() != halted()) return;
  if (!damage.ok()) node_.env.log.Error("apply_halted", {{"why", damage.ToString()}});
  if (Stuck().ok()) stuck_since_ = node_.Now();
  halt_ = damage;
  if (raft_) raft_->HaltApplying(halted());
}

bool ReplicaState::IsMember(MemberId member) const {
  const auto& members = state_->members();
  return std::any_of(members.begin(), members.end(),
                     [&](const v1::MemberInfo& m) { return m.member() == member.value(); });
}

consensus::AppliedState ReplicaState::Applied() const {
  if (!formed() && halted()) {
    // Any committed position serves, since nothing will be applied after it.
    const LogIndex base(node_.log.First().value() - 1);
    const LogIndex index = std::clamp(recovered_commit_, base, node_.log.Last());
    return {index, node_.log.TermAt(index).value_or(Term()), {}};
  }
  if (!formed()) return {};
  return {state_->applied_index(), state_->applied_term(), MembersOf(state_->members())};
}

Status ReplicaState::OpenRaft(consensus::Replica::Owner& owner) {
  const consensus::Replica::Options options = RaftOptionsOf(node_.options, node_.identity.member);
  ETALON_ASSIGN_OR_RETURN(raft_, consensus::Replica::Open(options, node_.env, node_.log, owner));
  raft_->HaltApplying(halted());
  return OkStatus();
}

void ReplicaState::ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) {
  if (!store_is_current())
    return done(Unavailable(Reason::kStorageIsDisabled,
                            "the store of this replica is rejecting operations"));
  raft_->ReadBarrier(deadline, [this, done = std::move(done)](Status status) mutable {
    WithLeader(&status);
    done(std::move(status));
  });
}

void ReplicaState::TransferLeadership(MemberId to, Deadline deadline, ControlDone done) {
  handing_over_ = true;
  raft_->TransferLeadership(to, deadline, [this, done = std::move(done)](Status status) mutable {
    handing_over_ = false;
    WithLeader(&status);
    done(std::move(status));
  });
}

NodeName ReplicaState::leader_name() const { return peers_.NameOf(role_.leader).value_or(""); }

Status ReplicaState::NotLeader() const {
  Hint hint;
  hint.term = role_.term;
  if (!handing_over_ && !elected()) hint.leader = leader_name();
  return Unavailable(Reason::kNonMaster,
                     hint.leader.empty()
                         ? "this replica is not the leader, and no leader is known"
                         : "this replica is not the leader; the leader is " + hint.leader,
                     std::move(hint));
}

// Consensus knows members by their disks; people and routers by their names.
void ReplicaState::WithLeader(Status* status) const {
  if (status->reason() == Reason::kNonMaster) *status = NotLeader();
}

}  // namespace etalon::storage
