// Applies committed entries, answers those who proposed them, and tells every part that follows the
// applied state what has changed. It owns the bucket feed, the journal's readers, the expiry
// sweeper and the machines that move buckets. Core executor only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "common/random.h"
#include "engine/bucket/state_machine.h"
#include "storage/node/base/checkpointer.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/calls/calls.h"
#include "storage/node/expiry_sweeper.h"
#include "storage/node/feed_driver.h"
#include "storage/node/journal/journal_reads.h"
#include "storage/node/journal/journal_trimmer.h"
#include "storage/node/membership/raft_gate.h"
#include "storage/node/membership/replica_state.h"
#include "storage/node/raft_proposer.h"
#include "storage/node/replica_health.h"
#include "storage/node/resharding.h"
#include "storage/node/tables/shard_tables.h"

namespace etalon::storage {

class Applier final : public bucket::Observer, private Resharding::Owner {
 public:
  // The references must outlive the instance.
  Applier(const NodeResources& node, ReplicaContext& context, ReplicaState& replica, RaftGate& gate,
          Checkpointer& checkpointer, ReplicaHealth& health, ShardTables& tables,
          RaftProposer& proposer, Calls& calls, Random& random);

  // Continues with another state machine, which was loaded from `store` with this observer.
  Status StartEngine(store::Store& store, std::unique_ptr<bucket::StateMachine> loaded);

  // These two are as in consensus::Replica::Owner.
  bool ReadyToApply(std::span<const consensus::Entry> entries, UniqueFunction<void()> resume);
  Status Apply(std::span<const consensus::Entry> entries, const consensus::MembersChange* change);

  // Answers all pending proposals with OUTCOME_UNKNOWN, and ends the sweep and the feed.
  void OnLeadershipLost();
  // Called at every tick of a formed replica.
  void OnTick();

  FeedDriver& feed() { return feed_; }
  JournalReads& journal_reads() { return journal_reads_; }
  const JournalTrimmer& journal_trimmer() const { return journal_trimmer_; }
  const ExpirySweeper& space_purger() const { return space_purger_; }
  // Only while the replica is formed. StartEngine replaces it.
  Resharding& resharding() { return *resharding_; }
  const Resharding& resharding() const { return *resharding_; }

 private:
  // bucket::Observer
  void OnRow(std::uint32_t bucket, const std::optional<bucket::Row>& row) override;
  void OnRebase(std::uint8_t level) override;
  void OnOpened(const bucket::Outgoing& transfer) override;
  void OnDataKey(std::uint32_t bucket, std::string_view store_key) override;
  void OnDataRange(std::uint32_t bucket, const store::KeyRange& range) override;
  void OnExpiringRecord(std::uint32_t base_bucket, UnixTime expiry) override;
  void OnTopology() override;
  void OnChecksumMarker(std::uint64_t id) override { node_.host.OnChecksumMarker(id); }
  void OnJournaled(RoutingValue value) override { journal_reads_.OnJournaled(value); }
  void OnJournalMarker(const v1::JournalMarker& marker) override {
    journal_reads_.OnMarker(marker);
  }

  // Resharding::Owner
  void Send(const NodeName& to, Lane lane, v1::NodeMessage message) override;
  void OnTermSeen(Term term) override { gate_.OnTermSeen(term); }
  void StartHold(std::uint32_t bucket) override { calls_.StartHold(bucket); }
  void EndHold(std::uint32_t bucket) override { calls_.EndHold(bucket); }

  void Complete(bucket::EntryOutcome outcome);
  void Lose(Proposals::Pending pending, const Status& status);

  const NodeResources node_;
  const ReplicaParts parts_;
  ReplicaState& replica_;
  RaftGate& gate_;
  Checkpointer& checkpointer_;
  ReplicaHealth& health_;
  ShardTables& tables_;
  RaftProposer& proposer_;
  Calls& calls_;
  Random& random_;

  FeedDriver feed_;
  JournalReads journal_reads_{node_, replica_, gate_, proposer_};
  JournalTrimmer journal_trimmer_{parts_, node_.env.disk};
  ExpirySweeper sweeper_;
  ExpirySweeper space_purger_;
  std::unique_ptr<Resharding> resharding_;
};

}  // namespace etalon::storage
