// TTLs and expiry times as people write and read them. All numbers are milliseconds.
#pragma once

#include <cstdint>
#include <string>

#include "common/status.h"

namespace etalon::ctl {

inline constexpr std::uint64_t kNeverExpires = 0;
// The end of the year 9999, which is the server's limit.
inline constexpr std::uint64_t kLatestExpiry = 253'402'300'799'999;

// Accepts seconds, or a duration such as 500ms, 1h30m or 7d, from 1 ms to 100 years.
Result<std::uint64_t> ParseTtl(const std::string& input);
std::string TtlText(std::uint64_t millis);

// Accepts a date and time with a UTC offset, or seconds or milliseconds since 1970, which their
// magnitude tells apart. "never" and "0" are kNeverExpires.
Result<std::uint64_t> ParseExpiry(const std::string& input);
// RFC 3339 in UTC, or "never".
std::string ExpiryText(std::uint64_t millis);

}  // namespace etalon::ctl
