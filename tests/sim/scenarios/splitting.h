// Splits as an operator orders them.
#pragma once

#include "sim/cluster/cluster.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/run.h"

namespace etalon::sim {

inline constexpr int kSplitTarget = 2;

// Splits `source` into the shard kSplitTarget, repeating the request until it commits, and closes
// the task. `number` names the task. False if the run has failed.
bool SplitUntilCommitted(Cluster& cluster, CheckedRun& run, Chaos& chaos, int source, int number);

}  // namespace etalon::sim
