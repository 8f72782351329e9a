#include "engine/bucket/record_expiry.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/store/keys.h"

namespace etalon::bucket {
namespace {

constexpr std::string_view kUnsettled = "the shard has not logged the expiry of a record yet";

}  // namespace

std::shared_ptr<const ExpiryCorrections> CorrectionsOf(const v1::TimeState& state) {
  ExpiryCorrections corrections;
  for (const v1::TtlPeriod& period : state.periods()) {
    if (period.correction_millis() != 0) corrections[period.id()] = period.correction_millis();
  }
  if (corrections.empty()) return nullptr;
  return std::make_shared<const ExpiryCorrections>(std::move(corrections));
}

Result<store::ExpiringValue> DecodeCorrected(std::string_view stored,
                                             const ExpiryCorrections* corrections) {
  Result<store::ExpiringValue> record = store::DecodeExpiringValue(stored);
  if (corrections == nullptr || !record.ok() || record->period == 0) return record;
  if (const auto found = corrections->find(record->period); found != corrections->end()) {
    // Zero would mean never.
    record->expires_at_millis -= std::min(found->second, record->expires_at_millis - 1);
    record->period = 0;
  }
  return record;
}

Status ExpiryUnsettled() { return Aborted(Reason::kNone, std::string(kUnsettled)); }

bool IsExpiryUnsettled(const Status& status) {
  return status.code() == Code::kAborted && status.message() == kUnsettled;
}

Result<std::optional<store::ExpiringValue>> ExpiryFilter::Open(SpaceId space,
                                                               std::string_view stored) const {
  if (!HasTtl(space)) return std::optional(store::ExpiringValue{stored});
  ETALON_ASSIGN_OR_RETURN(const store::ExpiringValue record,
                          DecodeCorrected(stored, corrections.get()));
  if (record.expires_at_millis == 0) return std::optional(record);
  const UnixTime expiry = FromUnixMillis(record.expires_at_millis);
  if (expiry <= settled) return std::optional<store::ExpiringValue>();
  if (expiry <= current) return ExpiryUnsettled();
  return std::optional(record);
}

std::optional<std::string> WithoutPeriod(const ExpiryFilter& filter, std::uint32_t bucket_count,
                                         std::string_view key, std::string_view stored) {
  if (filter.spaces == nullptr || !store::MayHavePeriod(stored)) return std::nullopt;
  const auto parts = store::ParseDataKey(key, bucket_count);
  if (!parts.ok() || !filter.HasTtl(parts->space)) return std::nullopt;
  const Result<store::ExpiringValue> record = DecodeCorrected(stored, filter.corrections.get());
  if (!record.ok()) return std::nullopt;
  return store::EncodeExpiringValue({record->value, record->expires_at_millis});
}

Status SpaceWithoutTtl(std::string_view space) {
  return InvalidArgument("the space \"" + std::string(space) +
                         "\" has no TTL. Use a space that was created with `ttl` in spec.spaces");
}

Status CheckRecordExpiry(const v1::Expiry& expiry, bool has_ttl, std::string_view space) {
  if (!has_ttl) return SpaceWithoutTtl(space);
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

store::ExpiringValue NewExpiry(const v1::Expiry& expiry, std::uint64_t default_ttl_millis,
                               UnixTime now, std::uint64_t period,
                               const std::optional<store::ExpiringValue>& previous) {
  if (expiry.has_at_millis()) return {{}, expiry.at_millis()};
  if (expiry.keep() && previous) return {{}, previous->expires_at_millis, previous->period};
  const std::uint64_t ttl = expiry.has_ttl_millis() ? expiry.ttl_millis() : default_ttl_millis;
  if (expiry.never() || ttl == 0) return {};
  // Rounding up keeps the record for its whole TTL.
  return {{}, std::min((UnixMicros(now) + 999) / 1000 + ttl, kMaxExpiryMillis), period};
}

}  // namespace etalon::bucket
