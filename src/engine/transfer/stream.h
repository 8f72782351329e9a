// Sends the pieces of one transfer (copier.h) as numbered chunks. A chunk once cut keeps its number
// and its bytes until the target has applied it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <string_view>
#include <vector>

#include "common/random.h"
#include "common/status.h"
#include "engine/bucket/state_machine.h"
#include "engine/store/store.h"
#include "engine/transfer/copier.h"
#include "engine/transfer/move_meter.h"
#include "engine/transfer/move_pace.h"
#include "engine/transfer/rate.h"
#include "engine/transfer/throttle.h"
#include "etalon/v1/log.pb.h"
#include "etalon/v1/peer.pb.h"

namespace etalon::transfer {

struct StreamOptions {
  std::size_t chunk_bytes = kChunkBytes;  // of the largest
  std::uint64_t window_bytes = 2 << 20;   // most that may be under way to one shard
  std::uint64_t dirty_bytes = 64 << 20;   // of memory for the noted keys of all streams
  Duration resend_after = std::chrono::milliseconds(200);
  Duration resend_cap = std::chrono::seconds(2);
  double assumed_rate = 16 << 20;  // bytes per second, until measured
};

// The record chunks in flight from all streams to one shard. They are limited, because what queues
// there delays that shard's writes and the freezes of other transfers.
struct Window {
  std::uint64_t bytes = 0;
  SteadyTime acknowledged_at = SteadyTime::min();
};

class Stream {
 public:
  // What Pump wants done.
  struct Work {
    std::vector<v1::ChunkMessage> chunks;  // To be sent now.
    std::function<void()> read;  // If set, to be run in the read pool, followed by OnRead.
    bool read_yields = false;    // It may get a low CPU priority.
  };

  // Continues from what the target has applied; an empty `from` means the start. `window` is shared
  // by all streams to that shard, and outlives them, as do `outbox` and `moves`.
  Stream(const bucket::StateMachine& state, const store::Store& store,
         const bucket::Outgoing& transfer, const v1::Progress& from, StreamOptions options,
         Window& window, TableOutbox& outbox, MoveMeter& moves);
  ~Stream();

  // Inside each apply from then on, for keys of the set.
  void NoteKey(std::string_view store_key) { copier_.NoteKey(store_key); }
  void NoteRange(const store::KeyRange& range) { copier_.NoteRange(range); }

  // Sends new chunks as far as the window allows, and all unacknowledged ones again when nothing
  // was acknowledged for long. The pace limits copying, not forwarding. Starts further rounds
  // only if `may_begin_round`. Not OK: the transfer must be given up.
  Result<Work> Pump(SteadyTime now, MovePace& pace, bool may_begin_round, Random& random);
  void OnRead() { copier_.OnRead(); }

  // Takes what the target accepts.
  void SetTableFormat(std::uint32_t table_format);
  // The target has applied everything below `next_number`.
  // True: that is news.
  bool OnAcknowledged(std::uint64_t next_number, SteadyTime now);
  // The target has a new leader or lost something: send the unacknowledged again soon.
  void ResendSoon(SteadyTime now);

  // Everything has arrived but the keys noted since, and sending these takes no longer than
  // `freeze`.
  bool NearEnd(Duration freeze) const;
  // After SENDING was applied: the next chunks are the last round, ending with the last chunk.
  void Finish();

  // Whether the writers of the set must wait now, so that the transfer ends.
  bool MustPauseWrites(SteadyTime now, Duration freeze);

  SteadyTime next_at() const { return std::min(resend_at_, pump_at_); }
  // Nothing of this stream is under way, since other streams to that shard fill the window.
  bool gives_way() const { return unacknowledged_.empty() && !WindowHasRoom(); }
  // The target has acknowledged everything, so a lack of progress is not its fault.
  bool waits_for_source() const { return unacknowledged_.empty() && copier_.ready().empty(); }
  bool copied() const { return copier_.copied(); }
  bool throttles() const { return throttle_.active(); }
  std::uint64_t bytes_cut() const { return bytes_; }
  // The target has durably applied every write up to this index that it needs.
  LogIndex acknowledged_index() const { return acknowledged_index_; }
  // Sets bytes, bytes_left and eta_millis. `set_bytes` is the store's estimate for the whole set.
  void Describe(SteadyTime now, std::uint64_t set_bytes, v1::TransferInfo* info) const;

 private:
  ReadLimits Limits(const TokenBucket& budget) const;
  TableOutbox::Grant AskForTable(const MovePace& pace, SteadyTime now);
  std::uint64_t RateOfNextTable(const MovePace& pace) const;
  Duration ResendAllowance() const;
  bool WindowHasRoom() const;
  bool HasNextChunk() const;
  void Cut();

  const bucket::StateMachine& state_;
  StreamOptions options_;
  TransferId id_;
  ShardUid target_;
  Term term_;
  bool resumable_;
  Copier copier_;
  Throttle throttle_;

  struct Unacknowledged {
    v1::Chunk chunk;
    RateMeter::Mark sent;
    std::shared_ptr<const OutgoingTable> table;
    // False for a table and what follows it, which would block other streams for a long time.
    bool in_window = true;
    std::uint64_t bytes = 0;  // Of keys and values.
  };
  std::deque<Unacknowledged> unacknowledged_;
  std::size_t unsent_ = 0;  // of its tail: not sent yet
  std::uint64_t unacknowledged_bytes_ = 0;
  std::uint64_t window_bytes_ = 0;  // The part of them that is in the window.
  std::size_t unacknowledged_tables_ = 0;
  std::uint64_t acknowledged_ = 1;  // the target's next number
  std::uint64_t next_number_ = 1;   // of the chunk to be cut next
  std::uint64_t hash_ = 0;
  std::uint64_t records_ = 0;
  std::uint64_t bytes_ = 0;

  LogIndex acknowledged_index_;
  SteadyTime acknowledged_at_ = SteadyTime::min();
  // For the estimate of the time left.
  SteadyTime started_at_ = SteadyTime::max();
  std::uint64_t bytes_at_start_ = 0;

  std::uint64_t prepaid_ = 0;  // What the budget was charged for the read in flight.
  bool finishing_ = false;
  bool finished_ = false;  // the last chunk is cut
  SteadyTime pump_at_ = SteadyTime::max();

  Window& window_;
  TableOutbox& outbox_;
  MoveMeter& moves_;
  bool sends_tables_ = false;
  std::uint64_t chunk_bytes_ = options_.chunk_bytes;
  RateMeter meter_;
  Backoff resend_;
  SteadyTime resend_at_ = SteadyTime::max();
};

}  // namespace etalon::transfer
