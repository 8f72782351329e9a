// What Ready needs beyond running processes that match the spec: every bucket is served, routers
// reach every shard, and the rebalancer has nothing left to do.
#pragma once

#include <vector>

#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Reports buckets that are quarantined, held or not owned exactly once. Tolerates unknown
// observations.
std::vector<Problem> FindBucketProblems(const Observed& seen, const View& view);

// Reports the shards that reject writes, and the replicas that cannot catch up, for lack of disk
// space. It also reports them during a restore.
std::vector<Problem> FindFullDisks(const View& view);

// Whether the state refers to the newest settings. Before version 0.3.0 that has to be assumed.
bool IsCurrentVerdict(const v1::RebalancerStateResponse& state, const View& view);

// The waits that remain when no other part has anything to do or to wait for.
Steps AwaitService(const Observed& seen, const View& view);

}  // namespace etalon::controller
