// Sums up how fast buckets move, for the status and for etalonctl.
#pragma once

#include <optional>
#include <vector>

#include "etalon/v1/admin.pb.h"
#include "operator/plan/conditions.h"

namespace etalon::controller {

// `sources` are the leaders of any shards. `rebalancer` is empty if it is unknown. The limit is a
// stalled target, or else that of the slowest source that has one. Returns nothing if no source
// reports a move.
std::optional<MoveSpeed> MeasureMoves(const std::vector<const v1::InfoResponse*>& sources,
                                      const v1::RebalancerStateResponse& rebalancer);

}  // namespace etalon::controller
