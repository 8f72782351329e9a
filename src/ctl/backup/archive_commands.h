// What etalonctl backup point, list and verify do with the archive of changes.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "ctl/backup/runtime.h"
#include "ctl/backup/storages.h"
#include "ctl/output.h"

namespace etalon::ctl {

class ArchiveCommands {
 public:
  ArchiveCommands(backup::ObjectStore& store, BackupRuntime& runtime, Format format)
      : store_(store), runtime_(runtime), format_(format) {}

  // Prints the result, and returns the content of the result file.
  Result<nlohmann::json> CreatePoint(const OpenedStorages& collection, const std::string& name,
                                     Duration patience);

  // Prints the windows and points of the collections that have these backups. As tables, they
  // follow an empty line if `after_table` is set, and a location without an archive has none.
  Status List(const std::vector<backup::ListedBackup>& backups, bool after_table);

  // Reads every seal and segment of the collection. If it has an archive, this extends the output
  // of `backup verify`. DATA_LOSS if a file is damaged.
  Status Verify(CollectionId collection, std::string* line, nlohmann::json* result);

 private:
  backup::ObjectStore& store_;
  BackupRuntime& runtime_;
  const Format format_;
};

}  // namespace etalon::ctl
