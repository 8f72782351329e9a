// Connects the transfer and balance drivers to one replica: it addresses their messages, holds
// client writes while buckets are frozen, starts manual moves, and records statistics and alerts.
//
// An instance belongs to one StateMachine; restoring a snapshot requires a new one. Core executor
// only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/logger.h"
#include "engine/balance/driver.h"
#include "engine/transfer/driver.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/alerts.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/base/stats.h"
#include "storage/node/membership/peers.h"
#include "storage/node/tables/shard_tables.h"

namespace etalon::storage {

class Resharding final : private transfer::Driver::Host, private balance::Driver::Host {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void Send(const NodeName& to, Lane lane, v1::NodeMessage message) = 0;
    // Another shard has seen this one in that term.
    virtual void OnTermSeen(Term term) = 0;
    virtual void StartHold(std::uint32_t bucket) = 0;
    virtual void EndHold(std::uint32_t bucket) = 0;
  };

  using MoveDone = UniqueFunction<void(Result<TransferId>)>;

  // Everything but `random` and `options` must outlive the instance. Without `tables` it accepts
  // only records.
  Resharding(const transfer::Driver::Context& context, const ReplicaParts& parts, Owner& owner,
             transfer::RefCounter& refs, Peers& peers, Stats& stats, Random& random,
             const transfer::SourceOptions& options, ShardTables* tables = nullptr);

  // For ShardTables, which serves its tables and gives it the chunks that are staged.
  transfer::Driver& transfers() { return transfers_; }

  // ---- Events of the replica. ----
  // On loss of leadership, pending manual moves fail with NON_MASTER and holds are forgotten
  // without EndHold: the replica has already failed the held writes.
  void OnRole(const transfer::RoleChanged& role);
  void OnRefsReleased() { transfers_.ToSource(transfer::RefsReleased{}); }
  void MeasureBuckets() { balance_.meter().OnTick(clock_.Now(), IsLeader(), stats_.busiest); }
  void SetBudget(std::uint64_t rate, SteadyTime probe_end) {
    transfers_.source().pace().SetBudget(rate, probe_end);
  }
  // These four are called on the leader only; the last three from bucket::Observer.
  void OnApplied();
  void OnOpened(const bucket::Outgoing& outgoing) { transfers_.source().OnOpened(outgoing); }
  void OnDataKey(std::uint32_t bucket, std::string_view store_key) {
    transfers_.source().OnDataKey(bucket, store_key);
  }
  void OnDataRange(std::uint32_t bucket, const store::KeyRange& range) {
    transfers_.source().OnDataRange(bucket, range);
  }

  // ---- Requests. A follower answers transfer and balance messages with NotLeader. ----
  void OnTransfer(const NodeName& from, v1::TransferMessage message);
  void OnBalance(const NodeName& from, const v1::BalanceMessage& message);
  void OnSuspicion(const v1::Suspicion& suspicion);
  // Finds the copies on other shards that a manual release has outranked.
  void OnReleased() { transfers_.OnSuspicion({}); }
  // Starts to move one bucket. `done` is called once, when the transfer is opened or rejected.
  void StartMove(const v1::SendRequest& request, MoveDone done);

  // ---- Observation. ----
  // True if the transfer must be resolved manually (alert LOST_BUCKETS or HELD_TRANSFER).
  bool NeedsDecision(const TransferId& id) const;
  const transfer::Comparison& comparison() const { return transfers_.comparison(); }
  void AddAlerts(AlertFacts* facts) const;
  std::vector<v1::TransferInfo> Transfers() const { return transfers_.Describe(); }
  std::optional<v1::MoveStatus> Moves() const {
    return transfers_.source().DescribeMoves(clock_.Now());
  }
  v1::RebalancerStateResponse RebalancerState() const { return balance_.rebalancer().State(); }
  std::optional<double> etalon() const { return balance_.order_taker().etalon(); }
  std::optional<double> disbalance() const { return balance_.order_taker().disbalance(); }
  const balance::BucketMeter& meter() const { return balance_.meter(); }

 private:
  struct Freeze {
    std::vector<std::uint32_t> buckets;
    SteadyTime since;
  };

  // transfer::Driver::Host
  bool IsLeader() const override { return replica_.IsLeader(); }
  bool HasLease() const override { return replica_.HasLease(); }
  void ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) override {
    replica_.ReadBarrier(deadline, std::move(done));
  }
  void ProposeControl(v1::Control control, UniqueFunction<void(transfer::Proposed)> done) override;
  std::uint64_t SpareBytes() const override { return admission_.SpareBytes(); }
  void OnSend(transfer::Send send) override;
  void OnHoldWrites(const transfer::HoldWrites& hold) override;
  void OnReleaseWrites(const transfer::ReleaseWrites& release) override;
  void OnPauseWrites(const transfer::PauseWrites& pause) override;
  void OnOrderOpened(const transfer::OrderOpened& opened) override;
  void OnOrderFinished(const transfer::OrderFinished& finished) override;
  void OnAlert(const transfer::Alert& alert) override;

  // balance::Driver::Host
  void OnBalanceSend(const balance::Send& send) override;
  void OnBalanceOrder(transfer::Event order) override { transfers_.ToSource(std::move(order)); }
  void OnBalanceAlert(const transfer::Alert& alert) override { OnAlert(alert); }

  // Whether a transfer or balance message is to be handled. It learns the sender's term.
  template <class Message>
  bool Admit(const NodeName& from, const Message& message);
  void AnswerMove(transfer::OrderId order, Result<TransferId> result);
  void CountStep(v1::TransferStep::Kind kind, std::uint64_t removed_bytes);
  std::uint64_t StoredBytesOf(const TransferId& id) const;

  const Clock& clock_;
  const bucket::StateMachine& state_;
  const store::Store& store_;
  ReplicaView& replica_;
  const WriteAdmission& admission_;
  Proposer& proposer_;
  Owner& owner_;
  Peers& peers_;
  Stats& stats_;
  Logger& log_;
  ShardTables* const tables_;
  transfer::Driver transfers_;
  balance::Driver balance_;

  std::map<std::pair<AlertCode, std::string>, std::string> alerts_;  // Text by (code, key).
  std::map<TransferId, Freeze> freezes_;
  std::map<transfer::OrderId, MoveDone> moves_;
  transfer::OrderId next_order_ = 1;
};

}  // namespace etalon::storage
