// --time and --point of restore, refill and export.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "backup/format/replay_plan.h"
#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::ctl {

// At most one is not empty.
struct StateFlags {
  std::string time;  // "latest", or as for ParseZonedTime.
  std::string point;
};

// Adds the target to the selector. INVALID_ARGUMENT for a malformed time names the location's
// windows, if they can be read.
Result<backup::Selector> SelectState(backup::Selector selector, const StateFlags& flags,
                                     backup::ObjectStore& store, backup::Runtime& runtime);

// Extends a command's output with the state that it has read, unless `replay` is null. The keys
// are "state", "reachedMillis" and "behind".
void DescribeState(const backup::ReplayPlan* replay, std::string* text, nlohmann::json* result);

}  // namespace etalon::ctl
