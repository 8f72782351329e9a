// The rules that tie request IDs to collection time (docs/internals/time.md).
//
// A shard forgets an ID by its log time, and rejects a late attempt by its collection time. The
// collection time advances by a fixed amount with each millisecond of log time. So a shard can
// compute how long to keep an ID until it is certain to have expired. If the time goes back, a
// fence rejects the IDs for which that no longer holds.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

// How far ahead an expiry may be: the longest TTL, and as much again for wrong clocks.
inline constexpr std::chrono::minutes kMaxExpiryAhead{20};
// A wall clock that differs from the collection time by more than this raises CLOCK_SKEW.
inline constexpr std::chrono::seconds kToleratedSkew{5};
// From format 7 on, writes that set an expiry are rejected while the collection time is further
// ahead of the wall clocks than this.
inline constexpr std::chrono::seconds kMaxHonoredSkew{60};

// A jump is confirmed after this much log time: ten minutes, and a margin for fast monotonic clocks
// and for noticing the correction. It is part of the data format.
inline constexpr std::chrono::milliseconds kConfirmAfter = std::chrono::minutes(12);

// The expiry of a request ID of era n has n times this added to it. A client takes it over with the
// time in REQUEST_EXPIRED, and so passes a fence without knowing of eras.
inline constexpr std::uint64_t kEraMillis = 100'000'000'000'000;

struct RequestExpiry {
  std::uint64_t era = 0;
  UnixTime time;
};

// An era that the shard has not reached is taken for an expiry far ahead.
RequestExpiry ExpiryOf(const v1::RequestId& id, const v1::RequestFence& fence);

// The lowest collection time at log time `to`, if it was `time` at log time `from`.
UnixTime CollectionTimeAt(UnixTime time, LogTime from, LogTime to);

// Whether a write whose ID is unknown may be applied at collection time `now`. Fails with
// REQUEST_EXPIRED or CLOCK_SKEW. Unless `now` is `current`, that is, was just compared with wall
// clocks, any expiry after it is UNAVAILABLE. An expiry up to `floor` counts as passed, because a
// restored backup may contain the write, and so does one that `fence` covers.
Status CheckExpiry(const v1::RequestId& id, UnixTime now, UnixTime floor,
                   const v1::RequestFence& fence, bool current);

// The log time after which both the TTL of the ID and `expiry` have passed.
std::uint64_t RetentionMillis(const v1::RequestId& id, UnixTime expiry, UnixTime now);

// Whether the collection time `now` is more than kToleratedSkew ahead of the wall clocks. A zero
// `wall` is unknown.
bool IsAheadOfClocks(UnixTime now, UnixTime wall);

// Fails with CLOCK_SKEW if a record with this expiry would be absent at once, only because `now` is
// ahead of the wall clocks. A leader checks this before it logs a write.
Status CheckAbsoluteExpiry(UnixTime expiry, UnixTime wall, UnixTime now);

// Fails with CLOCK_SKEW if a put with this expiry, which is empty for the default, would end at a
// wrong time because `now` is more than kMaxHonoredSkew ahead of the wall clocks.
Status CheckHonored(const v1::Expiry& expiry, std::uint64_t default_ttl_millis, UnixTime wall,
                    UnixTime now);

// For an ID that has expired by `now`. Fails with CLOCK_SKEW if this expiry has passed too,
// although it was in the future when the client made the ID. The client would otherwise raise the
// expiry of the ID, and write a record that is absent at once.
Status CheckClientClock(const v1::Expiry& expiry, const v1::RequestId& id, UnixTime now);

// The retryable failure of a call that needs the time while the leader does not know it.
Status WaitingForClocks();

}  // namespace etalon::bucket
