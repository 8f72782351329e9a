#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "backup/create/backup_writer.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "backup/storages.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::backup {

inline constexpr int kMaxWorkers = 8;
// At a lower rate, a storage could end a read between two pages.
inline constexpr std::uint64_t kMinBytesPerSecond = 1u << 20;

struct CreateOptions {
  std::string label = "manual";  // Retention applies to the backups of one label.
  bool full = false;             // Reuses no file of the previous backup.
  bool from_leaders = false;     // Otherwise a leader is read only if none of its followers can be.
  bool allow_partial = false;    // Skips the buckets that stay unavailable, instead of failing.
  // Of all reads together. 0 means no limit, and no yielding to clients either.
  std::uint64_t bytes_per_second = 100u << 20;
  int workers = 4;  // From 1 to kMaxWorkers.
  Duration deadline = std::chrono::hours(6);
  // How long it waits for a bucket while it can read nothing else.
  Duration patience = std::chrono::minutes(5);
  Checks checks = {};
  // The backup format. By default, a backup is packed once data format 6 is in force.
  std::uint32_t format = 0;
  // Makes the call idempotent: if a backup has this token, that one is the result.
  std::string request = {};
  // Fails unless the backup can be a base for the archive of changes. Otherwise it is one if the
  // change feed is on and every shard has a leader.
  bool require_base = false;
  // Only tests lower these three.
  std::uint32_t page_bytes = 1u << 20;
  std::uint32_t file_bytes = 4u << 20;
  std::uint32_t min_runs = 64;
};

// INVALID_ARGUMENT if CreateBackup would reject the options for any collection.
Status CheckCreateOptions(const CreateOptions& options);

// Copies every bucket of a collection and then writes the manifest. The backup has every write
// that was acknowledged before this call, apart from its gaps. After any failure or crash, it is
// either finished or not listed. It does not depend on other backups that are running or have
// crashed. It is dated by the storages' clocks if the runtime's differs from them.
Result<Manifest> CreateBackup(Storages& storages, ObjectStore& store, Runtime& host,
                              const CreateOptions& options);

}  // namespace etalon::backup
