// The text in the files of a Secret. Both functions fail with INVALID_ARGUMENT if the file is
// missing.
#pragma once

#include <string>

#include "common/status.h"
#include "security/credentials.h"

namespace etalon::security {

// Returns the file as UTF-8, however an editor has saved it.
Result<std::string> TextFile(const Files& files, const std::string& name);
// The same without the white space around it. An empty file is an error.
Result<std::string> OneLineFile(const Files& files, const std::string& name);

}  // namespace etalon::security
