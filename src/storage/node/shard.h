// One replica of one shard: the state machine under consensus, the machines that move buckets,
// calls, feed and scans, wired together. Resharding, DiskPolicy, Checkpointer and MemberLink make
// the decisions in their areas; this class gives them events and acts on their answers.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/bucket/state_machine.h"
#include "engine/consensus/replica.h"
#include "env/task_scope.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/alerts.h"
#include "storage/node/base/checkpointer.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/calls/calls.h"
#include "storage/node/expiry_sweeper.h"
#include "storage/node/feed_driver.h"
#include "storage/node/membership/raft_gate.h"
#include "storage/node/membership/replica_state.h"
#include "storage/node/raft_proposer.h"
#include "storage/node/replica_health.h"
#include "storage/node/resharding.h"
#include "storage/node/snapshots/shard_snapshots.h"
#include "storage/node/tables/shard_tables.h"

namespace etalon::storage {

class Shard final : private consensus::Replica::Owner,
                    private bucket::Observer,
                    private CallHost,

                    private ShardTables::Host,
                    private Resharding::Owner {
 public:
  // The stores have their current generation open, if they have one, and the log is as recovered;
  // they must fit to each other.
  static Result<std::unique_ptr<Shard>> Open(const NodeResources& node);
  ~Shard() override;

  bool formed() const { return replica_.formed(); }
  // Only while formed().
  const bucket::StateMachine& state() const { return replica_.State(); }
  const store::Store& store() const { return replica_.Store(); }
  Resharding& resharding() { return *resharding_; }
  const Resharding& resharding() const { return *resharding_; }
  consensus::Replica& replica() { return replica_.raft(); }
  const consensus::Replica& replica() const { return replica_.raft(); }
  // For tests that look at what is proposed.
  log::SegmentedLog& log() const { return node_.log; }
  const NodeOptions& options() const { return node_.options; }
  Calls& calls() { return *calls_; }
  RaftGate& gate() { return gate_; }
  ReplicaHealth& health() { return health_; }
  RaftProposer& proposer() { return proposer_; }
  FeedDriver& feed() { return feed_; }
  ShardTables& tables() { return tables_; }
  Peers& peers() { return replica_.peers(); }
  bool is_leader() const {
    return replica_.IsLeader();
  }  // leads and has applied an entry of its term
  NodeName leader_name() const override { return replica_.leader_name(); }  // empty: unknown
  LogIndex checkpoint_index() const { return checkpointer_.index(); }
  Duration Staleness() const override {
    return gate_.Staleness();
  }  // how old its state may be; max: unknown
  Status NotLeader() const { return replica_.NotLeader(); }
  // False while a failed store write leaves the state ahead of the store.
  bool store_is_current() const { return replica_.store_is_current(); }

  // ---- messages ----
  void OnRaft(const NodeName& from, const v1::RaftMessage& message);
  // A router or another shard has seen this shard in that term.
  void OnTermSeen(Term term) override { gate_.OnTermSeen(term); }

  // As in HistoryFence. Such a replica serves no calls, and may be recovered too.
  bool Diverged() const { return gate_.Diverged(); }

  // ---- changes; each `done` is called once ----
  void Checkpoint(ControlDone done);
  void ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) {
    replica_.ReadBarrier(deadline, std::move(done));
  }

  // ---- observation ----
  AlertFacts Facts() const;
  bool Quiet() const;  // nothing admitted is unanswered

 private:
  explicit Shard(const NodeResources& node);
  Status StartEngine(store::Store& store, std::unique_ptr<bucket::StateMachine> loaded);

