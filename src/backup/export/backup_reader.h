// Reads the records of a part of a backup, without a collection.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "backup/format/gaps.h"
#include "backup/format/index.h"
#include "backup/format/manifest.h"
#include "backup/format/places.h"
#include "backup/object_store.h"
#include "backup/replay/replay.h"
#include "backup/repository/damage_check.h"
#include "backup/repository/holds.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// What a partial backup lacks in `places`.
Gaps GapsWithin(const Manifest& manifest, const PlaceSet& places);

// If the manifest has a `replay`, the records are those after its changes.
// The backup is protected from deletion from the first call until the reader is destroyed.
// Threads: one at a time.
class BackupReader {
 public:
  // Receives a serialized ChunkPayload of at most kMaxDataFileBytes, which is not empty. Keys
  // ascend within and across the calls, and have the space numbers of the manifest.
  using Sink = std::function<Status(std::string payload)>;

  // `store` and `runtime` must outlive it.
  BackupReader(ObjectStore& store, Runtime& runtime, Manifest manifest)
      : store_(store), runtime_(runtime), manifest_(std::move(manifest)) {}
  BackupReader(const BackupReader&) = delete;
  BackupReader& operator=(const BackupReader&) = delete;
  ~BackupReader();

  // As FindKnownDamage, for the backup's own files. It fails with DATA_LOSS only if the index
  // cannot be read.
  Result<KnownDamage> FindDamage(const PlaceSet& places, DamageSearch search);

  // Reads the archived changes in `places`, if there are any, with the errors of Replay::Load. The
  // two calls below do that first too, unless the last load has covered their places.
  Status LoadChanges(const PlaceSet& places);

  // What the records in `places` take in a store. It fails as FindDamage and LoadChanges do.
  Result<SizeBounds> SizeOf(const PlaceSet& places);

  // Downloads only the files that overlap `places`, and returns GapsWithin. A damaged file is
  // DATA_LOSS, or with `skip_damaged` a warning and an entry in the result. A damaged segment
  // is never skipped. It fails if `sink` does, which is called on any thread, one at a time.
  Result<Gaps> Read(const PlaceSet& places, bool skip_damaged, const Sink& sink);

 private:
  Status Open();
  Status KeepAlive();
  Result<Gaps> ReadFiles(const PlaceSet& places, bool skip_damaged, const Sink& sink);

  ObjectStore& store_;
  Runtime& runtime_;
  const Manifest manifest_;
  std::optional<BackupUse> use_;
  std::optional<Index> index_;
  std::unique_ptr<Replay> replay_;
};

}  // namespace etalon::backup
