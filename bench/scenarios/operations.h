// Measures pages, queues and the return of deleted space, through the C++ client.
#pragma once

#include <string>

#include "bench/load/json.h"
#include "bench/scenarios/scenario.h"

namespace etalon::bench {

// Each step runs in a collection of its own, and checks the results of its calls.
Result<Json> MeasureOperations(const OperationsPlan& plan, const SystemSpec& spec,
                               const std::string& bin_dir);

}  // namespace etalon::bench
