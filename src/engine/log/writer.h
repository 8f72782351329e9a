// Puts records into segment files: allocation ahead, group commit, removal of old segments,
// patience with a full disk.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "common/logger.h"
#include "common/random.h"
#include "common/status.h"
#include "common/unique_function.h"
#include "engine/log/format.h"
#include "env/clock.h"
#include "env/disk.h"
#include "env/executor.h"
#include "env/task_scope.h"

namespace etalon::log {

// What recovery leaves to the writer.
struct Tail {
  struct Segment {
    std::uint64_t salt = 0;
    std::uint64_t end = 0;            // of its last record
    std::uint64_t last_sequence = 0;  // Of its last durable record. 0 if it has none.
  };
  std::map<std::uint32_t, Segment> segments;  // those with records, consecutive
  std::uint64_t last_sequence = 0;
  // The last group, as far as it is in the last segment: nothing tells whether it is durable.
  std::uint64_t group_offset = 0;
  std::string group;
  std::vector<std::string> leftovers;  // paths of unfinished files
};

// Threads: core executor only. Handlers run as tasks of it, never from inside a call.
class SegmentWriter {
 public:
  struct Handlers {
    UniqueFunction<void()> ready;  // what was recovered is durable
    // A group is durable: its highest sync number, or 0, and how long the disk took for it.
    UniqueFunction<void(std::uint64_t number, Duration took)> written;
    UniqueFunction<void(const Status&)> failed;  // once; nothing is written any more
  };

  SegmentWriter(Disk& disk, Executor& executor, const Clock& clock, Random random, Logger& logger,
                std::string dir, std::uint64_t segment_bytes, Tail tail);

  void Start(Handlers handlers);
  // Before Start, which repeats the job and reports its failure.
  void SyncRecovered() {
    disk_.Submit(BuildStart(), [](const Status&) {});
  }

  // Whether the next record, with a payload of that size, needs a new segment (and so a
  // Content::start).
  bool MustRoll(std::uint64_t payload_size) const;
  // Queues one record and returns its place. *payload lives until IsWritten. Without sync the
  // record waits for the next one that has it; `number` is told by `written` if it has.
  Position Append(const std::string* payload, bool roll, bool sync, std::uint64_t number);
  bool IsWritten(Position record) const {
    return queue_.empty() || record < queue_.front().position;
  }

  // Segment that the last appended record is in; 0 when there is none.
  std::uint32_t current() const { return current_; }
  // Removes the segments below, oldest first, once the record `after` is durable.
  void DropBelow(std::uint32_t segment, Position after);

  // The oldest segment that is on the disk, and the oldest that is not about to be removed.
  std::uint32_t oldest() const { return segments_.empty() ? 1 : segments_.begin()->first; }
  std::uint32_t oldest_kept() const {
    return drops_.empty() ? oldest() : std::max(oldest(), drops_.back().below);
  }
  // Of the segment's last durable record. 0 if it has none.
  std::uint64_t LastSequenceOf(std::uint32_t segment) const;

  Status health() const;
  // From a task: ends the writer.
  void Fail(const Status& status);
  std::uint64_t pending_bytes() const { return pending_bytes_; }
  std::uint64_t size_bytes() const { return written_bytes_ + pending_bytes_; }
  // The oldest segment from which on the records take at most `max_bytes`; at most current().
  std::uint32_t OldestWithin(std::uint64_t max_bytes) const;

  std::string Path(std::uint32_t segment) const { return dir_ + "/" + SegmentName(segment); }
  // Of a segment that has written records.
  std::uint32_t SaltCrcOf(std::uint32_t segment) const;

 private:
  struct Queued {
    std::uint64_t sequence;
    Position position;
    const std::string* payload;
    bool sync;
    std::uint64_t number;
    std::uint64_t end() const { return position.offset + RecordBytes(payload->size()); }
  };
  struct Drop {
    std::uint32_t below;
    Position after;
  };
  // One kind of job: its last failure, and how long to wait before it is tried again.
  struct Activity {
    Status status;
    Backoff backoff{std::chrono::milliseconds(50), std::chrono::seconds(2)};
  };

  // Runs the job that `build` makes, again and again while the disk is full.
  void Run(Activity& activity, UniqueFunction<DiskJob()> build, UniqueFunction<void()> done);
  void Completed(Activity& activity, UniqueFunction<DiskJob()> build, UniqueFunction<void()> done,
                 const Status& status);
  DiskJob BuildStart() const;
  std::uint64_t SizeOf(std::uint32_t number) const;
  void Allocate();
  DiskJob BuildSegment(std::uint32_t number, std::uint64_t salt) const;
  void Pump();
  DiskJob BuildGroup(std::size_t records) const;
  void GroupDone(std::size_t records);
  void RemoveNext();
  void Release(DiskJob job, std::uint32_t removed);

  Disk& disk_;
  Executor& executor_;
  const Clock& clock_;
  Random random_;
  Logger& logger_;
  const std::string dir_;
  const std::uint64_t segment_bytes_;
  const std::vector<std::string> leftovers_;
  const std::uint64_t recovered_group_offset_;
  std::string recovered_group_;  // until it is written again
  Handlers handlers_;

  std::map<std::uint32_t, Tail::Segment> segments_;  // allocated; consecutive
  std::uint32_t recovered_tail_;  // last segment of the life before, until it is cut; 0 = none
  std::uint32_t allocated_;       // highest segment that may be written to
  std::uint32_t current_;
  bool current_is_open_ = false;  // of this life, so it may take more records
  std::uint64_t end_ = 0;         // of the last record in current_
  const std::uint64_t recovered_sequence_;
  std::uint64_t last_sequence_;
  std::uint64_t durable_sequence_;
  std::uint64_t sync_sequence_ = 0;  // of the last record that must become durable
  std::uint64_t written_bytes_ = 0;  // of all segments, up to their last records
  std::uint64_t pending_bytes_ = 0;
  std::deque<Queued> queue_;  // the front ones are in the job in flight
  std::deque<Drop> drops_;

  Activity start_;
  Activity allocate_;
  Activity write_;
  Activity remove_;
  bool allocating_ = false;
  bool writing_ = false;
  SteadyTime group_at_;  // when the disk was given the group in flight
  bool removing_ = false;
  Status failure_;
  TaskScope tasks_;
};

}  // namespace etalon::log
