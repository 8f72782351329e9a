// Small sets of spans of time, which may cover more than was added to them but never less.
#pragma once

#include <cstdint>

#include "common/time.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

// Sorted and disjoint.
using TimeRanges = google::protobuf::RepeatedPtrField<v1::TimeRange>;

// Above this number, the two ranges with the smallest gap are joined.
inline constexpr int kMaxTimeRanges = 8;

void AddTimeRange(std::uint64_t first_millis, std::uint64_t last_millis, TimeRanges* ranges);
// Adds the parts of `more` that are after `after_millis`, and returns whether there are any.
bool AddTimeRanges(const TimeRanges& more, std::uint64_t after_millis, TimeRanges* ranges);
bool Covers(const TimeRanges& ranges, std::uint64_t millis);

// Adds the ranges and the era of `more`.
void MergeFence(const v1::RequestFence& more, v1::RequestFence* fence);

// The request IDs that a backup of this state may contain although they expire after its
// StateMachine::LatestExpiry.
v1::RequestFence FenceOfBackup(const v1::TimeState& state, UnixTime latest_expiry);

}  // namespace etalon::bucket
