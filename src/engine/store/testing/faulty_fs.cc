#include "engine/store/testing/faulty_fs.h"

#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

namespace etalon::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

thread_local std::uint64_t table_accesses = 0;

class FaultyFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  FaultyFile(std::unique_ptr<rocksdb::FSWritableFile> file, FaultyFs& fs, std::string path)
      : FSWritableFileOwnerWrapper(std::move(file)), fs_(fs), path_(std::move(path)) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    fs_.WaitWhileStuck(GetIOPriority() == rocksdb::Env::IO_LOW);
    const bool reserved = GetFileSize(options, debug) + data.size() <= reserved_;
    if (fs_.full() && !reserved) {
      fs_.RejectedAppend();
      return Full();
    }
    const IOStatus status = target()->Append(data, options, debug);
    if (status.ok()) fs_.Appended(path_, data.size());
    return status;
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&, IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Allocate(std::uint64_t offset, std::uint64_t size, const IOOptions&,
                    IODebugContext*) override {
    if (fs_.full()) return Full();
    reserved_ = offset + size;
    return IOStatus::OK();
  }
  IOStatus Truncate(std::uint64_t size, const IOOptions& options, IODebugContext* debug) override {
    const IOStatus status = target()->Truncate(size, options, debug);
    if (status.ok()) fs_.Truncated(path_, size);
    return status;
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    if (fs_.SyncFails(path_)) return Full();
    const IOStatus status = target()->Sync(options, debug);
    if (status.ok()) fs_.Synced(path_);
    return status;
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    const IOStatus status = target()->Fsync(options, debug);
    if (status.ok()) fs_.Synced(path_);
    return status;
  }

 private:
  static IOStatus Full() { return IOStatus::NoSpace("the test wants a full disk"); }

  FaultyFs& fs_;
  const std::string path_;
  std::uint64_t reserved_ = 0;
};

class FaultyReader final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  FaultyReader(std::unique_ptr<rocksdb::FSRandomAccessFile> file, FaultyFs& fs, std::string path)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), fs_(fs), path_(std::move(path)) {}

  IOStatus Read(std::uint64_t offset, std::size_t size, const IOOptions& options,
                rocksdb::Slice* result, char* scratch, IODebugContext* debug) const override {
    ++table_accesses;
    const IOStatus status = fs_.CheckRead(path_, offset, size);
    return status.ok() ? target()->Read(offset, size, options, result, scratch, debug) : status;
  }
  IOStatus Prefetch(std::uint64_t offset, std::size_t size, const IOOptions& options,
                    IODebugContext* debug) override {
    ++table_accesses;
    return target()->Prefetch(offset, size, options, debug);
  }

 private:
  FaultyFs& fs_;
  const std::string path_;
};

class FaultyDirectory final : public rocksdb::FSDirectory {
 public:
  FaultyDirectory(std::unique_ptr<rocksdb::FSDirectory> directory, FaultyFs& fs, std::string path)
      : directory_(std::move(directory)), fs_(fs), path_(std::move(path)) {}

  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    const IOStatus status = directory_->Fsync(options, debug);
    if (status.ok()) fs_.DirectorySynced(path_);
    return status;
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return directory_->Close(options, debug);
  }

 private:
  const std::unique_ptr<rocksdb::FSDirectory> directory_;
  FaultyFs& fs_;
  const std::string path_;
};

}  // namespace

std::uint64_t FaultyFs::TableAccesses() { return table_accesses; }

void FaultyFs::SetVolume(std::int64_t room, std::int64_t overstated) {
  least_room_ = room_ = room;
  overstated_ = overstated;
  deletions_free_space_ = true;
}

void FaultyFs::SetStuck(Stuck stuck) {
  const std::lock_guard lock(mutex_);
  stuck_ = stuck;
  unstuck_.notify_all();
}

void FaultyFs::WaitWhileStuck(bool compaction) {
  std::unique_lock lock(mutex_);
  unstuck_.wait(lock, [this, compaction] {
    return stuck_ == Stuck::kNobody || (stuck_ == Stuck::kCompactions && !compaction);
  });
}

void FaultyFs::FailSyncs(std::string part, int skip) {
  const std::lock_guard lock(mutex_);
  failing_syncs_ = std::move(part);
  good_syncs_left_ = skip;
}

bool FaultyFs::SyncFails(const std::string& path) {
  const std::lock_guard lock(mutex_);
  return !failing_syncs_.empty() && path.find(failing_syncs_) != std::string::npos &&
         --good_syncs_left_ < 0;
}

void FaultyFs::FailReads(std::string path, std::uint64_t offset, int times) {
  const std::lock_guard lock(mutex_);
  read_fault_ = {std::move(path), offset, times};
}

