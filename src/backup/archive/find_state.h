// Chooses the backup and the archived changes that give a past state (docs/internals/archive.md).
#pragma once

#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// Without a target in the selector, it is FindBackup. With one, it returns the newest base that
// precedes the target, or the base that the selector names, and sets the manifest's `replay`.
// It writes nothing. A BackupUse of that base also protects its changes from deletion.
//   NOT_FOUND            the location has no archive, or no such point
//   INVALID_ARGUMENT     several collections or deployments match
//   FAILED_PRECONDITION  the target is outside every window, or wrong clocks make it ambiguous.
//                        The message names the nearest valid times.
//   DATA_LOSS            a seal or segment that decides the target is damaged
Result<ListedBackup> FindState(ObjectStore& store, Runtime& runtime, const Selector& selector);

}  // namespace etalon::backup
