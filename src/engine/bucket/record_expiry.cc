#include "engine/bucket/record_expiry.h"

#include <algorithm>
#include <string>

namespace etalon::bucket {
namespace {

constexpr std::string_view kUnsettled = "the shard has not logged the expiry of a record yet";

}  // namespace

Status ExpiryUnsettled() { return Aborted(Reason::kNone, std::string(kUnsettled)); }

bool IsExpiryUnsettled(const Status& status) {
  return status.code() == Code::kAborted && status.message() == kUnsettled;
}

Result<std::optional<store::ExpiringValue>> ExpiryFilter::Open(SpaceId space,
                                                               std::string_view stored) const {
  if (!HasTtl(space)) return std::optional(store::ExpiringValue{stored});
  ETALON_ASSIGN_OR_RETURN(const store::ExpiringValue record, store::DecodeExpiringValue(stored));
  if (record.expires_at_millis == 0) return std::optional(record);
  const UnixTime expiry = FromUnixMillis(record.expires_at_millis);
  if (expiry <= settled) return std::optional<store::ExpiringValue>();
  if (expiry <= current) return ExpiryUnsettled();
  return std::optional(record);
}

Status CheckRecordExpiry(const v1::Expiry& expiry, bool has_ttl, std::string_view space) {
  if (!has_ttl) {
    return InvalidArgument("the space \"" + std::string(space) +
                           "\" has no TTL. Use a space that was created with `ttl` in spec.spaces");
  }
  if (expiry.has_ttl_millis()) {
    if (expiry.ttl_millis() != 0 && expiry.ttl_millis() <= kMaxRecordTtlMillis) return OkStatus();
    return InvalidArgument("a TTL must be between 1 ms and 100 years");
  }
  if (expiry.has_at_millis()) {
    if (expiry.at_millis() != 0 && expiry.at_millis() <= kMaxExpiryMillis) return OkStatus();
    return InvalidArgument("an expiry must be in the years 1970 to 9999. Check its unit");
  }
  if (expiry.never() || expiry.keep()) return OkStatus();
  return InvalidArgument("an expiry must set ttl_millis, at_millis, never or keep");
}

std::uint64_t ExpiryMillis(const v1::Expiry& expiry, std::uint64_t default_ttl_millis, UnixTime now,
                           std::optional<std::uint64_t> previous) {
  if (expiry.has_at_millis()) return expiry.at_millis();
  if (expiry.never()) return 0;
  if (expiry.keep() && previous) return *previous;
  const std::uint64_t ttl = expiry.has_ttl_millis() ? expiry.ttl_millis() : default_ttl_millis;
  // Rounding up keeps the record for its whole TTL.
  return ttl == 0 ? 0 : std::min((UnixMicros(now) + 999) / 1000 + ttl, kMaxExpiryMillis);
}

}  // namespace etalon::bucket
