#pragma once

#include <memory>
#include <string>

#include "backup/object_store.h"
#include "common/status.h"

namespace etalon::backup {

// Keeps each object as a file below `root`. Only the owner can access what it creates. If `root` is
// missing, it is created with `create`, and NOT_FOUND otherwise.
Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(const std::string& root, bool create);

}  // namespace etalon::backup
