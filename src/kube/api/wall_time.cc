#include "kube/api/wall_time.h"

#include <fmt/format.h>

#include <charconv>

namespace etalon::kube {
namespace {

using std::chrono::microseconds;

// "2026-12-17T14:40:28"
std::string ToSecond(microseconds since_1970) {
  const auto day = std::chrono::floor<std::chrono::days>(since_1970);
  const std::chrono::year_month_day date{std::chrono::sys_days(day)};
  const std::chrono::hh_mm_ss time(std::chrono::floor<std::chrono::seconds>(since_1970 - day));
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     time.hours().count(), time.minutes().count(), time.seconds().count());
}

}  // namespace

std::string TimeText(microseconds since_1970) { return ToSecond(since_1970) + "Z"; }

std::string MicroTimeText(microseconds since_1970) {
  const auto part = since_1970 - std::chrono::floor<std::chrono::seconds>(since_1970);
  return fmt::format("{}.{:06}Z", ToSecond(since_1970), part.count());
}

std::optional<std::chrono::seconds> ParseTime(std::string_view text) {
  if (text.size() != std::string_view("2026-12-17T14:40:28Z").size()) return std::nullopt;
  const auto number = [text](std::size_t at, std::size_t digits) {
    unsigned value = 0;
    std::from_chars(text.data() + at, text.data() + at + digits, value);
    return value;
  };
  const std::chrono::year_month_day date(std::chrono::year(static_cast<int>(number(0, 4))),
                                         std::chrono::month(number(5, 2)),
                                         std::chrono::day(number(8, 2)));
  if (!date.ok()) return std::nullopt;
  const std::chrono::seconds time =
      std::chrono::sys_days(date).time_since_epoch() + std::chrono::hours(number(11, 2)) +
      std::chrono::minutes(number(14, 2)) + std::chrono::seconds(number(17, 2));
  // Wrong separators, and numbers that are malformed or out of range, do not survive this.
  if (TimeText(time) != text) return std::nullopt;
  return time;
}

}  // namespace etalon::kube
