// Protects backups from deletion. A holder writes its tag and then reads the claims, and a deletion
// writes its claim and then reads the tags, so at least one of them sees the other.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

#include "backup/format/layout.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/repository/tags.h"
#include "backup/runtime.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

// After success, no deletion removes the backup. NOT_FOUND if one was faster.
Status HoldBackup(ObjectStore& store, Runtime& runtime, CollectionId collection,
                  const std::string& id);
// Ends the hold, and every use.
Status ReleaseBackup(ObjectStore& store, CollectionId collection, const std::string& id);

// Protects a backup while it is read, until End or for kLease after the last renewal. A reader may
// lack the permission to write, so that failure is only a warning. Threads: any.
class BackupUse {
 public:
  static constexpr std::chrono::milliseconds kLease = std::chrono::hours(24);

  // It takes the place of earlier uses by the same `user`. `store` and `runtime` must outlive it.
  BackupUse(ObjectStore& store, Runtime& runtime, const Manifest& manifest, std::uint64_t user)
      : store_(store),
        runtime_(runtime),
        layout_(manifest.collection),
        tag_{.backup = manifest.id, .kind = Tag::Kind::kUse, .user = user} {}

  // NOT_FOUND if the backup has just been deleted.
  Status Begin();
  // Writes at most once an hour, so it can be called for each file.
  void Renew();
  void End();

 private:
  ObjectStore& store_;
  Runtime& runtime_;
  const Layout layout_;
  std::mutex mutex_;
  Tag tag_;
};

}  // namespace etalon::backup
