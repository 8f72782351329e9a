// Keeps apart the replicas of a shard whose histories have forked, through a forced recovery or
// through disks that have gone back in time. Raft assumes one history, so it would let either side
// take the other's term and overwrite its log. Core executor only.
#pragma once

#include <cstdint>
#include <set>

#include "common/ids.h"
#include "common/logger.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/state_machine.h"
#include "engine/consensus/consensus.h"
#include "engine/consensus/payload.h"
#include "engine/log/log.h"
#include "env/disk.h"
#include "etalon/v1/peer.pb.h"

namespace etalon::storage {

class HistoryFence {
 public:
  enum class Verdict : std::uint8_t {
    kAccept,
    kDrop,
    kDefer,           // The histories cannot be compared yet. The leader will send it again.
    kMissedRecovery,  // An administrator has chosen the sender's history over this one.
  };

  // Both must outlive the fence and the disk's jobs.
  HistoryFence(Disk& disk, Logger& log) : disk_(disk), log_(log) {}

  // Closes the fence if it was closed before a restart, and no forced recovery has followed.
  // `log` is as recovered.
  Status Load(const bucket::StateMachine& state, const log::SegmentedLog& log);

  // Judges a message before Raft sees it. A `stuck` replica cannot apply its committed entries, so
  // only its state is compared.
  Verdict Judge(const v1::RaftMessage& message, const bucket::StateMachine& state,
                const consensus::RaftStatus& raft, bool stuck, SteadyTime now);

  // This replica and its leader have committed different entries. Either may hold acknowledged
  // writes, so it keeps its data, and exchanges no more messages.
  void Close(const bucket::StateMachine& state);
  bool closed() const { return closed_; }

  // Whether this replica may have writes that the shard's leader lacks.
  bool HasDiverged(Duration since_leader, SteadyTime now) const;

 private:
  bool AwaitsApply(const consensus::PayloadHeader& header, const bucket::StateMachine& state,
                   LogIndex commit) const;

  Disk& disk_;
  Logger& log_;
  bool closed_ = false;
  LogIndex replay_index_;  // The last entry that was committed before the restart, and its term.
  Term replay_term_;
  std::set<MemberId> foreign_;  // Their latest term was on the other side of a forced recovery.
  SteadyTime stale_leader_until_ = SteadyTime::min();
};

}  // namespace etalon::storage
