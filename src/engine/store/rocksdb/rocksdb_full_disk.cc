#include "engine/store/rocksdb/rocksdb_full_disk.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

namespace etalon::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// An empty table takes about a quarter of this.
constexpr std::uint64_t kEmptyTableBytes = 4096;

thread_local bool refuses_manifest_updates = false;

bool IsManifest(const std::filesystem::path& path) {
  return path.filename().string().starts_with("MANIFEST-");
}

// RocksDB syncs every update, and closes the file after a failed one before it deletes any table.
class ManifestFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    if (refuses_manifest_updates && synced_ != 0)
      return IOStatus::NoSpace("the manifest has ended");
    // RocksDB writes concurrent updates one by one and syncs once. A torn one before an intact one
    // would look like corruption. Until its first sync, the file is not the current manifest.
    if (synced_ != 0 && target()->GetFileSize(options, debug) > synced_) {
      if (IOStatus status = target()->Sync(options, debug); !status.ok()) return status;
    }
    return target()->Append(data, options, debug);
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*checksum*/,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return NoteSync(target()->Sync(options, debug));
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return NoteSync(target()->Fsync(options, debug));
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    IOStatus cut;
    if (target()->GetFileSize(options, debug) > synced_) {
      cut = target()->Truncate(synced_, options, debug);
      if (cut.ok()) cut = target()->Sync(options, debug);
    }
    const IOStatus closed = target()->Close(options, debug);
    return cut.ok() ? closed : cut;
  }

 private:
  IOStatus NoteSync(IOStatus status) {
    if (status.ok()) synced_ = target()->GetFileSize({}, nullptr);
    return status;
  }

  std::uint64_t synced_ = 0;
};

class FullDiskGuard final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "EtalonFullDiskGuard"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* result,
                           IODebugContext* debug) override {
    IOStatus status = target()->NewWritableFile(path, options, result, debug);
    if (!status.ok()) return status;
    if (IsManifest(path)) *result = std::make_unique<ManifestFile>(std::move(*result));
    if (!path.ends_with(".sst")) return status;
    // Some file systems cannot reserve space at all, so other failures do not count.
    IOStatus reserved = (*result)->Allocate(0, kEmptyTableBytes, {}, debug);
    if (!reserved.IsNoSpace()) return status;
    result->reset();
    target()->DeleteFile(path, {}, debug).PermitUncheckedError();
    return reserved;
  }

  // For root, RocksDB also counts the blocks that only root may use. The store's owner does not.
  IOStatus GetFreeSpace(const std::string& path, const IOOptions& options, std::uint64_t* free,
                        IODebugContext* debug) override {
    IOStatus status = target()->GetFreeSpace(path, options, free, debug);
    std::error_code error;
    const std::uint64_t available = std::filesystem::space(path, error).available;
    if (status.ok() && !error) *free = std::min(*free, available);
    return status;
  }

  // A manifest that is kept here is deleted once CURRENT names another one.
  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      IODebugContext* debug) override {
    if (const std::filesystem::path file(path); IsManifest(file)) {
      std::string current;
      IOStatus read = rocksdb::ReadFileToString(target(), file.parent_path() / "CURRENT", &current);
      if (!read.ok() && !read.IsPathNotFound()) return read;
      if (current == file.filename().string() + '\n') {
        return IOStatus::IOError(path, "CURRENT names this manifest");
      }
    }
    return target()->DeleteFile(path, options, debug);
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> NewFullDiskGuard(
    const std::shared_ptr<rocksdb::FileSystem>& base) {
  return std::make_shared<FullDiskGuard>(base);
}

// Setting an option writes such an update, even if it already has that value.
rocksdb::Status WriteEmptyManifestUpdate(rocksdb::DB& db) {
  return db.SetOptions({{"periodic_compaction_seconds", "0"}});
}

void StartNewManifest(rocksdb::DB& db) {
  for (const bool refuses : {true, false}) {
    refuses_manifest_updates = refuses;
    WriteEmptyManifestUpdate(db).PermitUncheckedError();
  }
}

}  // namespace etalon::store
