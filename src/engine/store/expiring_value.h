// The stored values of a space with a TTL: be64(expiry in milliseconds since 1970), then the value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/bytes.h"
#include "common/status.h"

namespace etalon::store {

inline constexpr std::size_t kExpiryBytes = 8;

struct ExpiringValue {
  std::string_view value;
  std::uint64_t expires_at_millis = 0;  // 0 means never.
};

inline std::string EncodeExpiringValue(const ExpiringValue& record) {
  std::string stored;
  stored.reserve(kExpiryBytes + record.value.size());
  PutBe64(&stored, record.expires_at_millis);
  stored.append(record.value);
  return stored;
}

// The result is a view into `stored`.
inline Result<ExpiringValue> DecodeExpiringValue(std::string_view stored) {
  ExpiringValue record{stored};
  if (GetBe64(&record.value, &record.expires_at_millis)) return record;
  return DataLoss("a record of a space with a TTL has no expiry");
}

}  // namespace etalon::store
