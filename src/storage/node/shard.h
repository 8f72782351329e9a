// One replica of one shard. It constructs the replica's parts, and passes them the events that
// several of them must see in order: Raft messages, role changes, snapshots and ticks. The parts
// own the state and make the decisions (docs/internals/architecture.md). Core executor only.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/bucket/state_machine.h"
#include "engine/consensus/replica.h"
#include "env/task_scope.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/alerts.h"
#include "storage/node/applier.h"
#include "storage/node/base/call_host.h"
#include "storage/node/base/checkpointer.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/replica_context.h"
#include "storage/node/calls/calls.h"
#include "storage/node/log_trimmer.h"
#include "storage/node/membership/raft_gate.h"
#include "storage/node/membership/replica_state.h"
#include "storage/node/pace/budget_driver.h"
#include "storage/node/purges.h"
#include "storage/node/raft_proposer.h"
#include "storage/node/replica_health.h"
#include "storage/node/salvage/shard_salvage.h"
#include "storage/node/scrubber.h"
#include "storage/node/snapshots/shard_snapshots.h"
#include "storage/node/tables/shard_tables.h"

namespace etalon::storage {

class Shard final : private consensus::Replica::Owner, private CallHost {
 public:
  // The stores have their current generation open, if they have one, and the log is as recovered;
  // they must fit to each other. `store_damage` is as in ReplicaFiles.
  static Result<std::unique_ptr<Shard>> Open(const NodeResources& node, const Status& store_damage);
  ~Shard() override;

  // ---- As in ReplicaState. ----
  bool formed() const { return replica_.formed(); }
  // Only while formed().
  const bucket::StateMachine& state() const { return replica_.State(); }
  const store::Store& store() const { return replica_.Store(); }
  bool store_is_current() const { return replica_.store_is_current(); }
  const Status& Stuck() const { return replica_.Stuck(); }
  bool halted() const { return replica_.halted(); }
  bool is_leader() const { return replica_.IsLeader(); }
  NodeName leader_name() const { return replica_.leader_name(); }
  Status NotLeader() const { return replica_.NotLeader(); }
  void ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done);

  // ---- parts ----
  consensus::Replica& replica() { return replica_.raft(); }
  const consensus::Replica& replica() const { return replica_.raft(); }
  Peers& peers() { return replica_.peers(); }
  RaftGate& gate() { return gate_; }
  Scrubber& scrubber() { return scrubber_; }
  const Scrubber& scrubber() const { return scrubber_; }
  ReplicaHealth& health() { return health_; }
  ShardTables& tables() { return tables_; }
  RaftProposer& proposer() { return proposer_; }
  Calls& calls() { return calls_; }
  ShardSalvage& salvage() { return salvage_; }
  BackgroundBudget& background_budget() const { return node_.budget; }
  Purges& purges() { return purges_; }
  FeedDriver& feed() { return applier_.feed(); }
  JournalReads& journal_reads() { return applier_.journal_reads(); }
  const ExpirySweeper& space_purger() const { return applier_.space_purger(); }
  // Only while formed().
  Resharding& resharding() { return applier_.resharding(); }
  const Resharding& resharding() const { return applier_.resharding(); }
  // For tests that look at what is proposed.
  log::SegmentedLog& log() const { return node_.log; }
  const NodeOptions& options() const { return node_.options; }

  // ---- requests ----
  void OnRaft(const NodeName& from, const v1::RaftMessage& message);
  void Checkpoint(ControlDone done);

  // ---- observation ----
  LogIndex checkpoint_index() const { return checkpointer_.index(); }
  const ShardSnapshots& snapshots() const { return snapshots_; }
  bool damaged() const { return health_.damaged(); }
  bool Diverged() const { return gate_.Diverged(); }
  AlertFacts Facts() const;
  bool Quiet() const;  // nothing admitted is unanswered

 private:
  explicit Shard(const NodeResources& node);
  Status Start(const Status& store_damage);
  Status LoadState();
  void Tick(SteadyTime due);
  void PaceMoves();
  void ObserveMembers();

  // consensus::Replica::Owner
  Status Apply(std::span<const consensus::Entry> entries,
               const consensus::MembersChange* change) override;
  bool ReadyToApply(std::span<const consensus::Entry> entries,
                    UniqueFunction<void()> resume) override;
  std::size_t GroupSize(std::span<const consensus::Entry> entries) override;
  consensus::AppliedState Applied() override { return replica_.Applied(); }
  LogIndex CheckpointIndex() override { return salvage_.LimitTrim(checkpointer_.index()); }
  consensus::LogBudget BudgetForLog() override { return health_.LogBudget(); }
  void OnRole(const consensus::RaftStatus& status) override;
  SendResult SendToMember(MemberId to, Lane lane, std::string bytes) override;
  std::unique_ptr<consensus::SnapshotSource> StartSnapshot(MemberId to,
                                                           consensus::Snapshot* meta) override;
  std::unique_ptr<consensus::SnapshotSink> StartRestore(const consensus::Snapshot& meta) override;
  void OnRestored(const consensus::Snapshot& meta,
                  std::unique_ptr<consensus::SnapshotSink> sink) override;
  void OnLogFailed(const Status& status) override { node_.host.Fatal(status); }
  void OnDiverged() override { gate_.OnDiverged(); }

  // CallHost
  Duration Staleness() const override { return gate_.Staleness(); }
  std::vector<ShardUid> ComparedShards() const override;
  void Reply(const CallTicket& ticket, const Status& status, std::string result) override;
  bool MayReply(const NodeName& to) const override { return node_.host.MayReply(to); }
  void OnRefsReleased() override;

  // Each part refers to those above it. The few callbacks to later parts, which the constructor
  // sets up, are called neither during construction nor during destruction.
  const NodeResources node_;
  Random random_;
  ReplicaContext context_;
  Scrubber scrubber_;
  ReplicaState replica_;
  RaftGate gate_;
  BudgetDriver budget_driver_{node_, gate_.link()};
  Checkpointer checkpointer_;
  ReplicaHealth health_;
  ShardTables tables_;
  RaftProposer proposer_;
  Calls calls_;
  LogTrimmer log_trimmer_{node_, replica_, checkpointer_};
  Purges purges_{node_, replica_, log_trimmer_, calls_.budget()};
  Applier applier_;
  ShardSnapshots snapshots_;
  ShardSalvage salvage_{node_, replica_, gate_};

  Executor::TimerId tick_ = 0;
  TaskScope tasks_;
};

}  // namespace etalon::storage
