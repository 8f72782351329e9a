// One replica's place in its shard: the state machine with its store, the consensus replica with
// its role, and the names of the peers. The other parts of a Shard build on it. Core executor only.
//
// A replica on a blank disk that is to join has no state machine until its first snapshot has
// arrived: formed() is false until then, and it serves nothing. The same holds for a replica that
// cannot load its state.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "engine/bucket/state_machine.h"
#include "engine/consensus/replica.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/membership/peers.h"

namespace etalon::storage {

class ReplicaState final : public ReplicaView {
 public:
  explicit ReplicaState(const NodeResources& node);

  // ---- The state machine. ----
  // FOREIGN_DISK unless `loaded` belongs to this shard.
  Status CheckIsOurs(const bucket::StateMachine& loaded) const;
  // Replaces the state machine. `store` must live until the next call.
  void SetState(store::Store& store, std::unique_ptr<bucket::StateMachine> loaded);
  // The arguments are as in consensus::Replica::Owner. After RESOURCE_EXHAUSTED or CORRUPT the same
  // entries must be applied again.
  Result<std::vector<bucket::EntryOutcome>> Apply(std::span<const consensus::Entry> entries,
                                                  const consensus::MembersChange* change);
  bool formed() const { return state_ != nullptr; }
  // Only while formed().
  const bucket::StateMachine& State() const override { return *state_; }
  const store::Store& Store() const override { return *store_; }
  store::Store& mutable_store() { return *store_; }
  bool Replaying() const override { return state_->applied_index() < recovered_commit_; }
  bool IsMember(MemberId member) const;

  consensus::AppliedState Applied() const;
  // Ok, or the damage that keeps the replica from applying its log. It then serves no calls, but it
  // still votes and appends.
  const Status& Stuck() const { return halted() ? halt_ : stuck_; }
  SteadyTime stuck_since() const { return stuck_since_; }
  // The replica does not even try to apply its log until this is called with Ok, or SetState is.
  void SetHalt(const Status& damage);
  bool halted() const { return !halt_.ok(); }
  // False while a failed store write leaves the state ahead of the store.
  bool store_is_current() const { return !apply_failed_ && !halted(); }
  // Null if the replica is uninitialized or cannot apply.
  store::Store* UsableStore() { return store_is_current() ? store_ : nullptr; }

  // ---- Consensus. ----
  // `owner` must outlive the instance. It reports the role to OnRole.
  Status OpenRaft(consensus::Replica::Owner& owner);
  // Only after OpenRaft.
  consensus::Replica& raft() { return *raft_; }
  const consensus::Replica& raft() const { return *raft_; }
  bool HasLease() const override { return raft_->HasLease(); }
  void ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) override;
  // As in consensus::Replica. handing_over() is true until `done` is called.
  void TransferLeadership(MemberId to, Deadline deadline, ControlDone done);
  bool handing_over() const { return handing_over_; }

  // ---- The role, as last reported. ----
  void OnRole(const consensus::RaftStatus& status) { role_ = status; }
  Term term() const { return role_.term; }
  MemberId leader() const { return role_.leader; }
  NodeName leader_name() const;  // empty: unknown
  // Unlike IsLeader, it is true from the election on.
  bool elected() const { return role_.role == consensus::Role::kLeader; }
  bool IsLeader() const override {
    return formed() && store_is_current() && elected() && state_->applied_term() == role_.term;
  }
  Status NotLeader() const override;
  // Replaces a NON_MASTER of consensus by NotLeader().
  void WithLeader(Status* status) const;

  Peers& peers() { return peers_; }
  const Peers& peers() const { return peers_; }

 private:
  const NodeResources node_;
  const LogIndex recovered_commit_;
  store::Store* store_ = nullptr;
  std::unique_ptr<bucket::StateMachine> state_;
  std::unique_ptr<consensus::Replica> raft_;
  consensus::RaftStatus role_;
  Peers peers_;
  bool handing_over_ = false;
  bool apply_failed_ = false;
  Status stuck_;
  SteadyTime stuck_since_;
  Status halt_;
};

}  // namespace etalon::storage
