// Dates and times with a zone, as people type and read them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon {

// Returns Unix milliseconds, and drops finer fractions. It accepts RFC 3339, also with a space for
// the T and without seconds, and the output of `date -u` and `date -R`. The zone is Z, UTC, GMT or
// an offset such as +02, +0200, +02:00 or UTC+2.
// INVALID_ARGUMENT names the cause, such as a missing zone, an abbreviation like CST, or a date
// that does not exist or precedes 1970. The message does not quote the text.
Result<std::int64_t> ParseZonedTime(std::string_view text);

// Such as "2027-01-02T08:14:00.000Z".
std::string FormatUtcTime(std::int64_t unix_millis);

}  // namespace etalon
