// Measures backups and a restore against `tar | zstd` (bench/README.md).
#pragma once

#include <string>

#include "bench/load/json.h"
#include "bench/load/system.h"
#include "bench/scenarios/scenario.h"
#include "common/status.h"

namespace etalon::bench {

// Starts its own collections from the programs in `bin_dir`. The step `baseline` takes only
// etalonctl from `baseline_bin_dir`.
Result<Json> MeasureBackup(const BackupPlan& plan, const SystemSpec& spec,
                           const std::string& bin_dir, const std::string& baseline_bin_dir);

}  // namespace etalon::bench
