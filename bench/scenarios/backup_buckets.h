// Measures how the time of a backup and of an export depends on the number of buckets.
#pragma once

#include <string>

#include "bench/load/json.h"
#include "bench/load/system.h"
#include "bench/scenarios/scenario.h"
#include "common/status.h"

namespace etalon::bench {

// Starts its own two collections from the programs in `bin_dir`, and gives both the same records.
Result<Json> MeasureBackupBuckets(const BackupBucketsPlan& plan, const SystemSpec& spec,
                                  const std::string& bin_dir);

}  // namespace etalon::bench
