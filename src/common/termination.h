// The last line of a storage that cannot use its data directory: "etalon-storage: REASON: message".
// The exit code does not tell a foreign directory from one that is locked or too new, so the
// supervisor reads the REASON field. The message is for people.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon {

// Without a line break. The REASON field is left out if the status has no reason.
std::string TerminationLine(const Status& status);

// Whether a storage ended because its data directory belongs to another replica. `output` is the
// end of its log.
bool EndedWithForeignDisk(int exit_code, std::string_view output);

}  // namespace etalon
