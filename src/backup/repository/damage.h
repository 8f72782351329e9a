// Whichever program finds a damaged file leaves a mark in the location. No backup reuses a marked
// file. The mark goes with the file, or when a verification finds it repaired.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "backup/format/index.h"
#include "backup/format/layout.h"
#include "backup/format/manifest.h"
#include "backup/format/places.h"
#include "backup/object_store.h"
#include "backup/repository/stored_files.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// Writes marks. A reader may lack the permission, so a failure is only a warning. Threads: any.
class DamageLog {
 public:
  // It is for the files of `backup`. `store` and `runtime` must outlive it.
  DamageLog(ObjectStore& store, Runtime& runtime, Layout layout, std::string backup)
      : store_(store), runtime_(runtime), layout_(std::move(layout)), backup_(std::move(backup)) {}
  DamageLog(const DamageLog&) = delete;
  DamageLog& operator=(const DamageLog&) = delete;
  ~DamageLog() { Flush(); }

  // Takes the outcome of reading a file and returns it. If that is DATA_LOSS, it marks the file. A
  // file counts as missing only if listings lack it and still have its backup: an unmounted
  // directory, a restarting gateway or a deletion yields another error.
  Status Note(const DataFile& file, const Status& read);
  // As the function of that name in catalog.h.
  Result<Index> ReadIndex(const Manifest& manifest);
  // Returns the number of marks so far.
  std::uint64_t Flush();

 private:
  // These require the mutex.
  Status ConfirmMissing(const DataFile& file);
  void FinishUploads();

  ObjectStore& store_;
  Runtime& runtime_;
  const Layout layout_;
  const std::string backup_;
  std::mutex mutex_;
  std::optional<TempTable> listed_;  // The directories that were listed, and their objects.
  std::unique_ptr<Uploads> uploads_;
  std::uint64_t count_ = 0;
};

Result<StoredFiles> ListDamageMarks(ObjectStore& store, const Layout& layout);

Result<bool> UsesMarkedFile(const Index& index, const StoredFiles& marks);

// The buckets, at level 0, that overlap both the file and `places`.
std::set<std::uint32_t> BucketsWithin(const DataFile& file, const PlaceSet& places,
                                      std::uint32_t bucket_count);
// Such as "buckets 3-7", at level 0.
std::string NameBucketsOf(const DataFile& file);
// Adds the remedy to a DATA_LOSS of a data file.
Status WithDamageAdvice(const Status& read);
// Succeeds, with a warning, if the failed read is due to damage and that is to be skipped.
Status SkipOrStop(const DataFile& file, const Status& read, bool skip_damaged, Runtime& runtime);

}  // namespace etalon::backup
