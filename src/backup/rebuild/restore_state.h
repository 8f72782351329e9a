// A restore to a time or a restore point (docs/internals/archive.md#restore).
#pragma once

#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/restore/restore.h"
#include "backup/runtime.h"
#include "backup/storages.h"
#include "common/status.h"

namespace etalon::backup {

// Without a target in the selector, it is RestoreBackup. With one, it first writes that state as
// an ordinary backup below `rebuilt/` in `work`, which may be `store`. It restores that backup,
// and then deletes it. A resumed or concurrent call continues with the state that the collection
// has begun to load.
//
// The result has the base's ID and `replay`. If the state was chosen by another call, it has the
// rebuilt backup's ID and no `replay`. The errors are those of FindState and RestoreBackup.
Result<Manifest> RestoreToTarget(Storages& storages, ObjectStore& store, ObjectStore& work,
                                 Runtime& host, const RestoreOptions& options);

// Deletes what restores have left below `rebuilt/` and have not used for a day.
Status DeleteUnusedRebuilds(ObjectStore& store, Runtime& runtime);

}  // namespace etalon::backup
