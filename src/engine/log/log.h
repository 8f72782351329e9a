// The log of one replica: write-ahead log and replication log in one, as preallocated segment
// files.
//
// Format, rules of recovery and what they prove: docs/internals/formats.md, "Log segments".
//
// Durability: what Append takes is readable at once and durable when durable(number) is called with
// a number at least that of the Persist. One disk job is in flight; everything appended meanwhile
// is the next one, with one sync (group commit). A Persist is one record under one checksum: after
// a crash all of it is there or nothing, and what is there is always a prefix of what was appended.
//
// Failures: a full disk is an answer one can live with: Health() tells it, what was appended waits
// in memory, nothing is called durable, the log tries again by itself with jittered backoff. Any
// other failure of a write ends the log: failed(status) once, never durable() again, and the owner
// must end. So does a failed read of an entry that is not applied. Other damage only shows in
// Damage(), and the owner heals it by trimming the segment.
//
// Memory: Options::cache_bytes of the newest records, a few MiB of old ones that were read last, a
// Directory, plus whatever is not yet on the disk (the owner bounds it: it refuses proposals while
// Health() is not OK and watches PendingBytes()).
//
// Threads: core executor only. Callbacks run on it as tasks, never from inside a call of the log
// (but for snapshot_provider and applied); they may call the log but not destroy it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/logger.h"
#include "common/random.h"
#include "common/status.h"
#include "common/unique_function.h"
#include "engine/consensus/types.h"
#include "engine/log/directory.h"
#include "engine/log/extent_read.h"
#include "engine/log/format.h"
#include "engine/log/replay.h"
#include "engine/log/verifier.h"
#include "engine/log/writer.h"
#include "env/clock.h"
#include "env/disk.h"
#include "env/executor.h"
#include "env/task_scope.h"

namespace etalon::log {

class SegmentedLog final : public consensus::Log {
 public:
  struct Options {
    std::string dir;  // made if absent; belongs to the log alone
    std::uint64_t segment_bytes = 16u << 20;
    std::uint64_t cache_bytes = 32u << 20;
    // Open reads this many of the newest segments in full. Of an older one in which the term did
    // not change it reads only the first record; the rest is verified in the background.
    std::uint32_t verified_segments = 8;
    // Open succeeds despite damage if later records have the hard state and the end of the log. See
    // Recovered::damage.
    bool skip_damage = false;
  };

  struct Callbacks {
    // What recovered() tells is durable from now on. Until then nothing may be promised on the
    // strength of it: the last records may be known to this machine's memory only. Always called,
    // once, unless failed() is.
    UniqueFunction<void()> ready;
    // Highest number of a Persist with sync that is durable, with all before it.
    UniqueFunction<void(std::uint64_t number)> durable;
    // Entries that Read answered kNotNow for are in memory: to be read from inside this call.
    UniqueFunction<void()> fetched;
    UniqueFunction<void(Status)> failed;
    // Answers SnapshotFor, from inside it. May be empty: there is never one.
    UniqueFunction<std::optional<consensus::Snapshot>(MemberId to, LogIndex at_least)>
        snapshot_provider;
    // The index up to which the log may withhold entries that it cannot read. Empty means none.
    UniqueFunction<LogIndex()> applied = {};
  };

  // Recovers synchronously. DATA_LOSS/CORRUPT: the disk counts as lost;
  // FAILED_PRECONDITION/NEWER_FORMAT: written by a newer version. Both leave the files as they are.
  // What was trimmed away is not looked at: the owner compares First() with the index of its own
  // state.
  static Result<std::unique_ptr<SegmentedLog>> Open(Disk& disk, Executor& executor,
                                                    const Clock& clock, Random random,
                                                    Logger& logger, Options options);
  ~SegmentedLog() override;

  // Makes what Open found durable ahead of all later jobs of the disk. It is needed only for jobs
  // that rely on recovered() and are submitted before SetCallbacks.
  void SyncRecovered() { writer_->SyncRecovered(); }
  // Once, before the executor runs again.
  void SetCallbacks(Callbacks callbacks);
  // Told how long the disk took for each group that it made durable. Optional.
  void SetSyncObserver(UniqueFunction<void(Duration)> observer) {
    sync_observer_ = std::move(observer);
  }

  const Recovered& recovered() const { return recovered_; }
  // RESOURCE_EXHAUSTED/DISK_FULL while the disk has no room for what comes next; the final failure
  // after failed().
  Status Health() const { return writer_->health(); }
  // Whether every segment that Open skipped has been verified or trimmed since.
  bool Verified() const { return !directory_.NewestUnscanned(); }
  // Appended but not yet durable.
  std::uint64_t PendingBytes() const { return writer_->pending_bytes(); }
  // Whether an entry of the log is on the disk. Only after `ready`.
  bool IsDurable(LogIndex index) const {
    const std::uint64_t newer = Last().value() - index.value();
    return newer >= slots_.size() || writer_->IsWritten(slots_[slots_.size() - 1 - newer].record);
  }
  // Bytes of all segments that hold records.
  std::uint64_t SizeBytes() const { return writer_->size_bytes(); }
  std::uint64_t CachedBytes() const { return cached_bytes_; }
  const consensus::HardState& hard_state() const { return hard_state_; }

