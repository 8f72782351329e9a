#pragma once

#include <functional>
#include <memory>
#include <string>

#include "backup/object_store.h"
#include "common/status.h"

namespace etalon::ctl {

using StoreOpener = std::function<Result<std::unique_ptr<backup::ObjectStore>>()>;

// Returns a store that calls `open` before each operation, and is UNAVAILABLE until that has
// succeeded. So a program can treat an outage at its start like a later one.
std::unique_ptr<backup::ObjectStore> OpenStoreLate(std::string description, StoreOpener open);

}  // namespace etalon::ctl
