// The spaces of the topology. None gains or loses its TTL, which decides how its values are stored.
// Only space_drops.h removes one.
#pragma once

#include <vector>

#include "etalon/v1/topology.pb.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/format.h"
#include "operator/plan/observed.h"
#include "operator/plan/restore.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Adds the spaces of the spec and the backup, updates default TTLs, and closes or opens those that
// the spec lists. A TTL waits until every shard is in format 6, and closing until format 7. A shard
// would otherwise reject the whole topology, and an older operator could not read it. A new
// collection therefore gets such a space before its routers start.
void DescribeSpaces(const CollectionSpec& spec, const View& view, const RestorePlan& restore,
                    v1::Topology* topology);

// Reports each `ttl` and `state` of the spec that is not in force.
std::vector<Problem> FindSpaceProblems(const CollectionSpec& spec, const View& view,
                                       const FormatPlan& format, const RestorePlan& restore);

}  // namespace etalon::controller
