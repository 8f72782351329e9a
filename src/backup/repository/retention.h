// Deletes backups, and then the files that nothing needs. It is safe beside other deletions and
// running backups (docs/internals/backup.md), and the next deletion finishes an interrupted one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "backup/repository/tags.h"
#include "backup/runtime.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

// A backup is kept if either rule keeps it. Without any rule, all are kept.
struct Retention {
  std::uint32_t keep_last = 0;
  std::int64_t keep_seconds = 0;
};

struct Deletion {
  std::vector<std::string> backups = {};  // Their IDs.
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::vector<std::string> held = {};  // Those that were left, because they are on hold or in use.
  std::vector<Tag> blockers = {};      // Their holds and uses.
};

// FAILED_PRECONDITION if a backup was left. It says whether a hold or a reader is the cause.
Status CheckNothingHeld(const Deletion& deletion);

// Selects among the readable backups that have the label and deployment of `newest`, which has
// just been completed and is never selected. A partial or damaged backup does not count towards
// `keep_last`, and selects nothing if it is `newest`. It spares backups that are on hold or in use,
// and the newest good one. One unusual pause between backups does not add to an age, because all
// clocks may have jumped. `backups` have been through CorrectOrder and ReadStates.
std::vector<std::string> ExpiredBackups(const std::vector<ListedBackup>& backups,
                                        const Manifest& newest, const Retention& retention);

// `ids` may be empty, or name backups that are already gone. If the index of a remaining backup
// cannot be read, the manifests are deleted, but no other file is, and the call fails.
Result<Deletion> DeleteBackups(ObjectStore& store, Runtime& runtime, CollectionId collection,
                               const std::vector<std::string>& ids);

// `newest` is the result of CreateBackup. If that found a clock skew, either side may be wrong, so
// this fails with FAILED_PRECONDITION and deletes nothing.
Result<Deletion> ApplyRetention(ObjectStore& store, Runtime& runtime, const Manifest& newest,
                                const Retention& retention);

}  // namespace etalon::backup
