// The messages between a replica and the other members of its shard. It wraps each payload with a
// report about this replica, and derives from the reports that it receives which members are alive
// and how stale this replica is. Core executor only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/bucket/state_machine.h"
#include "env/env.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/base/identity.h"
#include "storage/node/base/options.h"
#include "storage/node/membership/freshness.h"
#include "storage/node/membership/peer_liveness.h"
#include "storage/node/membership/peers.h"

namespace etalon::storage {

class MemberLink {
 public:
  struct DiskReport {
    Status writes;         // Why the replica would reject writes as the leader.
    bool damaged = false;  // It cannot read all of its store.
  };
  // The state of this replica.
  struct Local {
    LogIndex applied;
    DiskReport disk;
    std::optional<LogIndex> commit;               // Only on a leader that holds its lease.
    const bucket::StateMachine* state = nullptr;  // Null if it is uninitialized.
  };

  // All arguments must outlive the instance.
  MemberLink(Env& env, const NodeOptions& options, const Identity& identity, Peers& peers);

  SendResult Send(MemberId to, Lane lane, std::string payload, const Local& local);
  // `applied` is nullopt on an uninitialized replica.
  void OnMessage(const NodeName& from, const v1::RaftMessage& message,
                 std::optional<LogIndex> applied);
  void OnApplied(LogIndex applied) { freshness_.Applied(applied); }
  // The leader has sent a message, or has changed.
  void OnLeaderContact() { heard_leader_ = env_.clock.Now(); }

  // Sets what this replica reports as RaftMessage.budget and work_rate.
  void SetBackgroundWork(std::uint64_t budget, std::uint64_t work_rate) {
    budget_ = budget;
    work_rate_ = work_rate;
  }
  // Sets what this replica reports as RaftMessage.compared_shards.
  void SetComparedShards(std::uint64_t digest) { compared_shards_ = digest; }
  // On a new leader: returns that digest if every live member reports it too, and otherwise resets
  // it to 0. A member that has restarted may have voted with an older disk.
  std::uint64_t InheritComparedShards();

  PeerLiveness& liveness() { return liveness_; }
  const PeerLiveness& liveness() const { return liveness_; }
  Duration SinceLeader() const { return env_.clock.Now() - heard_leader_; }
  // The time since this replica last had all that was committed, or Duration::max() if unknown.
  Duration Staleness() const;
  // The same, but at most the time since the start.
  Duration Lag() const;
  // The number of entries after `applied` that the leader has reported as committed.
  std::uint64_t LagEntries(LogIndex applied) const;
  // Ok if every member has recently reported that it supports this data format.
  Status CheckSupport(const std::vector<v1::MemberInfo>& members, std::uint32_t format) const;

 private:
  Env& env_;
  const NodeOptions& options_;
  const Identity& identity_;
  Peers& peers_;
  const SteadyTime started_;
  SteadyTime heard_leader_;
  PeerLiveness liveness_;
  Freshness freshness_;
  std::uint64_t compared_shards_ = 0;
  std::uint64_t budget_ = 0;
  std::uint64_t work_rate_ = 0;
};

}  // namespace etalon::storage