IOStatus FaultyFs::CheckRead(const std::string& path, std::uint64_t offset, std::size_t size) {
  const std::lock_guard lock(mutex_);
  if (read_fault_.times == 0 || path != read_fault_.path || read_fault_.offset < offset ||
      read_fault_.offset >= offset + size) {
    return IOStatus::OK();
  }
  --read_fault_.times;
  return IOStatus::IOError(path, "Input/output error");
}

void FaultyFs::LoseUnsynced(Random& random) {
  const std::lock_guard lock(mutex_);
  std::error_code error;
  for (const auto& [path, file] : files_) {
    if (!std::filesystem::exists(path, error)) continue;
    if (!file.named && random.Chance(1, 2)) {
      std::filesystem::remove(path, error);
    } else {
      std::filesystem::resize_file(path, random.Between(file.synced, file.size), error);
    }
  }
  files_.clear();
}

void FaultyFs::Appended(const std::string& path, std::uint64_t bytes) {
  room_ -= static_cast<std::int64_t>(bytes);
  const std::lock_guard lock(mutex_);
  least_room_ = std::min<std::int64_t>(least_room_, room_);
  files_[path].size += bytes;
}

void FaultyFs::Truncated(const std::string& path, std::uint64_t size) {
  const std::lock_guard lock(mutex_);
  files_[path].size = size;
}

void FaultyFs::Synced(const std::string& path) {
  const std::lock_guard lock(mutex_);
  files_[path].synced = files_[path].size;
}

void FaultyFs::DirectorySynced(const std::string& dir) {
  const std::lock_guard lock(mutex_);
  for (auto& [path, file] : files_) {
    if (std::filesystem::path(path).parent_path() == dir) file.named = true;
  }
}

IOStatus FaultyFs::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                   std::unique_ptr<rocksdb::FSWritableFile>* result,
                                   IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSWritableFile> file;
  const IOStatus status = target()->NewWritableFile(path, options, &file, debug);
  if (!status.ok()) return status;
  const std::lock_guard lock(mutex_);
  files_[path] = {};
  *result = std::make_unique<FaultyFile>(std::move(file), *this, path);
  return status;
}

IOStatus FaultyFs::NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                       IODebugContext* debug) {
  ++table_accesses;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  IOStatus status = target()->NewRandomAccessFile(path, options, &file, debug);
  if (status.ok()) *result = std::make_unique<FaultyReader>(std::move(file), *this, path);
  return status;
}

IOStatus FaultyFs::NewDirectory(const std::string& path, const IOOptions& options,
                                std::unique_ptr<rocksdb::FSDirectory>* result,
                                IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSDirectory> directory;
  const IOStatus status = target()->NewDirectory(path, options, &directory, debug);
  if (!status.ok()) return status;
  *result = std::make_unique<FaultyDirectory>(std::move(directory), *this, path);
  return status;
}

IOStatus FaultyFs::RenameFile(const std::string& from, const std::string& to,
                              const IOOptions& options, IODebugContext* debug) {
  const IOStatus status = target()->RenameFile(from, to, options, debug);
  if (!status.ok()) return status;
  const std::lock_guard lock(mutex_);
  const auto it = files_.find(from);
  if (it == files_.end()) return status;
  File file = it->second;
  file.named = true;  // either name would do; the new one is what a crash leaves here
  files_.erase(it);
  files_[to] = file;
  return status;
}

IOStatus FaultyFs::LinkFile(const std::string& from, const std::string& to,
                            const IOOptions& options, IODebugContext* debug) {
  const IOStatus status = target()->LinkFile(from, to, options, debug);
  if (!status.ok()) return status;
  const std::lock_guard lock(mutex_);
  // A file from before the last crash, or one that was written elsewhere, is durable.
  const auto known = files_.find(from);
  const std::uint64_t size = std::filesystem::file_size(to);
  files_[to] = known != files_.end() ? known->second : File{size, size};
  files_[to].named = false;
  return status;
}

IOStatus FaultyFs::DeleteFile(const std::string& path, const IOOptions& options,
                              IODebugContext* debug) {
  std::error_code error;
  const bool frees = deletions_free_space_ && std::filesystem::hard_link_count(path, error) == 1;
  const std::uint64_t size = frees ? std::filesystem::file_size(path, error) : 0;
  const IOStatus status = target()->DeleteFile(path, options, debug);
  if (!status.ok()) return status;
  if (!error) room_ += static_cast<std::int64_t>(size);
  const std::lock_guard lock(mutex_);
  files_.erase(path);
  return status;
}

}  // namespace etalon::store
