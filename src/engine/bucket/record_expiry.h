// When records expire, and what readers see of them (docs/internals/expiry.md).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "engine/store/expiring_value.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/log.pb.h"

namespace etalon::bucket {

// 100 years, and the end of the year 9999.
inline constexpr std::uint64_t kMaxRecordTtlMillis = std::uint64_t{36525} * 86'400'000;
inline constexpr std::uint64_t kMaxExpiryMillis = 253'402'300'799'999;

// The spaces with a TTL and their default TTLs in milliseconds, where 0 means never.
using TtlSpaces = std::map<SpaceId, std::uint64_t>;

// By the ID of a v1::TtlPeriod, the milliseconds by which its records expire earlier.
using ExpiryCorrections = std::map<std::uint64_t, std::uint64_t>;
// Stands for the period of the write's own TTL base, until the write is applied.
inline constexpr std::uint64_t kCurrentPeriod = 1;

// Null if no period has a correction.
std::shared_ptr<const ExpiryCorrections> CorrectionsOf(const v1::TimeState& state);

// Decodes a stored value and applies its correction, after which it has no period. `corrections`
// may be null.
Result<store::ExpiringValue> DecodeCorrected(std::string_view stored,
                                             const ExpiryCorrections* corrections);

// The failure of a read whose result depends on an expiry that is not settled. It says nothing
// about the store. The read can be repeated once the settled time has reached its `current`.
Status ExpiryUnsettled();
bool IsExpiryUnsettled(const Status& status);

// Decides which stored records one read sees. A job of the read pool can own a copy.
struct ExpiryFilter {
  std::shared_ptr<const TtlSpaces> spaces;  // Null if there are none.
  // No later call can see a record that has expired by this time, on any leader of any shard,
  // unless the time is set back.
  UnixTime settled;
  UnixTime current;  // The time of the read. It has no effect unless it is after `settled`.
  std::shared_ptr<const ExpiryCorrections> corrections = nullptr;

  bool HasTtl(SpaceId space) const { return spaces != nullptr && spaces->contains(space); }
  // The record with this stored value, as a view into it, or nullopt if it has expired. Fails with
  // ExpiryUnsettled() if it expires in (settled, current].
  Result<std::optional<store::ExpiringValue>> Open(SpaceId space, std::string_view stored) const;
};

// The value of this stored record for a backup, which has no periods: corrected, and without its
// period. Nullopt if it is to be copied as it is. The times of `filter` are not used.
std::optional<std::string> WithoutPeriod(const ExpiryFilter& filter, std::uint32_t bucket_count,
                                         std::string_view key, std::string_view stored);

// The INVALID_ARGUMENT for an expiry in a space that has no TTL.
Status SpaceWithoutTtl(std::string_view space);

// INVALID_ARGUMENT if the expiry is out of range, or the space of this name has no TTL.
Status CheckRecordExpiry(const v1::Expiry& expiry, bool has_ttl, std::string_view space);

// The expiry and period of a record that is written at `now`, without a value. `expiry` has passed
// the check, or is empty for the default. `previous` is the record that it replaces, if any. A TTL
// gets `period`.
store::ExpiringValue NewExpiry(const v1::Expiry& expiry, std::uint64_t default_ttl_millis,
                               UnixTime now, std::uint64_t period,
                               const std::optional<store::ExpiringValue>& previous);

}  // namespace etalon::bucket
