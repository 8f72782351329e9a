// The parts of a replica on which calls, transfers and sweeps rely. Each interface has one
// implementation in the product, which owns the state behind it, and a fake in testing/.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "etalon/v1/log.pb.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_context.h"

namespace etalon::storage {

// The applied state, and whether this replica may answer from it.
class ReplicaView {
 public:
  virtual ~ReplicaView() = default;
  virtual const bucket::StateMachine& State() const = 0;
  virtual const store::Store& Store() const = 0;
  // True if it leads and has applied an entry of its term.
  virtual bool IsLeader() const = 0;
  // NON_MASTER, with the current term and the leader (if known) as its hint.
  virtual Status NotLeader() const = 0;
  // True after a restart, until the entries that its own log marks as committed are applied again.
  virtual bool Replaying() const = 0;
  // Of a leader: a read of applied state is linearizable now.
  virtual bool HasLease() const = 0;
  // Done when a read of applied state is linearizable, or with a failure at the deadline.
  virtual void ReadBarrier(Deadline deadline, UniqueFunction<void(Status)> done) = 0;
};

// Whether the replica can take more data, and how fast.
class WriteAdmission {
 public:
  virtual ~WriteAdmission() = default;
  // OK, or why no write can be taken now (disk full, handing over, retired).
  virtual Status WritesAllowed() const = 0;
  // The same for a delete, which may use reserved disk space because it frees more.
  virtual Status DeletesAllowed() const = 0;
  // Whether no other replica might apply a write for which this one cannot read the records.
  virtual bool MustCheckReads() const { return false; }
  // As Store::Pressure, for whatever falls behind the writes.
  virtual double WritePressure() const = 0;
  // Free space beyond what is kept for client writes.
  virtual std::uint64_t SpareBytes() const = 0;
};

// Appends entries to the log, and knows the times that the next entry would carry.
class Proposer {
 public:
  // The position of a proposed entry in the log.
  struct Position {
    LogIndex index;
    Term term;
  };

  virtual ~Proposer() = default;
  // On a leader, the log time that an entry proposed now would get.
  virtual LogTime NextLogTime() const = 0;
  // The same for the collection time. Nullopt on a follower, below format 6, while too few wall
  // clocks are known, and while a jump is about to be undone.
  virtual std::optional<UnixTime> NextCollectionTime() const = 0;
  // A TTL that is given now counts from this time, or from a later collection time.
  virtual UnixTime TtlBase() const = 0;
  // On a leader, as ShardClock::SecondLatestClock. Zero if that is unknown.
  virtual UnixTime WallTime() const = 0;

  // Proposes one entry. On success the tickets are taken, and OnOutcome or OnLost follows for each
  // of them; on failure they are left as they are.
  virtual Status ProposeCalls(std::vector<CallTicket>& tickets) = 0;
  // Appends `control` to the log. If that succeeds, `done` is called later with the command's
  // outcome, with NON_MASTER if another entry replaced it, or with OUTCOME_UNKNOWN.
  virtual Result<Position> Append(v1::Control control, ControlDone done) = 0;
  // The same, but it always calls `done` once, possibly from within. All commands are idempotent.
  virtual void ProposeControl(v1::Control control, ControlDone done) = 0;
};

// A constructor keeps the references that its class uses. The parts must outlive that object.
struct ReplicaParts {
  ReplicaContext& context;
  ReplicaView& replica;
  const WriteAdmission& admission;
  Proposer& proposer;
};

}  // namespace etalon::storage
