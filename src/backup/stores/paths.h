#pragma once

#include <string>

#include "common/status.h"

namespace etalon::backup {

// INVALID_ARGUMENT unless `path` is relative and printable UTF-8, and has no element that is empty,
// "." or "..".
Status CheckObjectPath(const std::string& path);

// Returns all but the last element of a path, or "" if it has only one.
std::string ParentOfObject(const std::string& path);

}  // namespace etalon::backup