  // consensus::Replica::Owner
  Status Apply(std::span<const consensus::Entry> entries,
               const consensus::MembersChange* change) override;
  bool ReadyToApply(std::span<const consensus::Entry> entries,
                    UniqueFunction<void()> resume) override;
  std::size_t GroupSize(std::span<const consensus::Entry> entries) override {
    return IngestOrder::GroupSize(entries);
  }
  consensus::AppliedState Applied() override { return replica_.Applied(); }
  LogIndex CheckpointIndex() override { return checkpointer_.index(); }
  consensus::LogBudget BudgetForLog() override { return health_.disk().LogBudget(); }
  void OnRole(const consensus::RaftStatus& status) override;
  SendResult SendToMember(MemberId to, Lane lane, std::string bytes) override {
    return gate_.SendToMember(to, lane, std::move(bytes));
  }
  std::unique_ptr<consensus::SnapshotSource> StartSnapshot(MemberId to,
                                                           consensus::Snapshot* meta) override;
  std::unique_ptr<consensus::SnapshotSink> StartRestore(const consensus::Snapshot& meta) override {
    return snapshots_.StartRestore(meta);
  }
  void OnRestored(const consensus::Snapshot& meta,
                  std::unique_ptr<consensus::SnapshotSink> sink) override;
  void OnLogFailed(const Status& status) override { node_.host.Fatal(status); }
  void OnDiverged() override { gate_.OnDiverged(); }

  // ShardTables::Host, besides the methods that it shares with the others
  void Fatal(const Status& status) override { node_.host.Fatal(status); }
  void CheckpointSoon() override { checkpointer_.OnApplied(node_.options.checkpoint_bytes); }
  const transfer::TableOutbox& Outbox() const override { return resharding().outbox(); }
  void OnTableStaged(v1::TransferMessage message) override {
    resharding().OnTableStaged(std::move(message));
  }

  // bucket::Observer
  void OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row) override;
  void OnRebase(std::uint8_t level) override;
  void OnOpened(const bucket::Outgoing& transfer) override;
  void OnDataKey(std::uint32_t bucket, std::string_view store_key) override;
  void OnDataRange(std::uint32_t bucket, const store::KeyRange& range) override;
  void OnExpiringRecord(std::uint32_t base_bucket, UnixTime expiry) override {
    sweeper_.OnExpiringRecord(base_bucket, expiry);
  }
  void OnTopology() override;
  void OnChecksumMarker(std::uint64_t id) override { node_.host.OnChecksumMarker(id); }

  // CallHost
  SteadyTime Now() const { return context_.Now(); }
  bool IsLeader() const override { return is_leader(); }
  std::vector<ShardUid> ComparedShards() const override {
    return resharding().comparison().Compared();
  }
  void Reply(const CallTicket& ticket, const Status& status, std::string result) override;
  bool MayReply(const NodeName& to) const override { return node_.host.MayReply(to); }
  void OnRefsReleased() override {
    context_.Later([this] { resharding().OnRefsReleased(); });
  }

  // Resharding::Owner
  void Send(const NodeName& to, Lane lane, v1::NodeMessage message) override;
  void StartHold(std::uint32_t bucket) override { calls_->StartHold(bucket); }
  void EndHold(std::uint32_t bucket) override { calls_->EndHold(bucket); }

  void Tick();
  void ObserveMembers();
  void Complete(bucket::EntryOutcome outcome);
  void Lose(Proposals::Pending pending, const Status& status);

  const NodeResources node_;
  Random random_;
  ReplicaContext context_{node_.env.clock, node_.env.core, node_.env.disk.readers(), node_.env.log};
  ReplicaState replica_{node_};
  RaftGate gate_{node_, replica_, [this] { return health_.DiskTakesWrites(); }};
  Checkpointer checkpointer_;
  ReplicaHealth health_{node_, replica_, gate_, checkpointer_};
  ShardTables tables_{{node_.env, node_.options.transfers.tables, node_.identity.collection},
                      node_.identity.member,
                      node_.log,
                      gate_.liveness(),
                      node_.stats,
                      *this};
  RaftProposer proposer_{
      node_,   replica_, gate_.liveness(),
      tables_, random_,  [this](UnixTime time) { return calls_->functions().EarliestTime(time); }};
  const ReplicaParts parts_{context_, replica_, health_, proposer_};

  std::unique_ptr<Resharding> resharding_;  // It belongs to one state machine.
  std::unique_ptr<Calls> calls_;
  FeedDriver feed_;

  ExpirySweeper sweeper_{parts_,
                         [this](RoutingValue value) {
                           return calls_->functions().ExpiryFilterOf(value, UnixTime()).settled;
                         },
                         node_.stats};
  ShardSnapshots snapshots_;

  Executor::TimerId tick_ = 0;
  TaskScope tasks_;
};

}  // namespace etalon::storage
