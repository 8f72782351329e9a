// Copies the shards' journals to an object store (docs/internals/archive.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

#include "backup/object_store.h"
#include "backup/runtime.h"
#include "backup/storages.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::backup {

// Returns the location, which must outlive the archiver. It is called until it has succeeded.
using StoreOpener = std::function<Result<ObjectStore*>()>;

struct ArchiveOptions {
  Duration interval = std::chrono::seconds(30);  // Between seals. From 1 s to 1 hour.
  // Called after each interval, also after a failed one.
  std::function<void(const v1::ArchiveReport&)> on_report = {};
  // Only tests lower these two.
  std::uint32_t segment_bytes = 4U << 20U;
  int segments_per_seal = 256;
};

// Continues from the newest seal, and keeps no other state. It retries every failure, and may run
// beside other archivers. It returns only once the runtime is interrupted, or with INVALID_ARGUMENT
// for the options.
Status RunArchiver(Storages& storages, const StoreOpener& open, Runtime& runtime,
                   const ArchiveOptions& options);

}  // namespace etalon::backup
