#include "engine/bucket/time_ranges.h"

#include <algorithm>

namespace etalon::bucket {
namespace {

// Steady writes then keep extending one range.
constexpr std::uint64_t kJoinedGapMillis = 1000;

std::uint64_t GapBetween(std::uint64_t last, std::uint64_t first) {
  return first > last ? first - last : 0;
}

void JoinCloseRanges(TimeRanges& ranges) {
  const auto gap_before = [&ranges](int i) {
    return GapBetween(ranges[i - 1].last_millis(), ranges[i].first_millis());
  };
  while (ranges.size() > 1) {
    int closest = 1;
    for (int i = 2; i < ranges.size(); ++i) {
      if (gap_before(i) < gap_before(closest)) closest = i;
    }
    if (gap_before(closest) > kJoinedGapMillis && ranges.size() <= kMaxTimeRanges) return;
    v1::TimeRange& kept = ranges[closest - 1];
    kept.set_last_millis(std::max(kept.last_millis(), ranges[closest].last_millis()));
    ranges.DeleteSubrange(closest, 1);
  }
}

}  // namespace

void AddTimeRange(std::uint64_t first_millis, std::uint64_t last_millis, TimeRanges* ranges) {
  int at = ranges->size();
  while (at > 0 && ranges->Get(at - 1).first_millis() > first_millis) --at;
  if (at > 0 && GapBetween(ranges->Get(at - 1).last_millis(), first_millis) <= kJoinedGapMillis) {
    // Nearly every write ends here.
    if (last_millis <= ranges->Get(at - 1).last_millis()) return;
    ranges->Mutable(at - 1)->set_last_millis(last_millis);
  } else {
    v1::TimeRange& added = *ranges->Add();
    added.set_first_millis(first_millis);
    added.set_last_millis(last_millis);
    for (int i = ranges->size() - 1; i > at; --i) ranges->SwapElements(i, i - 1);
  }
  JoinCloseRanges(*ranges);
}

bool AddTimeRanges(const TimeRanges& more, std::uint64_t after_millis, TimeRanges* ranges) {
  bool added = false;
  for (const v1::TimeRange& range : more) {
    if (range.last_millis() <= after_millis) continue;
    AddTimeRange(std::max(range.first_millis(), after_millis + 1), range.last_millis(), ranges);
    added = true;
  }
  return added;
}

bool Covers(const TimeRanges& ranges, std::uint64_t millis) {
  return std::any_of(ranges.begin(), ranges.end(), [millis](const v1::TimeRange& range) {
    return range.first_millis() <= millis && millis <= range.last_millis();
  });
}

void MergeFence(const v1::RequestFence& more, v1::RequestFence* fence) {
  fence->set_era(std::max(fence->era(), more.era()));
  AddTimeRanges(more.expiries(), 0, fence->mutable_expiries());
}

v1::RequestFence FenceOfBackup(const v1::TimeState& state, UnixTime latest_expiry) {
  v1::RequestFence fence = state.fence();
  bool added = false;
  for (const v1::TimeJump& jump : state.jumps()) {
    added |= AddTimeRanges(jump.expiries(), UnixMillis(latest_expiry), fence.mutable_expiries());
  }
  if (added) fence.set_era(fence.era() + 1);
  return fence;
}

}  // namespace etalon::bucket
