#pragma once

#include <chrono>
#include <cstdint>

#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "backup/runtime.h"
#include "backup/storages.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::backup {

// What to do instead of a restore into a collection that has data.
inline constexpr char kHowToRecoverRecords[] =
    "To bring records back, run `etalonctl export --from-backup LOCATION | etalonctl import "
    "--skip-existing -`, or restore into a new collection";

struct RestoreOptions {
  // If the restore has begun, it continues with its backup, and another ID is an error.
  Selector selector = {};
  bool allow_partial = false;  // Accepts a partial backup. Its missing buckets are left empty.
  bool skip_damaged = false;   // Leaves out damaged files, and names their buckets in the gaps.
  int workers = 4;             // The number of shards that are loaded at a time.
  // The restore fails if the collection accepts nothing for this long.
  Duration patience = std::chrono::minutes(10);
  // Files are sent together up to this size, and become one table. Only tests lower it.
  std::uint32_t step_bytes = 15u << 20;
};

// Loads a backup into a collection that was created with spec.restoreFrom, and returns once every
// shard has its part. It resumes where an earlier call stopped, and may run beside another one.
// The backup is protected from deletion until the restore has succeeded (BackupUse).
// If the restore had finished before, it loads nothing and succeeds with `already_restored`,
// because a caller that has lost the outcome must be able to repeat it.
//   DATA_LOSS            a file is missing, truncated or altered
//   FAILED_PRECONDITION  shardBy, bucketCount or the presence of a TTL differ, the backup's format
//                        is newer, it is partial, the collection was not created for it, or with
//                        the reason DISK_FULL, it does not fit
//   NOT_FOUND, INVALID_ARGUMENT  as FindBackup
//   UNAVAILABLE          the object store or the collection does not respond
Result<Manifest> RestoreBackup(Storages& storages, ObjectStore& store, Runtime& host,
                               const RestoreOptions& options);

}  // namespace etalon::backup
