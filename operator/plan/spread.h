// Finds the shards that the loss of one node or zone would stop, although they could be placed
// better.
#pragma once

#include <optional>

#include "operator/plan/conditions.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// The condition ReplicasSpread. nullopt if the platform has no nodes. While they are unknown, it is
// that of the last round.
std::optional<Condition> RateSpread(const Observed& seen, const View& view);

}  // namespace etalon::controller
