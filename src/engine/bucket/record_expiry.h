// When records expire, and what readers see of them (docs/internals/expiry.md).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/store/expiring_value.h"
#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

// 100 years, and the end of the year 9999.
inline constexpr std::uint64_t kMaxRecordTtlMillis = std::uint64_t{36525} * 86'400'000;
inline constexpr std::uint64_t kMaxExpiryMillis = 253'402'300'799'999;

// The spaces with a TTL and their default TTLs in milliseconds, where 0 means never.
using TtlSpaces = std::map<SpaceId, std::uint64_t>;

// The failure of a read whose result depends on an expiry that is not settled. It says nothing
// about the store. The read can be repeated once the settled time has reached its `current`.
Status ExpiryUnsettled();
bool IsExpiryUnsettled(const Status& status);

// Decides which stored records one read sees. A job of the read pool can own a copy.
struct ExpiryFilter {
  std::shared_ptr<const TtlSpaces> spaces;  // Null if there are none.
  // No later call can see a record that has expired by this time, on any leader of any shard.
  UnixTime settled;
  UnixTime current;  // The time of the read. It has no effect unless it is after `settled`.

  bool HasTtl(SpaceId space) const { return spaces != nullptr && spaces->contains(space); }
  // The record with this stored value, as a view into it, or nullopt if it has expired. Fails with
  // ExpiryUnsettled() if it expires in (settled, current].
  Result<std::optional<store::ExpiringValue>> Open(SpaceId space, std::string_view stored) const;
};

// INVALID_ARGUMENT if the expiry is out of range, or the space of this name has no TTL.
Status CheckRecordExpiry(const v1::Expiry& expiry, bool has_ttl, std::string_view space);

// When a record that is written at `now` expires; 0 means never. `expiry` has passed the check, or
// is empty for the default. `previous` is the expiry of the record that it replaces, if any.
std::uint64_t ExpiryMillis(const v1::Expiry& expiry, std::uint64_t default_ttl_millis, UnixTime now,
                           std::optional<std::uint64_t> previous);

}  // namespace etalon::bucket
