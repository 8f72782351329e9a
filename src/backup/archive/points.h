// Restore points: named cuts of the change feed.
#pragma once

#include <cstdint>
#include <string>

#include "backup/object_store.h"
#include "backup/runtime.h"
#include "backup/storages.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::backup {

// Names a cut that has every write acknowledged before the call, and none that begins after it.
// It returns the point's time once the point can be restored, which takes up to two intervals.
// After a failure the point does not exist, unless the store has failed.
//   INVALID_ARGUMENT     the name is not a label (IsLabel)
//   ALREADY_EXISTS       a point has this name
//   FAILED_PRECONDITION  the change feed is off, or the location has no archive or no base for it
//   UNAVAILABLE          a shard has no leader, or no seal includes the cut within `patience`
Result<std::int64_t> CreatePoint(Storages& storages, ObjectStore& store, Runtime& runtime,
                                 const std::string& name, Duration patience);

}  // namespace etalon::backup
