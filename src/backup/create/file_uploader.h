// Stores the data files of one backup, or finds them among the files that it may reuse.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/format/layout.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/repository/damage.h"
#include "backup/runtime.h"
#include "backup/temp_table.h"
#include "common/status.h"

namespace etalon::backup {

inline constexpr std::chrono::milliseconds kDefaultRecheck = std::chrono::days(7);

// Each file is due once in every `period`, at a time that its checksum determines, so that backups
// share the work. With a period of 0, it is always due.
bool IsDueForCheck(const DataFile& file, std::int64_t unix_millis,
                   std::chrono::milliseconds period);

class FileUploader {
 public:
  // `store` and `runtime` must outlive it.
  FileUploader(ObjectStore& store, Runtime& runtime, const Layout& layout, std::string backup,
               std::chrono::milliseconds recheck);

  // These come before any Add, and a claim must protect the files. A later offer of the same
  // content wins. The files of unfinished backups are always read back, since they may be partial.
  Status OfferUnfinished(const std::set<std::string>& directories, const StoredFiles& marks);
  Status OfferFinished(const Index& index, const StoredFiles& stored, const StoredFiles& marks);

  // The result is provisional, because files are read back in batches. Threads: any.
  Result<DataFile> Add(std::string_view content, std::uint64_t records, PlaceRange places);
  // Makes all files durable, and returns `index` with their final references.
  Result<Index> Finish(const Index& index);

  // These two require that no Add is running.
  std::uint64_t uploaded_bytes() const { return uploaded_bytes_; }
  // Returns the number of offered files that are damaged, including those marked earlier.
  std::uint64_t FlushDamage() { return already_marked_ + damage_.Flush(); }

 private:
  // The content is kept, to be uploaded if the stored file turns out to be damaged.
  struct Unchecked {
    DataFile file;
    std::string content;
    bool unfinished;
  };

  Result<DataFile> Upload(DataFile file, std::string_view content);
  Status Enqueue(Unchecked unchecked);
  Status ReadBack(const std::vector<Unchecked>& batch);
  void Report(const DataFile& file, const Status& fault);
  Result<DataFile> Find(const std::string& sha256) const;

  ObjectStore& store_;
  Runtime& runtime_;
  const Layout layout_;
  const std::string backup_;
  const std::chrono::milliseconds recheck_;
  const std::int64_t started_millis_;
  const std::unique_ptr<Uploads> uploads_;
  DamageLog damage_;
  std::uint64_t already_marked_ = 0;
  TempTable files_;  // Those that are offered, stored or being uploaded, by checksum.

  std::mutex mutex_;
  std::vector<Unchecked> unchecked_;
  std::uint64_t unchecked_bytes_ = 0;
  std::uint64_t uploaded_bytes_ = 0;
};

}  // namespace etalon::backup
