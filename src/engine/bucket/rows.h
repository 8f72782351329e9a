// Buckets of one shard, as its replicated state knows them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/time.h"

namespace etalon::bucket {

// No shard has more buckets.
inline constexpr std::uint64_t kModulusCap = std::uint64_t{1} << 20;

// docs/internals/buckets.md has the transition table. Numbers are the wire's and the disk's
// (log.proto, BucketStatus).
enum class RowStatus : std::uint8_t {
  kActive = 1,
  kPinned = 2,
  kSending = 3,
  kSent = 4,
  kReceiving = 5,
  kGarbage = 6,
  kQuarantined = 7,
};

std::string_view RowStatusName(RowStatus status);  // "ACTIVE"

constexpr bool IsWritable(RowStatus s) {
  return s == RowStatus::kActive || s == RowStatus::kPinned;
}
constexpr bool IsReadable(RowStatus s) { return IsWritable(s) || s == RowStatus::kSending; }

// A bucket that is here. Its number is at the shard's level.
struct Row {
  RowStatus status = RowStatus::kActive;
  Epoch epoch = {};
  TransferId transfer = {};  // empty: none
  Epoch own_seen = {};       // QUARANTINED: the proof of a newer owner
  bool operator==(const Row&) const = default;
};

// Kept per bucket, even without a row.
struct Marks {
  Epoch own = {};         // highest epoch that this shard activated
  Epoch left_epoch = {};  // of its last SENT
  TransferId left = {};
  ShardUid left_to = {};
  bool operator==(const Marks&) const = default;
};

struct BucketEpoch {
  std::uint32_t bucket = 0;
  Epoch epoch = {};
  bool operator==(const BucketEpoch&) const = default;
};

// Where a transfer of ours goes. Its phase is the status of its rows.
struct Outgoing {
  TransferId id = {};
  ShardUid target = {};
  std::uint8_t level = 0;             // when it opened
  std::vector<BucketEpoch> set = {};  // sorted by bucket; epochs e
  std::string split_task = {};        // empty: a move
  LogIndex sending_index = {};        // of the SENDING entry; 0 before
  // Its writes are journaled (forward_journal.h), so a new leader can continue it.
  bool resumable = false;
  LogIndex forwarded_index = {};  // The journal starts after this index.
  std::uint64_t sent_bytes = 0;   // What the source had sent at that time.
  // The first entry of a new term since the transfer opened or its journal was last trimmed. No
  // leader sends chunks while it is set, so a target cannot have writes from this index on.
  LogIndex interrupted_at = {};
  UnixTime frozen_at = {};  // The collection time of the SENDING entry.
  bool operator==(const Outgoing&) const = default;
};

// How far a resumable transfer has come. The target has no record at or above the watermark, and
// has every write up to the source's `forwarded_index` below it.
struct CopyPosition {
  Term source_term = {};  // Of the leader that may send chunks. 0 means the one that opened it.
  std::string watermark = {};
  LogIndex forwarded_index = {};
  LogIndex source_index = {};  // The target has no write of a later entry. 0 below format 6.
  bool operator==(const CopyPosition&) const = default;
};

// As v1::HistoryDigest.
struct History {
  Term term = {};
  std::uint64_t digest = 0;
  LogIndex last_index = {};
  bool operator==(const History&) const = default;
};

// What arrives. `set` is as the source named it (its level, its epochs e); the rows here are at our
// own level with e+1.
struct Incoming {
  TransferId id = {};
  std::uint8_t level = 0;
  std::vector<BucketEpoch> set = {};
  std::uint64_t next_number = 1;  // of the chunk to be applied next
  std::uint64_t hash = 0;         // ChainChunk over all applied chunks
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  bool prepared = false;
  // What arrived is not what the source sent: takes no more chunks; the source must abort.
  bool mismatch = false;
  bool split = false;
  CopyPosition position = {};
  History source_history = {};  // Format 7: that of the last chunk.

  // Only chunks of this term of the source are applied.
  Term source_term() const { return position.source_term ? position.source_term : id.term; }
  bool operator==(const Incoming&) const = default;
};

enum class SplitState : std::uint8_t {
  kPreparing,
  kCopying,
  kFencing,
  kCommitted,
  kDone,
  kAborted
};

struct SplitTask {
  std::string task = {};
  ShardUid target = {};
  SplitState state = SplitState::kPreparing;
  LogIndex t_switch = {};  // index of the SENDING that led to SENT; 0 before
  LogIndex fence = {};     // index of the SENDING under way, while Fencing
  TransferId transfer = {};
  std::string why = {};  // Aborted
  bool operator==(const SplitTask&) const = default;
};

// The hash of a chunk sequence, from 0: both sides fold every chunk's number and CRC, the last
// one's too. Its counts: `records` of all ChunkRecords, tombstones too; `bytes` of their keys and
// values.
std::uint64_t ChainChunk(std::uint64_t hash, std::uint64_t number, std::uint32_t crc);

}  // namespace etalon::bucket
