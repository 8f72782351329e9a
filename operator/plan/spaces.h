// The spaces of the topology. None is ever removed, and none gains or loses its TTL, which decides
// how its values are stored.
#pragma once

#include <vector>

#include "etalon/v1/topology.pb.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/format.h"
#include "operator/plan/observed.h"
#include "operator/plan/restore.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Adds the spaces of the spec and the backup, and updates default TTLs. A space with a TTL waits
// until every shard is in format 6, because a shard would reject the whole topology, and an older
// operator could not read it. A new collection therefore gets it before its routers start.
void DescribeSpaces(const CollectionSpec& spec, const View& view, const RestorePlan& restore,
                    v1::Topology* topology);

// Reports each `ttl` of the spec that is not in force.
std::vector<Problem> FindTtlProblems(const CollectionSpec& spec, const View& view,
                                     const FormatPlan& format);

}  // namespace etalon::controller
