// How etalonctl shows backups. Text from a manifest is escaped for the terminal.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "backup/format/manifest.h"
#include "backup/repository/catalog.h"
#include "ctl/output.h"

namespace etalon::ctl {

// The ID, the collection, the sizes and the times.
nlohmann::json BackupSummary(const backup::Manifest& manifest);

Table BackupTable(const std::vector<backup::ListedBackup>& backups);

// Adds "partial" to a result and, if that is true, "missingBuckets" and "gaps".
nlohmann::json WithGaps(nlohmann::json result, const backup::Gaps& gaps);

}  // namespace etalon::ctl
