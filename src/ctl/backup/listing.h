// How etalonctl shows backups. Text from a manifest is escaped for the terminal.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "backup/archive/windows.h"
#include "backup/format/manifest.h"
#include "backup/repository/catalog.h"
#include "ctl/output.h"

namespace etalon::ctl {

// The ID, the collection, the sizes, the times, and whether it is a base.
nlohmann::json BackupSummary(const backup::Manifest& manifest);

Table BackupTable(const std::vector<backup::ListedBackup>& backups);

// A table of the windows, and one of the points if there are any.
std::string ArchivesText(const std::vector<backup::ArchiveSummary>& archives);
nlohmann::json ArchivesJson(const std::vector<backup::ArchiveSummary>& archives);

// Adds "partial" to a result and, if that is true, "missingBuckets" and "gaps".
nlohmann::json WithGaps(nlohmann::json result, const backup::Gaps& gaps);

}  // namespace etalon::ctl
