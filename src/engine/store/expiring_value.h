// The stored values of a space with a TTL: be64(expiry in milliseconds since 1970), then the value.
// From format 7 on, if the highest bit of the expiry is set, be64(period) precedes the value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/bytes.h"
#include "common/status.h"

namespace etalon::store {

inline constexpr std::size_t kMaxExpiryBytes = 16;
inline constexpr std::uint64_t kHasPeriodBit = std::uint64_t{1} << 63U;

struct ExpiringValue {
  std::string_view value;
  std::uint64_t expires_at_millis = 0;  // 0 means never.
  std::uint64_t period = 0;             // The v1::TtlPeriod that may correct the expiry, if any.
};

inline std::string EncodeExpiringValue(const ExpiringValue& record) {
  std::string stored;
  stored.reserve(kMaxExpiryBytes + record.value.size());
  PutBe64(&stored, record.expires_at_millis | (record.period != 0 ? kHasPeriodBit : 0));
  if (record.period != 0) PutBe64(&stored, record.period);
  stored.append(record.value);
  return stored;
}

// Whether the value has a period, if it is of a space with a TTL.
inline bool MayHavePeriod(std::string_view stored) {
  std::uint64_t expiry = 0;
  return GetBe64(&stored, &expiry) && expiry >= kHasPeriodBit;
}

// The result is a view into `stored`.
inline Result<ExpiringValue> DecodeExpiringValue(std::string_view stored) {
  ExpiringValue record{stored};
  if (GetBe64(&record.value, &record.expires_at_millis) &&
      (record.expires_at_millis < kHasPeriodBit || GetBe64(&record.value, &record.period))) {
    record.expires_at_millis &= ~kHasPeriodBit;
    return record;
  }
  return DataLoss("a record of a space with a TTL has no expiry");
}

}  // namespace etalon::store
