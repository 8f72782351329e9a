#include "engine/bucket/shard_time.h"

#include <algorithm>
#include <utility>

#include "engine/bucket/collection_time.h"
#include "engine/bucket/ttl_periods.h"
#include "proto/request_ttl.h"

namespace etalon::bucket {
namespace {

using Micros = UnixTime::duration;

// Further jumps are joined with the last one.
constexpr int kMaxJumps = 16;

Micros SizeOf(const v1::TimeJump& jump) { return Micros(jump.micros()); }

void Resize(v1::TimeJump& jump, Micros size) {
  jump.set_micros(static_cast<std::uint64_t>(size.count()));
}

UnixTime WithoutLaterJumps(UnixTime time, const v1::TimeState& state) {
  for (const v1::TimeJump& jump : state.jumps()) {
    if (!jump.first()) time -= SizeOf(jump);
  }
  return time;
}

UnixTime WithoutJumps(UnixTime time, const v1::TimeState& state) {
  for (const v1::TimeJump& jump : state.jumps()) time -= SizeOf(jump);
  return time;
}

// For a state that has not noted expiries, the bound that CheckExpiry has enforced.
void AddAllExpiriesUpTo(UnixTime time, UnixTime floor, TimeRanges* ranges) {
  AddTimeRange(0, UnixMillis(std::max(time, floor) + kMaxExpiryAhead), ranges);
}

}  // namespace

// ---- Queries. ----

UnixTime ShardTime::Confirmed() const { return WithoutLaterJumps(now(), state()); }

UnixTime ShardTime::Lowest() const { return WithoutJumps(now(), state()); }

// Clocks that are far behind even the time before all jumps are wrong in another way.
bool ShardTime::CanUndo(UnixTime time, UnixTime wall) const {
  return !state().jumps().empty() && IsAheadOfClocks(time, wall) &&
         Lowest() - wall <= kConfirmAfter;
}

bool ShardTime::NeedsCorrection(LogTime at, UnixTime wall) const {
  if (wall == UnixTime()) return false;
  const UnixTime time = CollectionTimeAt(now(), log_time(), at);
  if (CanUndo(time, wall)) return true;
  return std::any_of(state().periods().begin(), state().periods().end(), [&](const auto& period) {
    const std::chrono::milliseconds correction(period.correction_millis());
    return !period.confirmed() && IsAheadOfClocks(TtlPeriods::TimeOf(period, header_) - correction,
                                                  std::max(time, wall) + kToleratedSkew);
  });
}

std::uint64_t ShardTime::RetentionOf(const v1::RequestId& id) const {
  if (!has_time()) return TtlMillis(id);
  return RetentionMillis(id, ExpiryOf(id, state().fence()).time, now());
}

void ShardTime::Export(v1::Chunk* chunk) const {
  chunk->set_collection_time_micros(header_.collection_time_micros());
  chunk->set_expiry_floor_micros(header_.expiry_floor_micros());
  if (!can_go_back() || !chunk->last()) return;
  *chunk->mutable_time() = state();
  for (v1::TtlPeriod& period : *chunk->mutable_time()->mutable_periods()) {
    if (!period.confirmed())
      period.set_time_micros(UnixMicros(TtlPeriods::TimeOf(period, header_)));
  }
}

// ---- Going ahead. ----

void ShardTime::IndexCorrections() {
  auto corrections = CorrectionsOf(state());
  if (!corrections || !corrections_ || *corrections != *corrections_) {
    corrections_ = std::move(corrections);
  }
}

void ShardTime::OnRaisingFormat(std::uint32_t format) {
  if (can_go_back() || format < kTimeCorrectionFormat) return;
  AddAllExpiriesUpTo(now(), floor(), CurrentExpiries());
}

void ShardTime::Advance(const v1::LogEntry& entry) {
  const LogTime at = std::max(log_time(), LogTime(entry.log_time_millis()));
  const UnixTime counted = CollectionTimeAt(now(), log_time(), at);
  const UnixTime at_full_rate =
      now() + FromUnixMillis(at.value() - log_time().value()).time_since_epoch();
  header_.set_log_time_millis(at.value());
  if (!has_time()) return;
  header_.set_collection_time_micros(UnixMicros(counted));
  const UnixTime stamp = FromUnixMicros(entry.collection_time_micros());
  RaiseBeyond(stamp, at_full_rate - counted);
  header_.set_settled_time_micros(std::max(
      header_.settled_time_micros(), UnixMicros(FromUnixMicros(entry.settled_time_micros()))));
  if (!can_go_back()) return;
  wall_ = FromUnixMicros(entry.wall_time_micros());
  FollowWallClocks();
  // The leader may have computed it before the time went back.
  header_.set_settled_time_micros(std::min(header_.settled_time_micros(), UnixMicros(now())));
  if (stamp == UnixTime()) return;
  FenceDistantFloor();
  // While too few clocks have reached the time, it may still be wrong.
  if (!IsAheadOfClocks(now(), stamp)) Confirm();
}

void ShardTime::Raise(UnixTime time) {
  if (!has_time() || time <= now()) return;
  RaiseBeyond(time, Micros::zero());
  if (can_go_back()) FollowWallClocks();
}

void ShardTime::RaiseBeyond(UnixTime time, Micros usual) {
  const Micros gain = time - now();
  if (gain <= Micros::zero()) return;
  // Until it gets a time, a shard counts from zero.
  const bool first = UnixMillis(now()) <= header_.log_time_millis();
  header_.set_collection_time_micros(UnixMicros(time));
  if (!can_go_back() || gain - usual <= kToleratedSkew) return;
  auto& jumps = *header_.mutable_time()->mutable_jumps();
  if (jumps.size() < kMaxJumps) jumps.Add()->set_first(first);
  v1::TimeJump& jump = *jumps.rbegin();
  Resize(jump, SizeOf(jump) + gain);
  jump.set_log_time_millis(header_.log_time_millis());
  TtlPeriods(header_).OnStep(gain);
}

TimeRanges* ShardTime::ExpiriesAfter(int jumps) {
  v1::TimeState& time = *header_.mutable_time();
  return jumps == 0 ? time.mutable_expiries() : time.mutable_jumps(jumps - 1)->mutable_expiries();
}

void ShardTime::CloseJump(int index) {
  AddTimeRanges(state().jumps(index).expiries(), 0, ExpiriesAfter(index));
  header_.mutable_time()->mutable_jumps()->DeleteSubrange(index, 1);
}

void ShardTime::Confirm() {
  const auto wait = static_cast<std::uint64_t>(kConfirmAfter.count());
  if (header_.log_time_millis() >= wait) {
    const LogTime began(header_.log_time_millis() - wait);
    while (!state().jumps().empty() && LogTime(state().jumps(0).log_time_millis()) <= began) {
      CloseJump(0);
    }
    TtlPeriods(header_).ConfirmUntil(began);
  }
  const TimeRanges& fenced = state().fence().expiries();
  if (!fenced.empty() && FromUnixMillis(fenced.Get(0).last_millis()) <= Lowest()) {
    header_.mutable_time()->mutable_fence()->mutable_expiries()->DeleteSubrange(0, 1);
  }
}

// ---- Going back. ----

void ShardTime::FollowWallClocks() {
  if (wall_ == UnixTime()) return;
  UnixTime time = now();
  TimeRanges expiries;
  if (CanUndo(time, wall_)) {
    while (!state().jumps().empty() && IsAheadOfClocks(time, wall_)) {
      const int newest = state().jumps_size() - 1;
      v1::TimeJump& jump = *header_.mutable_time()->mutable_jumps(newest);
      const Micros undone = std::min(SizeOf(jump), time - wall_);
      time -= undone;
      Resize(jump, SizeOf(jump) - undone);
      AddTimeRanges(jump.expiries(), 0, &expiries);
      jump.clear_expiries();
      if (SizeOf(jump) <= kToleratedSkew) CloseJump(newest);
    }
    Lower(time, expiries);
  }
  CorrectPeriods(std::max(time, wall_));
}

void ShardTime::Lower(UnixTime time, const TimeRanges& expiries) {
  if (time < now()) expiries_changed_ = true;
  TtlPeriods(header_).OnStep(time - now());
  header_.set_collection_time_micros(UnixMicros(time));
  header_.set_settled_time_micros(std::min(header_.settled_time_micros(), UnixMicros(time)));
  v1::RequestFence& fence = *header_.mutable_time()->mutable_fence();
  if (AddTimeRanges(expiries, UnixMillis(time), fence.mutable_expiries())) {
    fence.set_era(fence.era() + 1);
  }
  // The time may go back further, also after the fence has been passed.
  AddTimeRanges(expiries, 0, CurrentExpiries());
}

void ShardTime::CorrectPeriods(UnixTime time) {
  if (state().periods().empty()) return;
  TtlPeriods periods(header_);
  const bool withdrawn = periods.WithdrawCorrections();
  if (!periods.CorrectTo(time) && !withdrawn) return;
  expiries_changed_ = true;
  IndexCorrections();
}

Status ShardTime::SetBack(UnixTime time) {
  if (!can_go_back()) {
    return FailedPrecondition(Reason::kFormatTooOld, "setting the time back needs data format 7");
  }
  if (!IsAheadOfClocks(now(), time)) return OkStatus();
  while (!state().jumps().empty()) CloseJump(0);
  const TimeRanges expiries = state().expiries();
  Lower(time, expiries);
  CorrectPeriods(time);
  FenceDistantFloor();
  return OkStatus();
}

// ---- Transfers and backups. ----

void ShardTime::Import(const v1::Chunk& chunk) {
  const UnixTime time = FromUnixMicros(chunk.collection_time_micros());
  if (!can_go_back()) {
    Raise(time);
    return RaiseFloor(FromUnixMicros(chunk.expiry_floor_micros()));
  }
  // The IDs in a chunk age from now on, and what they have left counts from the source's time.
  RaiseBeyond(time, Micros::zero());
  // The target serves nothing of the bucket before the last chunk.
  if (!chunk.last()) return FollowWallClocks();
  RaiseFloor(FromUnixMicros(chunk.expiry_floor_micros()));
  const v1::TimeState& source = chunk.time();
  DoubtFirstTimeAfter(WithoutLaterJumps(time, source));
  // What has expired for good at the source must not return because this shard is new.
  const Micros certain = std::min(WithoutJumps(time, source), wall_) - Lowest();
  if (!state().jumps().empty() && state().jumps(0).first() && certain > Micros::zero()) {
    v1::TimeJump& first = *header_.mutable_time()->mutable_jumps(0);
    Resize(first, SizeOf(first) - std::min(certain, SizeOf(first)));
    if (SizeOf(first) <= kToleratedSkew) CloseJump(0);
  }
  // All of the source's IDs are safe at the time that this shard has now, and perhaps at no other.
  TimeRanges* const expiries = CurrentExpiries();
  if (!chunk.has_time()) AddAllExpiriesUpTo(time, floor(), expiries);
  AddTimeRanges(source.expiries(), 0, expiries);
  for (const v1::TimeJump& jump : source.jumps()) AddTimeRanges(jump.expiries(), 0, expiries);
  MergeFence(source.fence(), header_.mutable_time()->mutable_fence());
  for (const v1::TtlPeriod& period : source.periods()) {
    if (TtlPeriods(header_).Adopt(period)) expiries_changed_ = true;
  }
  IndexCorrections();
  FollowWallClocks();
}

// A shard that was created during a jump must not remove the source's records by its first time.
void ShardTime::DoubtFirstTimeAfter(UnixTime confirmed) {
  auto& jumps = *header_.mutable_time()->mutable_jumps();
  if (jumps.empty() || !jumps[0].first() || !IsAheadOfClocks(Confirmed(), confirmed) ||
      jumps.size() > kMaxJumps)
    return;
  const Micros doubtful = std::min(Confirmed() - confirmed, SizeOf(jumps[0]));
  v1::TimeJump& first = *jumps.Add();
  first.set_first(true);
  first.set_log_time_millis(jumps[0].log_time_millis());
  Resize(first, SizeOf(jumps[0]) - doubtful);
  jumps[0].set_first(false);
  Resize(jumps[0], doubtful);
  for (int i = jumps.size() - 1; i > 0; --i) jumps.SwapElements(i, i - 1);
}

void ShardTime::ImportBackup(UnixTime latest_expiry, const v1::RequestFence& fence) {
  RaiseFloor(latest_expiry);
  if (!can_go_back()) return;
  MergeFence(fence, header_.mutable_time()->mutable_fence());
  AddTimeRanges(fence.expiries(), 0, ExpiriesAfter(0));
}

void ShardTime::RaiseFloor(UnixTime floor) {
  if (!has_time() || floor <= this->floor()) return;
  header_.set_expiry_floor_micros(UnixMicros(floor));
  if (!can_go_back()) Raise(floor - kMaxExpiryAhead);
}

// New IDs are kept until the time has passed the floor, so the distance must be bounded.
void ShardTime::FenceDistantFloor() {
  if (floor() - now() <= kMaxExpiryAhead) return;
  v1::RequestFence& fence = *header_.mutable_time()->mutable_fence();
  fence.set_era(fence.era() + 1);
  AddTimeRange(0, UnixMillis(floor()), fence.mutable_expiries());
  AddTimeRange(0, UnixMillis(floor()), ExpiriesAfter(0));
  header_.clear_expiry_floor_micros();
}

// ---- Calls. ----

Status ShardTime::Admit(const v1::RequestId& id, bool stamped) {
  if (!has_time() || id.client() == 0 || id.expires_at_millis() == 0) return OkStatus();
  Status status = CheckExpiry(id, now(), floor(), state().fence(), stamped);
  if (!can_go_back() || (!status.ok() && status.reason() != Reason::kRequestExpired)) return status;
  // A rejected expiry must stay rejected too, because the client may raise it while a copy of this
  // attempt is still in flight.
  const std::uint64_t expiry = UnixMillis(ExpiryOf(id, state().fence()).time);
  AddTimeRange(expiry, expiry, CurrentExpiries());
  return status;
}

std::uint64_t ShardTime::PeriodOf(UnixTime base) {
  if (!can_go_back() || (state().jumps().empty() && !IsAheadOfClocks(base, now()))) return 0;
  // A new period can displace one with a correction.
  const bool full = state().periods_size() == TtlPeriods::kMax;
  const std::uint64_t id = TtlPeriods(header_).IdFor(base);
  if (!full) return id;
  const std::shared_ptr<const ExpiryCorrections> before = corrections_;
  IndexCorrections();
  if (corrections_ != before) expiries_changed_ = true;
  return id;
}

}  // namespace etalon::bucket
