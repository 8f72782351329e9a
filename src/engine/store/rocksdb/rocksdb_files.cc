#include "engine/store/rocksdb/rocksdb_files.h"

#include <rocksdb/file_system.h>

#include <atomic>
#include <cerrno>
#include <cstddef>
#include <string>
#include <system_error>
#include <utility>

#include "engine/store/rocksdb/rocksdb_full_disk.h"

namespace etalon::store {
namespace {

std::optional<ReadMode>& ModeOfThread() {
  thread_local std::optional<ReadMode> mode;
  return mode;
}

bool& ThreadReadsExactly() {
  thread_local bool exact = false;
  return exact;
}

// Shared by a file system and its files.
struct Descriptors {
  std::shared_ptr<rocksdb::FileSystem> base;
  std::atomic<std::int64_t> available = 0;
};

class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(std::shared_ptr<Descriptors> descriptors, std::string path,
            std::unique_ptr<rocksdb::FSRandomAccessFile> file)
      : descriptors_(std::move(descriptors)), path_(std::move(path)) {
    if (--descriptors_->available >= 0) {
      file_ = std::move(file);
    } else {
      ++descriptors_->available;
    }
  }
  ~TableFile() override {
    if (file_) ++descriptors_->available;
  }
  TableFile(const TableFile&) = delete;
  TableFile& operator=(const TableFile&) = delete;
  TableFile(TableFile&&) = delete;
  TableFile& operator=(TableFile&&) = delete;

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (ModeOfThread() == ReadMode::kCached) return rocksdb::IOStatus::IOError("not cached");
    if (file_) return AsDamage(file_->Read(offset, size, options, result, scratch, debug));
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    rocksdb::IOStatus opened = descriptors_->base->NewRandomAccessFile(path_, {}, &file, debug);
    if (!opened.ok()) return AsDamageIfUnreadable(opened);
    file->Hint(kRandom);
    return AsDamage(file->Read(offset, size, options, result, scratch, debug));
  }

  // After NotSupported, RocksDB reads ahead by itself, with one system call for many blocks.
  rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t size,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
    if (ModeOfThread() == ReadMode::kCached || ThreadReadsExactly()) return rocksdb::IOStatus::OK();
    if (ModeOfThread() == ReadMode::kBulk || !file_) return rocksdb::IOStatus::NotSupported();
    return file_->Prefetch(offset, size, options, debug);
  }

  void Hint(AccessPattern pattern) override {
    if (file_) file_->Hint(pattern);
  }

 private:
  const std::shared_ptr<Descriptors> descriptors_;
  const std::string path_;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file_;  // Null if no descriptor was available.
};

// The file that names the manifest.
class PointerReader final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  using FSSequentialFileOwnerWrapper::FSSequentialFileOwnerWrapper;

  rocksdb::IOStatus Read(std::size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) override {
    return AsDamage(target()->Read(size, options, result, scratch, debug));
  }
};

class TableFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit TableFileSystem(std::shared_ptr<Descriptors> descriptors)
      : FileSystemWrapper(descriptors->base), descriptors_(std::move(descriptors)) {}

  const char* Name() const override { return "EtalonTableFileSystem"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                        rocksdb::IODebugContext* debug) override {
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, &file, debug);
    if (status.ok()) *result = std::make_unique<TableFile>(descriptors_, path, std::move(file));
    return AsDamageIfUnreadable(status);
  }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* result,
                                      rocksdb::IODebugContext* debug) override {
    std::unique_ptr<rocksdb::FSSequentialFile> file;
    const rocksdb::IOStatus status = target()->NewSequentialFile(path, options, &file, debug);
    if (status.ok()) *result = std::make_unique<PointerReader>(std::move(file));
    return AsDamageIfUnreadable(status);
  }

 private:
  const std::shared_ptr<Descriptors> descriptors_;
};

}  // namespace

rocksdb::IOStatus AsDamage(const rocksdb::IOStatus& status) {
  return status.ok() ? status : rocksdb::IOStatus::Corruption(status.ToString());
}

rocksdb::IOStatus AsDamageIfUnreadable(const rocksdb::IOStatus& status) {
  if (status.ok()) return status;
  // RocksDB keeps only the text of the error number.
  return status.ToString().ends_with(std::generic_category().message(EIO)) ? AsDamage(status)
                                                                           : status;
}

ReadScope::ReadScope(ReadMode mode, bool exact) {
  ModeOfThread() = mode;
  ThreadReadsExactly() = exact;
}

ReadScope::~ReadScope() {
  ModeOfThread().reset();
  ThreadReadsExactly() = false;
}

std::optional<ReadMode> ReadScope::Current() { return ModeOfThread(); }

std::shared_ptr<rocksdb::Env> NewTableEnv(const rocksdb::Env& base, std::int64_t max_open_tables) {
  auto descriptors = std::make_shared<Descriptors>();
  descriptors->base = NewFullDiskGuard(base.GetFileSystem());
  descriptors->available = max_open_tables;
  return rocksdb::NewCompositeEnv(std::make_shared<TableFileSystem>(std::move(descriptors)));
}

}  // namespace etalon::store
