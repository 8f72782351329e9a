// Deletes the archived changes that are no longer needed (docs/internals/archive.md#retention).
#pragma once

#include <cstdint>

#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// `newest` is the result of CreateBackup. The changes of its deployment are kept from the oldest
// base that is younger than `max_age_seconds` or in use, or else from the newest base. An age of 0
// has no limit. Points expire with their changes. Returns the number of deleted objects.
// As ApplyRetention, it deletes nothing if the backup has found a clock skew.
Result<std::uint64_t> DeleteOldChanges(ObjectStore& store, Runtime& runtime, const Manifest& newest,
                                       std::int64_t max_age_seconds);

}  // namespace etalon::backup
