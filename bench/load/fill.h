// Loads the records of a workload.
#pragma once

#include <cstdint>

#include "bench/load/driver.h"
#include "bench/load/workload.h"
#include "common/status.h"

namespace etalon::bench {

// Writes all records of the sharding keys from `first_key` on, with one call for each key. Keys
// with several records are written in the store's order if `options.buckets` is known, which spares
// it most compaction. Calls that fail under overload are retried until none succeeds for a minute.
Status Fill(const Workload& workload, const DriverOptions& options, std::uint64_t first_key = 0);

}  // namespace etalon::bench
