// Compares this shard's buckets with the ownership history of every other shard, and quarantines
// the copies that another shard has had at a higher epoch. A shard cannot tell from its own disks
// whether they have gone back in time, so every leader does this, and sends no bucket before.
// See docs/internals/transfer.md#comparison. It is stepped as io.h describes.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/random.h"
#include "engine/bucket/state_machine.h"
#include "engine/transfer/io.h"
#include "engine/transfer/peers.h"

namespace etalon::transfer {

// Identifies the set of shards in a topology. It is never 0.
std::uint64_t DigestOfShards(const v1::Topology& topology);

class Comparison {
 public:
  // `state` outlives the machine.
  Comparison(const bucket::StateMachine& state, Random random) : state_(state), random_(random) {}

  // It acts on RoleChanged, Suspicion, Proposed, and questions and answers without a transfer.
  Output Step(SteadyTime now, const Input& input);

  // Ok if no other shard may have a newer copy of these buckets, which are at the shard's level.
  // Otherwise UNAVAILABLE, with what it waits for.
  Status MaySend(const std::vector<std::uint32_t>& buckets) const;
  // Ok if that holds for all buckets, and no shard has a copy that this one sent and forgot.
  Status Settled() const;
  // Whether a bucket of this SENT transfer came back in a part of the log that is lost. The copy
  // here may then be the only one. It is known once MaySend succeeds.
  bool Returned(const TransferId& id) const { return returned_.contains(id); }
  // The shards that have had none of the buckets served here at a higher epoch.
  std::vector<ShardUid> Compared() const;

 private:
  // Buckets as (modulus, number), because the level can rise.
  using Buckets = std::set<std::pair<std::uint64_t, std::uint32_t>>;

  // One pass over this shard's rows with one peer, a page at a time.
  struct Pass {
    std::uint32_t first = 0;  // The page holds the rows in [first, end).
    std::uint32_t end = 0;
    std::uint64_t question = 0;  // 0 if none is open. Repeats share the number.
    Token proposal = 0;          // The page is compared again once this is applied.
    Buckets held;
    bool conflict = false;
    bool repeat = false;  // Another pass must follow.
  };

  struct Peer {
    bool compared = false;
    Pass pass;
    SteadyTime ask_at = SteadyTime::min();  // max() if no pass is running or planned.
    SteadyTime ended_at = SteadyTime::min();
    Backoff retry{std::chrono::milliseconds(100), std::chrono::seconds(2)};
    Backoff pause{std::chrono::milliseconds(100), std::chrono::seconds(10)};  // Between passes.
    // It has a complete copy from a transfer that this shard has forgotten, and of which buckets.
    bool holds = false;
    Buckets held;
    bool conflict = false;  // It serves a bucket that this shard has at no lower epoch.
  };

  bool ready() const { return leader_ && state_.applied_term() == term_; }
  void OnRole(const RoleChanged& role);
  void OnMessage(const v1::TransferMessage& message, bool confirmed);
  void OnProposed(const Proposed& proposed);
  void LoadTopology();
  // Starts another pass soon. Buckets keep moving meanwhile.
  void Recheck(Peer& peer);
  // Discards what is known about the peer.
  void Restart(Peer& peer);
  void Ask(ShardUid uid, Peer& peer);
  void OnAnswer(Peer& peer, const v1::Answer& answer);
  // Notes held copies and conflicts, and returns the peer's epoch for each stale row.
  std::map<std::uint32_t, Epoch> Judge(Peer& peer, const v1::Answer& answer);
  void JudgeTransfers(Peer& peer, std::uint32_t bucket, const bucket::Row& row,
                      const v1::BucketAnswer& theirs);
  void ProposeFor(Peer& peer, v1::Control control);
  // These two return whether they proposed anything.
  bool ResetJournal(Peer& peer, const v1::Answer& answer);
  bool Quarantine(Peer& peer, std::uint32_t level, const std::map<std::uint32_t, Epoch>& stale);
  void EndPass(Peer& peer);
  bool IsForgotten(const TransferId& id) const;
  void Drive();

  const bucket::StateMachine& state_;
  Random random_;
  std::uint64_t next_number_ = 1;

  bool leader_ = false;
  Term term_;
  std::uint64_t inherited_ = 0;  // RoleChanged::compared_shards, until it is used.
  std::map<ShardUid, Peer> peers_;
  std::uint64_t topology_version_ = 0;  // Of `peers_`.
  int removed_shards_ = 0;
  // A newer topology may have shards that this one does not know.
  std::uint64_t newest_topology_ = 0;
  // Incoming transfers whose rows are stale if they become active.
  std::set<TransferId> doubtful_;
  std::set<TransferId> returned_;
  int questions_left_ = 0;  // Until `next_batch_at_`.
  SteadyTime next_batch_at_ = SteadyTime::min();
  SteadyTime due_at_ = SteadyTime::max();
  SteadyTime pending_since_ = SteadyTime::max();
  AlertBook alerts_;

  SteadyTime now_;
  Output out_;
};

}  // namespace etalon::transfer
