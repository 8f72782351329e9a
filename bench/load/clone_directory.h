// Copies the data directory of a stopped collection.
#pragma once

#include <string>

#include "common/status.h"

namespace etalon::bench {

// Copies the contents of `from` into `to`, which is created if needed. Table files (*.sst) never
// change, so they are hard-linked where the file system allows it. On return, every file is on disk
// and has just been read, so that all copies start with the same page cache.
Status CloneDirectory(const std::string& from, const std::string& to);

}  // namespace etalon::bench
