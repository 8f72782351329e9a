#include "engine/bucket/collection_time.h"

#include <algorithm>
#include <string>

#include "engine/bucket/time_ranges.h"
#include "proto/request_ttl.h"

namespace etalon::bucket {
namespace {

// This is below real time even on a monotonic clock that runs 5 % fast, so a collection time that
// is ahead returns to the wall clocks. It is part of the data format.
constexpr std::uint64_t kMicrosPerLogMilli = 940;
// The journal has one list for each entry and retention, so retentions are rounded up to this.
constexpr std::uint64_t kRetentionStepMillis = 256;

std::string SecondsText(UnixTime::duration duration) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(duration).count()) + " s";
}

}  // namespace

UnixTime CollectionTimeAt(UnixTime time, LogTime from, LogTime to) {
  if (to <= from) return time;
  const std::uint64_t millis = std::min(to.value() - from.value(), kMaxUnixMicros / 1000);
  return FromUnixMicros(UnixMicros(time) + millis * kMicrosPerLogMilli);
}

Status WaitingForClocks() {
  return Unavailable(Reason::kNone,
                     "the leader is waiting for the wall clocks of its followers and of a router "
                     "of version 0.3.0 or later");
}

RequestExpiry ExpiryOf(const v1::RequestId& id, const v1::RequestFence& fence) {
  const std::uint64_t millis = id.expires_at_millis();
  const std::uint64_t era = millis / kEraMillis;
  if (era > fence.era()) return {0, FromUnixMillis(millis)};
  return {era, FromUnixMillis(millis % kEraMillis)};
}

Status CheckExpiry(const v1::RequestId& id, UnixTime now, UnixTime floor,
                   const v1::RequestFence& fence, bool current) {
  const auto [era, expiry] = ExpiryOf(id, fence);
  if (era < fence.era() && expiry > now && Covers(fence.expiries(), UnixMillis(expiry))) {
    if (!current) return WaitingForClocks();
    return FailedPrecondition(
        Reason::kRequestExpired,
        "a write with this request ID may have been applied while the clocks "
        "were ahead, so this attempt was not applied. If the ID is new, let "
        "the client library choose its expiry",
        {.number = fence.era() * kEraMillis + UnixMillis(std::max(now, floor))});
  }
  if (now < floor && expiry <= floor) {
    return FailedPrecondition(Reason::kRequestExpired,
                              "the backup that this collection was restored from may contain a "
                              "write with this request ID, so this attempt was not applied. If the "
                              "ID is new, use a longer TTL or try again later",
                              {.number = era * kEraMillis + UnixMillis(floor)});
  }
  if (expiry <= now) {
    return FailedPrecondition(Reason::kRequestExpired,
                              "the request ID expired " + SecondsText(now - expiry) +
                                  " ago by the shard's time, so this attempt was not applied. If "
                                  "the ID is new, check the clocks of the client and the storages",
                              {.number = era * kEraMillis + UnixMillis(now)});
  }
  if (!current) return WaitingForClocks();
  if (expiry - std::max(now, floor) <= kMaxExpiryAhead) return OkStatus();
  return FailedPrecondition(Reason::kClockSkew,
                            "the request ID expires in " + SecondsText(expiry - now) +
                                " by the shard's time, and the limit is " +
                                SecondsText(kMaxExpiryAhead) +
                                ". Check the clocks of the client, the routers and the storages",
                            {.number = UnixMillis(now)});
}

bool IsAheadOfClocks(UnixTime now, UnixTime wall) {
  return wall != UnixTime() && now - wall > kToleratedSkew;
}

Status CheckAbsoluteExpiry(UnixTime expiry, UnixTime wall, UnixTime now) {
  if (!IsAheadOfClocks(now, wall) || expiry <= wall || expiry > now) return OkStatus();
  return FailedPrecondition(Reason::kClockSkew,
                            "the record would expire at once, because the shard's time is " +
                                SecondsText(now - wall) +
                                " ahead of the wall clocks. Nothing was changed. See the alert "
                                "CLOCK_SKEW",
                            {.number = UnixMillis(now)});
}

Status CheckHonored(const v1::Expiry& expiry, std::uint64_t default_ttl_millis, UnixTime wall,
                    UnixTime now) {
  if (wall == UnixTime() || now - wall <= kMaxHonoredSkew) return OkStatus();
  const bool expires = expiry.has_at_millis() ? FromUnixMillis(expiry.at_millis()) > wall
                                              : !expiry.never() && (expiry.has_ttl_millis() ||
                                                                    default_ttl_millis != 0);
  if (!expires) return OkStatus();
  return FailedPrecondition(
      Reason::kClockSkew,
      "the record would expire at the wrong time, because the shard's time is " +
          SecondsText(now - wall) +
          " ahead of the wall clocks. Nothing was changed. If the clocks are "
          "right, run `etalonctl set-time-back`",
      {.number = UnixMillis(now)});
}

Status CheckClientClock(const v1::Expiry& expiry, const v1::RequestId& id, UnixTime now) {
  const UnixTime id_expiry = FromUnixMillis(id.expires_at_millis());
  const UnixTime client = id_expiry - std::chrono::milliseconds(TtlMillis(id));
  const UnixTime at = FromUnixMillis(expiry.at_millis());
  if (!expiry.has_at_millis() || now - id_expiry <= kMaxHonoredSkew || at <= client || at > now) {
    return OkStatus();
  }
  return FailedPrecondition(Reason::kClockSkew,
                            "the record would expire at once, because the shard's time is " +
                                SecondsText(now - client) +
                                " ahead of the client's clock. Nothing was changed. Check the "
                                "clocks of the client and the servers",
                            {.number = UnixMillis(now)});
}

std::uint64_t RetentionMillis(const v1::RequestId& id, UnixTime expiry, UnixTime now) {
  if (expiry <= now) return TtlMillis(id);
  const std::uint64_t micros = UnixMicros(expiry) - UnixMicros(now);
  const std::uint64_t steps = micros / (kMicrosPerLogMilli * kRetentionStepMillis) + 1;
  return std::max(TtlMillis(id), steps * kRetentionStepMillis);
}

}  // namespace etalon::bucket
