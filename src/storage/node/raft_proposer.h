// Builds a leader's log entries, stamps them with the shard's times, and remembers who waits for
// each. Core executor only.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/random.h"
#include "common/unique_function.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/membership/replica_state.h"
#include "storage/node/shard_clock.h"
#include "storage/node/tables/shard_tables.h"

namespace etalon::storage {

class RaftProposer final : public Proposer {
 public:
  // As Functions::EarliestTime.
  using EarliestTime = UniqueFunction<UnixTime(UnixTime)>;

  // The references must outlive the instance.
  RaftProposer(const NodeResources& node, ReplicaState& replica, const PeerLiveness& liveness,
               ShardTables& tables, Random& random, EarliestTime earliest_time);

  // ---- Times. ----
  LogTime NextLogTime() const override { return clock_.NextLogTime(); }
  std::optional<UnixTime> NextCollectionTime() const override;
  UnixTime TtlBase() const override;
  UnixTime WallTime() const override;
  ShardClock& clock() { return clock_; }
  // As in ShardClock. Empty unless NextCollectionTime is known.
  std::string DescribeSkew() const;
  // Logs an empty entry if that will undo a jump or correct TTLs. Called every tick.
  void CorrectTime();

  // ---- Proposals. ----
  Status ProposeCalls(std::vector<CallTicket>& tickets) override;
  Result<Position> Append(v1::Control control, ControlDone done) override;
  void ProposeControl(v1::Control control, ControlDone done) override;
  // Calls `done` as ProposeControl does.
  void ChangeMembers(const v1::ChangeMembersRequest& change, ControlDone done);

  // As in Proposals. The caller must answer what it takes.
  std::optional<Proposals::Pending> Take(LogIndex index) { return proposals_.Take(index); }
  std::map<LogIndex, Proposals::Pending> TakeAll() { return proposals_.TakeAll(); }
  bool idle() const { return proposals_.size() == 0; }

 private:
  Result<consensus::Proposed> ProposeEntry(v1::LogEntry entry,
                                           std::span<const CallTicket> calls = {});
  Result<consensus::Proposed> ProposeCommand(v1::Control control);

  ReplicaState& replica_;
  ShardTables& tables_;
  Random& random_;
  EarliestTime earliest_time_;
  ShardClock clock_;
  Proposals proposals_;
};

}  // namespace etalon::storage
