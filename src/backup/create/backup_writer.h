// Writes one backup to an object store: its claim, its data files, and at last its manifest.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "backup/create/file_uploader.h"
#include "backup/format/index.h"
#include "backup/format/layout.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

struct Checks {
  // Reads every file back before the backup is published. If an upload is damaged, it is DATA_LOSS.
  bool verify = false;
  // No file is reused for longer than this without being read back.
  std::chrono::milliseconds recheck = kDefaultRecheck;
};

class BackupWriter {
 public:
  // `store` and `runtime` must outlive it. Nothing is committed after the deadline, in Unix time.
  BackupWriter(ObjectStore& store, Runtime& runtime, CollectionId collection, std::string id,
               std::int64_t deadline_millis);

  // Writes the claim and reads it back, which tests the access. With `reuse`, files of the newest
  // backup and of unfinished ones are not uploaded again.
  Status Begin(bool reuse, const Checks& checks = {});
  // Threads: any.
  Result<DataFile> Add(std::string_view content, std::uint64_t records, PlaceRange places = {}) {
    return files_->Add(content, records, places);
  }
  // Writes the index, makes everything durable, and writes the manifest, whose sizes, index and end
  // time it sets. The buckets and the gaps must cover every routing value exactly once.
  Result<Manifest> Commit(Manifest manifest, const Index& index);
  // Leaves the uploaded files to the next backup or deletion, whichever comes first. If the failure
  // is a lack of space, it deletes them.
  void Abandon(const Status& failure);

 private:
  struct Base {
    std::string id;
    Index index;
  };

  // Returns nothing if there is no usable backup.
  Result<std::optional<Base>> ReadNewestBackup();
  Status ReuseFiles(const std::optional<Base>& base, const std::set<std::string>& unfinished);
  Status WriteIndex(const Index& index, Manifest* manifest);
  Status CheckFiles(const Index& index, Manifest* manifest);
  void DeleteLeftovers();
  // ABORTED if the claim is gone.
  Status CheckClaim();
  Status Publish(const Manifest& manifest);

  ObjectStore& store_;
  Runtime& runtime_;
  const CollectionId collection_;
  const Layout layout_;
  const std::string id_;
  const std::int64_t deadline_millis_;
  bool verify_ = false;
  std::optional<FileUploader> files_;  // Set from the moment at which the claim may exist.
  std::set<std::string> inherited_;    // The directories of unfinished backups that it may use.
  std::uint64_t damaged_indexes_ = 0;
  bool found_leftovers_ = false;
  bool may_be_committed_ = false;
};

}  // namespace etalon::backup
