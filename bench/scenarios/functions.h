// The scenario for stored functions: callers increment counters, which are then added up.
#pragma once

#include "bench/load/json.h"
#include "bench/load/system.h"
#include "bench/scenarios/scenario.h"
#include "common/status.h"

namespace etalon::bench {

// `system` is empty and serves kIncrementFunction. The result has "violations" if a call failed or
// if the counters do not add up to the acknowledged calls. Both checks include the warm-up.
Result<Json> MeasureFunctions(const FunctionsPlan& plan, System& system);

}  // namespace etalon::bench
