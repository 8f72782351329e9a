#include "backup/create/file_uploader.h"

#include <cstddef>
#include <optional>
#include <utility>

#include "backup/format/data_files.h"
#include "common/ids.h"
#include "security/crypto.h"

namespace etalon::backup {

bool IsDueForCheck(const DataFile& file, std::int64_t unix_millis,
                   std::chrono::milliseconds period) {
  if (file.checked_millis == 0 || period.count() == 0) return true;
  const auto length = static_cast<std::uint64_t>(period.count());
  const std::uint64_t phase = FromHex(file.sha256.substr(0, 16)) % length;
  const auto turn = [&](std::int64_t millis) {
    return (static_cast<std::uint64_t>(millis) + phase) / length;
  };
  return turn(unix_millis) != turn(file.checked_millis);
}

FileUploader::FileUploader(ObjectStore& store, Runtime& runtime, const Layout& layout,
                           std::string backup, std::chrono::milliseconds recheck)
    : store_(store),
      runtime_(runtime),
      layout_(layout),
      backup_(std::move(backup)),
      recheck_(recheck),
      started_millis_(runtime.UnixMillis()),
      uploads_(store.StartUploads()),
      damage_(store, runtime, layout, backup_) {}

Status FileUploader::OfferUnfinished(const std::set<std::string>& directories,
                                     const StoredFiles& marks) {
  ETALON_ASSIGN_OR_RETURN(const StoredFiles stored,
                          StoredFiles::List(store_, layout_, directories));
  return stored.ForEachFile([&](const DataFile& file) {
    ETALON_ASSIGN_OR_RETURN(const bool marked, marks.Contains(file));
    if (marked || file.stored_bytes > 2 * kMaxDataFileBytes) return OkStatus();
    return files_.Put(file.sha256, EncodeFile(file));
  });
}

Status FileUploader::OfferFinished(const Index& index, const StoredFiles& stored,
                                   const StoredFiles& marks) {
  return index.ForEachFile([&](const DataFile& file) {
    ETALON_ASSIGN_OR_RETURN(const bool marked, marks.Contains(file));
    if (marked) {
      ++already_marked_;
      return OkStatus();
    }
    Status whole = stored.Check(file);
    if (whole.ok()) return files_.Put(file.sha256, EncodeFile(file));
    if (whole.code() != Code::kDataLoss) return whole;
    Report(file, whole);
    return OkStatus();
  });
}

// The file is not reused, whether or not the damage can be confirmed.
void FileUploader::Report(const DataFile& file, const Status& fault) {
  runtime_.OnWarning(damage_.Note(file, fault));
}

Result<DataFile> FileUploader::Find(const std::string& sha256) const {
  ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> known, files_.Get(sha256));
  if (!known) return NotFound("no file has the checksum " + sha256);
  return DecodeFile(*known);
}

// Two workers never add the same content at once, because they read different keys.
Result<DataFile> FileUploader::Add(std::string_view content, std::uint64_t records,
                                   PlaceRange places) {
  DataFile file{.sha256 = security::Sha256Hex(content),
                .bytes = content.size(),
                .records = records,
                .checked_millis = started_millis_,
                .places = places};
  const Result<DataFile> known = Find(file.sha256);
  if (known.status().code() == Code::kNotFound) return Upload(std::move(file), content);
  ETALON_RETURN_IF_ERROR(known.status());
  file.backup = known->backup;
  file.stored_bytes = known->stored_bytes;
  if (known->backup == backup_ || !IsDueForCheck(*known, started_millis_, recheck_)) {
    file.checked_millis = known->checked_millis;
    return file;
  }
  ETALON_RETURN_IF_ERROR(files_.Put(file.sha256, EncodeFile(file)));
  // Only an index knows the uncompressed size.
  ETALON_RETURN_IF_ERROR(Enqueue({file, std::string(content), /*unfinished=*/known->bytes == 0}));
  return file;
}

Result<DataFile> FileUploader::Upload(DataFile file, std::string_view content) {
  ETALON_ASSIGN_OR_RETURN(const std::string stored, Compress(content));
  file.backup = backup_;
  file.stored_bytes = stored.size();
  ETALON_RETURN_IF_ERROR(files_.Put(file.sha256, EncodeFile(file)));
  {
    const std::scoped_lock lock(mutex_);
    uploaded_bytes_ += stored.size();
  }
  ETALON_RETURN_IF_ERROR(uploads_->Add(layout_.PathOf(file), stored));
  return file;
}

Status FileUploader::Enqueue(Unchecked unchecked) {
  constexpr std::uint64_t kBatchBytes = 16U << 20U;
  constexpr std::size_t kBatchFiles = 256;
  std::unique_lock lock(mutex_);
  unchecked_bytes_ += unchecked.content.size();
  unchecked_.push_back(std::move(unchecked));
  if (unchecked_bytes_ < kBatchBytes && unchecked_.size() < kBatchFiles) return OkStatus();
  unchecked_bytes_ = 0;
  const std::vector<Unchecked> batch = std::exchange(unchecked_, {});
  lock.unlock();
  return ReadBack(batch);
}

Status FileUploader::ReadBack(const std::vector<Unchecked>& batch) {
  std::vector<ObjectInfo> objects;
  objects.reserve(batch.size());
  for (const Unchecked& each : batch) objects.push_back(ObjectOf(layout_, each.file));
  const auto downloads = store_.StartDownloads(std::move(objects));
  for (const auto& [file, content, unfinished] : batch) {
    const Status read = Unpack(layout_, file, downloads->Next()).status();
    if (read.code() != Code::kDataLoss) {
      ETALON_RETURN_IF_ERROR(read);
      if (unfinished) ETALON_RETURN_IF_ERROR(uploads_->Adopt(layout_.PathOf(file)));
      continue;
    }
    if (!unfinished) Report(file, read);
    ETALON_RETURN_IF_ERROR(Upload(file, content).status());
  }
  return OkStatus();
}

Result<Index> FileUploader::Finish(const Index& index) {
  if (!unchecked_.empty()) ETALON_RETURN_IF_ERROR(ReadBack(std::exchange(unchecked_, {})));
  ETALON_RETURN_IF_ERROR(uploads_->Finish());
  Index finished(index.bucket_count());
  ETALON_RETURN_IF_ERROR(index.ForEachBucket([&](BucketCopy copy) {
    for (DataFile& file : copy.files) {
      ETALON_ASSIGN_OR_RETURN(const DataFile stored, Find(file.sha256));
      file.backup = stored.backup;
      file.stored_bytes = stored.stored_bytes;
    }
    return finished.Add(copy);
  }));
  return finished;
}

}  // namespace etalon::backup
