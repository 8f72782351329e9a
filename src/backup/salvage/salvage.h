// Exports or backs up what the replicas of one damaged or stopped shard can still read
// (docs/internals/backup.md#salvage).
#pragma once

#include <functional>
#include <string>

#include "backup/create/create.h"
#include "backup/export/export.h"
#include "backup/export/selection.h"
#include "backup/format/gaps.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "backup/storages.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::backup {

// Receives a record, and whether its space has a TTL.
using SalvageSink = std::function<Status(v1::Record record, bool has_ttl)>;

// Passes the selected records of the shard to `sink`, as ExportBackupRecords does, and changes
// nothing. The result has no missing buckets. It fails as FindReplicas and SalvageReader do.
Result<Gaps> ExportSalvage(Storages& storages, Runtime& runtime, const std::string& shard,
                           const SelectionOptions& options, Duration patience,
                           const SalvageSink& sink);

// Writes the same records as a backup, in which the buckets of other shards are missing.
// FAILED_PRECONDITION if a replica is not isolated, because the backup could then lack its writes.
Result<Manifest> BackUpSalvage(Storages& storages, ObjectStore& store, Runtime& host,
                               const std::string& shard, const CreateOptions& options);

}  // namespace etalon::backup
