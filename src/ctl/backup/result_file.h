// The outcome of a backup command for the operator (docs/reference/etalonctl.md).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "common/status.h"

namespace etalon::ctl {

// Returns the object on one line of under 2 KiB, for which it drops "gaps", "reachedMillis" and
// "behind", and shortens "error" and "warning".
std::string ResultFileText(nlohmann::json result);

// Overwrites the file in place, because a container's termination log cannot be replaced.
Status WriteResultFile(const std::string& path, const std::string& text);

}  // namespace etalon::ctl
