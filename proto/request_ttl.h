// The TTL of a request ID. A router must stop retrying a write before its shard forgets the ID, so
// both use this rule.
#pragma once

#include <algorithm>
#include <cstdint>

#include "etalon/v1/call.pb.h"

namespace etalon {

inline constexpr std::uint64_t kDefaultLifeMillis = 60'000;
inline constexpr std::uint64_t kMaxLifeMillis = 600'000;

// The ID's TTL, within its limits.
inline std::uint64_t TtlMillis(const v1::RequestId& id) {
  if (id.ttl_millis() == 0) return kDefaultLifeMillis;
  return std::min<std::uint64_t>(id.ttl_millis(), kMaxLifeMillis);
}

}  // namespace etalon
