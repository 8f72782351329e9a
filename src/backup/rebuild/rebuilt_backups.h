// The backups that a restore to a target writes for itself (docs/internals/archive.md#restore).
#pragma once

#include <string>
#include <vector>

#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/rebuild/subdirectory_store.h"
#include "backup/runtime.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

// The directory `rebuilt/DESTINATION`, which is a location of its own.
class RebuiltBackups {
 public:
  // `work` and `runtime` must outlive it.
  RebuiltBackups(ObjectStore& work, Runtime& runtime, CollectionId destination);

  // The destinations that have such a directory.
  static Result<std::vector<CollectionId>> List(ObjectStore& work);

  // Writes the records of `state`, which has a `replay`, as a packed backup whose `request` is the
  // plan's description. It fails as BackupReader and BackupWriter do. The buckets with skipped
  // files are `incomplete` in its gaps, because a manifest does not store `damaged`.
  Result<Manifest> Write(ObjectStore& source, const Manifest& state, bool skip_damaged);

  // Whether a rebuild or a restore has used it within a day, and may still need it.
  Result<bool> InUse();
  Status Delete();
  // Leaves the manifests, and the directory stays in use.
  Status DeleteData();

  ObjectStore& location() { return location_; }

 private:
  Status DeleteObjects(const std::string& directory);

  SubdirectoryStore root_;
  SubdirectoryStore location_;
  Runtime& runtime_;
  const CollectionId destination_;
};

}  // namespace etalon::backup
