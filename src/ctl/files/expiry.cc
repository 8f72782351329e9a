#include "ctl/files/expiry.h"

#include <absl/strings/numbers.h>
#include <absl/time/time.h>

#include "common/text/utf8.h"
#include "common/zoned_time/zoned_time.h"

namespace etalon::ctl {

Result<std::uint64_t> ParseTtl(const std::string& input) {
  constexpr absl::Duration kDay = absl::Hours(24);
  constexpr int kMaxDays = 36525;
  absl::Duration ttl;
  std::uint32_t count = 0;
  if (absl::SimpleAtoi(input, &count)) {
    ttl = absl::Seconds(count);
  } else if (input.ends_with('d') && absl::SimpleAtoi(input.substr(0, input.size() - 1), &count)) {
    ttl = kDay * count;
  } else if (!absl::ParseDuration(input, &ttl)) {
    ttl = absl::ZeroDuration();
  }
  if (ttl < absl::Milliseconds(1) || ttl > kDay * kMaxDays) {
    return InvalidArgument(
        "must be whole seconds or a duration such as 500ms, 1h30m or 7d, from 1ms to 100 years, "
        "but it is '" +
        text::Printable(input) + "'");
  }
  return static_cast<std::uint64_t>(absl::ToInt64Milliseconds(ttl));
}

std::string TtlText(std::uint64_t millis) {
  return absl::FormatDuration(absl::Milliseconds(static_cast<std::int64_t>(millis)));
}

Result<std::uint64_t> ParseExpiry(const std::string& input) {
  // Both are in 1973. A number below the first is more likely a TTL than a time.
  constexpr std::int64_t kFirstSeconds = 100'000'000;
  constexpr std::int64_t kFirstMillis = kFirstSeconds * 1000;
  if (input == "never" || input == "0") return kNeverExpires;
  std::int64_t millis = 0;
  absl::Time time;
  if (std::int64_t number = 0; absl::SimpleAtoi(input, &number)) {
    if (number >= kFirstSeconds) millis = number < kFirstMillis ? number * 1000 : number;
  } else if (absl::ParseTime(absl::RFC3339_full, input, &time, nullptr) ||
             absl::ParseTime("%Y-%m-%d %H:%M:%E*S %Ez", input, &time, nullptr)) {
    millis = absl::ToUnixMillis(time);
  }
  if (millis <= 0 || static_cast<std::uint64_t>(millis) > kLatestExpiry) {
    return InvalidArgument(
        "must be a time with a UTC offset, such as 2030-01-31T12:00:00Z, or seconds or "
        "milliseconds since 1970, but it is '" +
        text::Printable(input) + "'");
  }
  return static_cast<std::uint64_t>(millis);
}

std::string ExpiryText(std::uint64_t millis) {
  if (millis == kNeverExpires) return "never";
  return FormatUtcTime(static_cast<std::int64_t>(millis));
}

}  // namespace etalon::ctl
