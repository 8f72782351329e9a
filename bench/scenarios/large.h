// The scenario for data larger than memory: one shard is filled once and then measured in steps.
#pragma once

#include "bench/limits/confinement.h"
#include "bench/load/collection.h"
#include "bench/load/json.h"
#include "bench/load/system.h"
#include "bench/scenarios/scenario.h"

namespace etalon::bench {

// `ours` is `system` if that is Etalon, and null for a peer, which only takes the cold step.
// A step that fails ends the run but keeps the earlier figures. The result's "violations" names
// every requirement that did not hold.
Json MeasureLarge(const LargePlan& plan, System& system, Collection* ours,
                  Confinement& confinement);

}  // namespace etalon::bench
