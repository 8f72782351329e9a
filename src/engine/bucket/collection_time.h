// The rules that tie request IDs to collection time (docs/internals/time.md).
//
// A shard forgets an ID by its log time, and rejects a late attempt by its collection time. The
// collection time advances by a fixed amount with each millisecond of log time, and otherwise only
// jumps ahead. So a shard can compute how long to keep an ID until it is certain to have expired.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

// How far ahead an expiry may be: the longest TTL, and as much again for wrong clocks.
inline constexpr std::chrono::minutes kMaxExpiryAhead{20};
// A wall clock that differs from the collection time by more than this raises CLOCK_SKEW.
inline constexpr std::chrono::seconds kToleratedSkew{5};

// The lowest collection time at log time `to`, if it was `time` at log time `from`.
UnixTime CollectionTimeAt(UnixTime time, LogTime from, LogTime to);

// Whether a write whose ID is unknown may be applied at collection time `now`. Fails with
// REQUEST_EXPIRED or CLOCK_SKEW. Unless `now` is `current`, that is, was just compared with wall
// clocks, any expiry after it is UNAVAILABLE. An expiry up to `floor` counts as passed, because a
// restored backup may contain the write.
Status CheckExpiry(const v1::RequestId& id, UnixTime now, UnixTime floor, bool current);

// The log time after which both the TTL and the expiry of the ID have passed.
std::uint64_t RetentionMillis(const v1::RequestId& id, UnixTime now);

// Whether the collection time `now` is more than kToleratedSkew ahead of the wall clocks. A zero
// `wall` is unknown.
bool IsAheadOfClocks(UnixTime now, UnixTime wall);

// Fails with CLOCK_SKEW if a record with this expiry would be absent at once, only because `now` is
// ahead of the wall clocks. A leader checks this before it logs a write.
Status CheckAbsoluteExpiry(UnixTime expiry, UnixTime wall, UnixTime now);

// The retryable failure of a call that needs the time while the leader does not know it.
Status WaitingForClocks();

}  // namespace etalon::bucket
