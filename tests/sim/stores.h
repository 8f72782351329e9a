#pragma once

#include <memory>

#include "engine/store/store.h"
#include "env/sim/world.h"
#include "env/transport.h"

namespace etalon::sim {

// The stores for one start of a storage. The seed decides whether all data is in memory, or behind
// a small cache that starts empty.
std::unique_ptr<store::StoreFactory> SeededStores(SimWorld& world, const NodeName& storage);

}  // namespace etalon::sim