  // Entries up to here are no longer needed; drops whole segments, so First() may stay below.
  // `up_to` must be applied and committed. The files go once what is kept is durable on its own.
  void Trim(LogIndex up_to);
  // Until a restart, treats exactly the entries up to here as trimmed. `up_to` is as for Trim.
  void Withhold(LogIndex up_to) { withheld_ = std::max(withheld_, up_to); }
  // The lowest index for Trim that leaves at most `max_bytes`, or else only the newest segment.
  LogIndex EndOfExcess(std::uint64_t max_bytes) const {
    return directory_.LastBelow(writer_->OldestWithin(max_bytes));
  }

  // Removal of particular bytes. Segments are numbered in the order of writing, from 1.
  std::uint32_t NewestSegment() const { return writer_->current(); }
  // Makes later entries go to a later segment. Only after SetCallbacks.
  void Seal(std::uint32_t segment);
  // The last entry in this segment or an earlier one.
  LogIndex LastUpTo(std::uint32_t segment) const { return directory_.LastBelow(segment + 1); }
  // Trims a sealed segment and all before it. LastUpTo(segment) must qualify for Trim.
  void TrimSegments(std::uint32_t segment);
  // Whether the file of this segment or an earlier one still exists.
  bool Holds(std::uint32_t segment) const { return segment >= writer_->oldest(); }

  // As in SegmentVerifier. The damage includes what recovery and reads have met.
  using VerifiedPart = SegmentVerifier::Part;
  void Verify(std::string_view cursor, std::uint64_t max_bytes, SegmentVerifier::Done done) {
    verifier_->Verify(cursor, max_bytes, std::move(done));
  }
  std::uint32_t DamagedSegment() const { return verifier_->damaged_segment(); }
  Status Damage() const { return verifier_->damage(); }

  // consensus::Log. Read without may_wait reads from the disk in place; should that fail for an
  // entry that is not applied, it answers kAbsent and failed() follows.
  LogIndex First() const override { return std::max(directory_.base(), withheld_).Next(); }
  LogIndex Last() const override { return directory_.last(); }
  std::optional<Term> TermAt(LogIndex index) const override { return directory_.TermAt(index); }
  Answer Read(LogIndex low, LogIndex high, std::uint64_t max_bytes, bool with_data, bool may_wait,
              std::vector<consensus::Entry>* out) override;
  std::optional<consensus::Snapshot> SnapshotFor(MemberId to, LogIndex at_least) override;
  void Append(const consensus::Persist& persist) override;
  void Warn(std::string_view text) override;

 private:
  // An entry whose record is in the cache.
  struct Slot {
    Position record;
    std::string_view data;
  };
  // A record whose payload is in memory. Ordered by position; those not yet written are never
  // dropped.
  struct Cached {
    Position record;
    std::string payload;
  };
  using ReadRef = std::shared_ptr<ExtentRead>;

  SegmentedLog(Disk& disk, Executor& executor, Logger& logger, Options options);

  Result<Tail> Load();
  void Write(const consensus::Persist& persist, bool must_roll);
  void DropSegmentsBelow(std::uint32_t keep);
  // Adds the entries of the newest record of the cache.
  void Index(const Content& content);
  void Remember(Position record, std::string payload);
  void Evict();
  std::optional<std::string_view> InMemory(LogIndex index);
  ReadRef PrepareRead(LogIndex index) const;
  Status Accept(ReadRef read);
  Status ReadInPlace(LogIndex index);
  void Fetch(LogIndex index);
  void VerifyNext();
  // Calls `then` with the result of Accept.
  void ReadInPool(const ReadRef& read, ReadPriority priority, UniqueFunction<void(Status)> then);
  // After a failed read of that entry. Withholds it, or else returns the failure that ends the log.
  Status GiveUp(LogIndex index, const Status& failure);
  void FailLater(Status status);

  Disk& disk_;
  Executor& executor_;
  Logger& logger_;
  const Options options_;
  Callbacks callbacks_;
  UniqueFunction<void(Duration)> sync_observer_;
  Recovered recovered_;

  Directory directory_;
  LogIndex withheld_;
  consensus::HardState hard_state_;
  std::deque<Slot> slots_;  // The newest entries, up to Last().
  std::deque<Cached> cache_;
  std::uint64_t cached_bytes_ = 0;

  std::set<Position> fetching_;  // The extents that the read pool is reading.
  std::list<ReadRef> fetched_;   // The most recently used first.
  std::vector<ReadRef> lent_;    // Keeps the views of the last Read alive.

  std::unique_ptr<SegmentWriter> writer_;
  std::unique_ptr<SegmentVerifier> verifier_;
  TaskScope tasks_;
};

}  // namespace etalon::log
