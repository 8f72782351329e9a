// Checks that a collection holds exactly the records that a workload wrote.
#pragma once

#include <cstdint>

#include "bench/load/driver.h"
#include "bench/load/workload.h"
#include "common/status.h"

namespace etalon::bench {

// Scans all `options.buckets` buckets and returns the number of records. DATA_LOSS if a record is
// missing, unexpected, duplicated or not at its last version. No write may be in flight.
Result<std::uint64_t> Verify(const Workload& workload, const DriverOptions& options);

}  // namespace etalon::bench
