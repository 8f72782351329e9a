// The replicated times of a shard, and the rules by which entries change them
// (docs/internals/time.md).
//
// From format 7 on, a jump of the collection time is unconfirmed for a while. Reads use it at once,
// but nothing is deleted by it, and it is undone if the wall clocks come back.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/bucket/record_expiry.h"
#include "engine/bucket/time_ranges.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/log.pb.h"
#include "proto/format.h"

namespace etalon::bucket {

class ShardTime {
 public:
  // `header` must outlive the instance.
  explicit ShardTime(v1::StateHeader& header) : header_(header) {}

  // ---- Queries. ----
  UnixTime now() const { return FromUnixMicros(header_.collection_time_micros()); }
  const v1::TimeState& state() const { return header_.time(); }
  // The collection time without its unconfirmed jumps. Expired records are removed only by this
  // time. A new shard has no other time to go by, so its first one counts.
  UnixTime Confirmed() const;
  // Null if there are none. It is replaced whenever they change.
  const std::shared_ptr<const ExpiryCorrections>& corrections() const { return corrections_; }
  // Whether an entry at this log time, with these wall clocks, would undo or correct something.
  bool NeedsCorrection(LogTime at, UnixTime wall) const;
  // The log time for which the ID of a write that is applied now must be kept.
  std::uint64_t RetentionOf(const v1::RequestId& id) const;
  // Gives a chunk of a transfer what the target needs to know of this time.
  void Export(v1::Chunk* chunk) const;

  // ---- Changes. Those of the collection time do nothing below format 6. ----
  void OnLoaded() { IndexCorrections(); }
  // Called before the format in the header changes.
  void OnRaisingFormat(std::uint32_t format);
  // The first step of applying an entry.
  void Advance(const v1::LogEntry& entry);
  // Does nothing if the time is later already.
  void Raise(UnixTime time);
  void Import(const v1::Chunk& chunk);
  // The records of a backup arrive, without their request IDs.
  void ImportBackup(UnixTime latest_expiry, const v1::RequestFence& fence);
  // Does nothing unless the time is more than kToleratedSkew ahead of `time`.
  Status SetBack(UnixTime time);
  // Judges a request ID that the shard does not know, as CheckExpiry does, and notes its expiry.
  Status Admit(const v1::RequestId& id, bool stamped);
  // The period that a TTL which counts from `base` belongs to, or 0 if that time is confirmed.
  std::uint64_t PeriodOf(UnixTime base);
  // Whether expired records may have returned since the last call, or expiries may have changed.
  bool TakeExpiriesChanged() { return std::exchange(expiries_changed_, false); }

 private:
  bool has_time() const { return header_.version() >= kCollectionTimeFormat; }
  bool can_go_back() const { return header_.version() >= kTimeCorrectionFormat; }
  LogTime log_time() const { return LogTime(header_.log_time_millis()); }
  UnixTime floor() const { return FromUnixMicros(header_.expiry_floor_micros()); }
  // The lowest time to which the wall clocks alone can set the collection time back.
  UnixTime Lowest() const;
  bool CanUndo(UnixTime time, UnixTime wall) const;
  // Where expiries are noted that depend on the oldest `jumps` jumps.
  TimeRanges* ExpiriesAfter(int jumps);
  TimeRanges* CurrentExpiries() { return ExpiriesAfter(state().jumps_size()); }

  // `usual` is the part of a gain that is no sign of a jump.
  void RaiseBeyond(UnixTime time, UnixTime::duration usual);
  void FollowWallClocks();
  // Lowers the time, and fences those of these expiries that it has not reached then.
  void Lower(UnixTime time, const TimeRanges& expiries);
  void CorrectPeriods(UnixTime time);
  void IndexCorrections();
  void Confirm();
  void DoubtFirstTimeAfter(UnixTime confirmed);
  void RaiseFloor(UnixTime floor);
  void FenceDistantFloor();
  // Removes a jump from the list, and leaves the time as it is.
  void CloseJump(int index);

  v1::StateHeader& header_;
  UnixTime wall_;  // Of the entry that is being applied. Zero if unknown.
  std::shared_ptr<const ExpiryCorrections> corrections_;
  bool expiries_changed_ = false;
};

}  // namespace etalon::bucket
