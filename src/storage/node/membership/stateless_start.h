// When a replica whose store is damaged starts without its state, so that its vote and its log stay
// available to the quorum (docs/internals/damage.md).
#pragma once

#include <chrono>

#include "common/status.h"
#include "common/time.h"
#include "storage/node/base/node_resources.h"

namespace etalon::storage {

// Whether a replica that could not load its state for this reason should start all the same.
bool MayStartWithoutState(const Status& failure, const NodeResources& node);

// Only an undamaged leader can replace the state, and the failure may have passed. So after this
// long without one, the process ends with the status below, which asks for a restart on the same
// disk.
inline constexpr Duration kRetryLoadAfter = std::chrono::minutes(1);
Status RestartToLoadAgain(const Status& failure);

}  // namespace etalon::storage
