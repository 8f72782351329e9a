#include "common/zoned_time/zoned_time.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <absl/time/time.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>

namespace etalon {
namespace {

Status BadTime(const std::string& cause) {
  return InvalidArgument(cause + "; write it as 2027-01-02T08:14:00Z or 2027-01-02 10:14 +02:00");
}

bool SkipPrefix(std::string_view prefix, std::string_view* text) {
  if (!text->starts_with(prefix)) return false;
  text->remove_prefix(prefix.size());
  return true;
}

std::string_view TakeDigits(std::string_view* text) {
  const std::string_view digits = text->substr(0, text->find_first_not_of("0123456789"));
  text->remove_prefix(digits.size());
  return digits;
}

// Returns -1 unless there are from `min_digits` to two digits.
int SmallNumber(std::string_view digits, std::size_t min_digits) {
  if (digits.size() < min_digits || digits.size() > 2) return -1;
  return std::stoi(std::string(digits));
}

// Takes a time of day such as "8:14", "08:14:00.250" or "08:14:00 PM".
std::optional<absl::Duration> TakeTimeOfDay(std::string_view* text) {
  int hours = SmallNumber(TakeDigits(text), 1);
  const int minutes = SkipPrefix(":", text) ? SmallNumber(TakeDigits(text), 2) : -1;
  int seconds = 0;
  int millis = 0;
  if (SkipPrefix(":", text)) {
    seconds = SmallNumber(TakeDigits(text), 2);
    if (SkipPrefix(".", text) || SkipPrefix(",", text)) {
      std::string fraction(TakeDigits(text));
      if (fraction.empty()) return std::nullopt;
      fraction.resize(3, '0');
      millis = std::stoi(fraction);
    }
  }
  SkipPrefix(" ", text);
  if (const bool afternoon = SkipPrefix("PM", text); afternoon || SkipPrefix("AM", text)) {
    if (hours < 1 || hours > 12) return std::nullopt;
    hours = hours % 12 + (afternoon ? 12 : 0);
  }
  if (std::min({hours, minutes, seconds}) < 0 || hours > 23 || minutes > 59 || seconds > 59) {
    return std::nullopt;
  }
  return absl::Hours(hours) + absl::Minutes(minutes) + absl::Seconds(seconds) +
         absl::Milliseconds(millis);
}

// Returns how far the zone is ahead of UTC.
Result<absl::Duration> ParseZoneOffset(std::string_view zone) {
  if (zone.empty()) return BadTime("the time has no zone");
  if (zone == "Z" || zone == "UTC" || zone == "GMT") return absl::ZeroDuration();
  if (std::ranges::all_of(zone, absl::ascii_isalpha)) {
    return BadTime("the zone must be UTC or an offset, because abbreviations are ambiguous");
  }
  if (!SkipPrefix("UTC", &zone)) SkipPrefix("GMT", &zone);
  const bool behind = SkipPrefix("-", &zone);
  const bool has_sign = behind || SkipPrefix("+", &zone);
  const std::string_view digits = TakeDigits(&zone);
  int hours = SmallNumber(digits, 1);
  int minutes = 0;
  if (digits.size() == 4) {
    hours = SmallNumber(digits.substr(0, 2), 2);
    minutes = SmallNumber(digits.substr(2), 2);
  } else if (SkipPrefix(":", &zone)) {
    minutes = SmallNumber(TakeDigits(&zone), 2);
  }
  if (!has_sign || !zone.empty() || std::min(hours, minutes) < 0 || hours > 23 || minutes > 59) {
    return BadTime("the zone is not a valid offset");
  }
  return (absl::Hours(hours) + absl::Minutes(minutes)) * (behind ? -1 : 1);
}

// Returns the start of the day in UTC.
Result<absl::Time> ParseCalendarDate(std::string date) {
  std::erase(date, ',');
  for (const char* layout : {"%E4Y-%m-%d", "%a %b %d %E4Y", "%a %d %b %E4Y", "%d %b %E4Y"}) {
    absl::Time day;
    if (!absl::ParseTime(layout, date, &day, nullptr)) continue;
    // The parser ignores the weekday. A wrong one suggests that the date was only partly edited.
    const std::string weekday =
        absl::AsciiStrToUpper(absl::FormatTime("%a", day, absl::UTCTimeZone()));
    if (layout[1] == 'a' && !date.starts_with(weekday)) {
      return BadTime("the weekday does not match the date");
    }
    return day;
  }
  return BadTime("the date does not exist or has an unknown form");
}

}  // namespace

Result<std::int64_t> ParseZonedTime(std::string_view text) {
  std::string words;
  for (const absl::string_view word :
       absl::StrSplit(std::string(text), absl::ByAnyChar(" \t\r\n"), absl::SkipEmpty())) {
    words += (words.empty() ? "" : " ") + absl::AsciiStrToUpper(word);
  }
  if (!std::ranges::all_of(words, absl::ascii_isprint)) {
    return BadTime("the time has a character that is not printable ASCII");
  }
  const std::size_t colon = words.find(':');
  const std::size_t separator = words.find_last_of(" T", colon);
  if (colon == std::string::npos || separator == std::string::npos) {
    return BadTime("the time needs a date, a time of day and a zone");
  }
  std::string date = words.substr(0, separator);
  std::string_view rest = std::string_view(words).substr(separator + 1);
  const std::optional<absl::Duration> time_of_day = TakeTimeOfDay(&rest);
  if (!time_of_day) return BadTime("the time of day is not valid");
  SkipPrefix(" ", &rest);
  // `date` prints the year last.
  const std::size_t last_word = rest.rfind(' ') + 1;
  std::string_view after_year = rest.substr(last_word);
  if (date.find('-') == std::string::npos && TakeDigits(&after_year).size() == 4 &&
      after_year.empty()) {
    date += " " + std::string(rest.substr(last_word));
    rest = rest.substr(0, last_word == 0 ? 0 : last_word - 1);
  }
  ETALON_ASSIGN_OR_RETURN(const absl::Time day, ParseCalendarDate(date));
  ETALON_ASSIGN_OR_RETURN(const absl::Duration offset, ParseZoneOffset(rest));
  const std::int64_t millis = absl::ToUnixMillis(day + *time_of_day - offset);
  if (millis <= 0) return BadTime("the time must be later than the start of 1970");
  return millis;
}

std::string FormatUtcTime(std::int64_t unix_millis) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(unix_millis),
                          absl::UTCTimeZone());
}

}  // namespace etalon
