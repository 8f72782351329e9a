// Options that force what seldom happens. Each point is chosen in some seeds, and is an act of the
// world: it can be left out.
#pragma once

#include "env/sim/world.h"
#include "storage/node/base/options.h"

namespace etalon::sim {

void TakeRarePaths(SimWorld& world, storage::NodeOptions* options);

// Transfers send tables of a few records, each in several parts.
void UseTinyTables(storage::NodeOptions& options);

}  // namespace etalon::sim
