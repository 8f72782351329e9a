// The file in which `etalonctl watch` keeps its position: one line of base64.
#pragma once

#include <string>

#include "common/status.h"

namespace etalon::ctl {

// Returns an empty token only if there is no such file. An empty or damaged file is an error.
Result<std::string> ReadTokenFile(const std::string& path);
// Replaces the file atomically and durably.
Status WriteTokenFile(const std::string& path, const std::string& token);

}  // namespace etalon::ctl
