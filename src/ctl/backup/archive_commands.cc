#include "ctl/backup/archive_commands.h"

#include <fmt/format.h>

#include <cstdint>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "backup/archive/points.h"
#include "backup/archive/windows.h"
#include "common/zoned_time/zoned_time.h"
#include "ctl/backup/listing.h"

namespace etalon::ctl {

Result<nlohmann::json> ArchiveCommands::CreatePoint(const OpenedStorages& collection,
                                                    const std::string& name, Duration patience) {
  const Result<std::int64_t> created =
      backup::CreatePoint(*collection.storages, store_, runtime_, name, patience);
  runtime_.EraseProgress();
  if (!created.ok()) return collection.login->Explain(created.status());
  nlohmann::json result = {{"point", name}, {"createdMillis", *created}};
  PrintResult(format_,
              fmt::format("Created the restore point {} at {}.", name, FormatUtcTime(*created)),
              result);
  return result;
}

Status ArchiveCommands::List(const std::vector<backup::ListedBackup>& backups, bool after_table) {
  ETALON_ASSIGN_OR_RETURN(
      const std::vector<backup::ArchiveSummary> archives,
      backup::SummarizeArchives(store_, runtime_, backups, backup::SegmentCheck::kSizes));
  runtime_.EraseProgress();
  if (format_ == Format::kJson) {
    PrintJson(ArchivesJson(archives));
  } else if (!archives.empty()) {
    std::fputs(((after_table ? "\n" : "") + ArchivesText(archives)).c_str(), stdout);
  } else if (!after_table) {
    runtime_.OnWarning(NotFound("no backup in " + store_.Describe() + " has archived changes"));
  }
  std::fflush(stdout);
  for (const backup::ArchiveSummary& archive : archives) {
    if (archive.problems.empty()) continue;
    runtime_.OnWarning(DataLoss(fmt::format("the archive has {}; the first is {}",
                                            Count(archive.damaged_files, "damaged file"),
                                            archive.problems.front())));
  }
  return OkStatus();
}

Status ArchiveCommands::Verify(CollectionId collection, std::string* line, nlohmann::json* result) {
  ETALON_ASSIGN_OR_RETURN(const auto backups, backup::ListCollection(store_, collection));
  ETALON_ASSIGN_OR_RETURN(
      const std::vector<backup::ArchiveSummary> archives,
      backup::SummarizeArchives(store_, runtime_, backups, backup::SegmentCheck::kContents));
  runtime_.EraseProgress();
  if (archives.empty()) return OkStatus();
  backup::ArchiveSummary all;
  for (const backup::ArchiveSummary& archive : archives) {
    all.seals += archive.seals;
    all.segments += archive.segments;
    all.damaged_files += archive.damaged_files;
    all.problems.insert(all.problems.end(), archive.problems.begin(), archive.problems.end());
  }
  if (all.damaged_files > 0) {
    for (const std::string& problem : all.problems) runtime_.OnWarning(DataLoss(problem));
    return DataLoss(fmt::format(
        "the backup is intact, but the archive of changes has {}. `etalonctl backup list` shows "
        "the times that can still be restored, and a new backup opens a new window",
        Count(all.damaged_files, "damaged file")));
  }
  (*result)["seals"] = all.seals;
  (*result)["segments"] = all.segments;
  *line += fmt::format(" The archive of changes is intact: {} and {}.", Count(all.seals, "seal"),
                       Count(all.segments, "segment"));
  return OkStatus();
}

}  // namespace etalon::ctl
