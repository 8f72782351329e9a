#include "engine/store/rocksdb/rocksdb_metadata_env.h"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "engine/store/rocksdb/rocksdb_files.h"
#include "engine/store/rocksdb/rocksdb_manifest.h"
#include "engine/store/rocksdb/rocksdb_metadata_copy.h"

namespace etalon::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// Shared by a file system and its tables.
struct CopiedDatabase {
  std::shared_ptr<rocksdb::FileSystem> files;
  std::string dir;
  std::function<bool()> damaged;
};

class CopiedTable final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  CopiedTable(std::unique_ptr<rocksdb::FSRandomAccessFile> file,
              std::shared_ptr<const CopiedDatabase> database, std::string path)
      : FSRandomAccessFileOwnerWrapper(std::move(file)),
        database_(std::move(database)),
        path_(std::move(path)) {}

  IOStatus Read(std::uint64_t offset, std::size_t size, const IOOptions& options,
                rocksdb::Slice* result, char* scratch, IODebugContext* debug) const override {
    if (!database_->damaged() || ReadScope::Current() == ReadMode::kCached) {
      return target()->Read(offset, size, options, result, scratch, debug);
    }
    return MetadataCopyReader(*database_->files, path_)
        .Read(*target(), offset, size, result, scratch);
  }

 private:
  const std::shared_ptr<const CopiedDatabase> database_;
  const std::string path_;
};

class CopiedManifest final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CopiedManifest(std::unique_ptr<rocksdb::FSWritableFile> file, rocksdb::FileSystem& files,
                 const std::string& path)
      : FSWritableFileOwnerWrapper(std::move(file)), copy_(files, path) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    IOStatus status = target()->Append(data, options, debug);
    failed_ = failed_ || !status.ok();  // The manifest may now have any part of these bytes.
    unsynced_ += data.ToStringView();
    return status;
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*checksum*/,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return CopyIfSynced(target()->Sync(options, debug));
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return CopyIfSynced(target()->Fsync(options, debug));
  }

 private:
  // A copy must never hold an update that a crash or a failed sync takes back.
  IOStatus CopyIfSynced(IOStatus status) {
    if (status.ok() && !failed_) copy_.Append(std::exchange(unsynced_, {}));
    return status;
  }

  ManifestCopyWriter copy_;
  std::string unsynced_;
  bool failed_ = false;
};

class LoadedFile final : public rocksdb::FSSequentialFile {
 public:
  explicit LoadedFile(std::string bytes) : bytes_(std::move(bytes)) {}

  IOStatus Read(std::size_t size, const IOOptions& /*options*/, rocksdb::Slice* result,
                char* scratch, IODebugContext* /*debug*/) override {
    *result = rocksdb::Slice(scratch, bytes_.copy(scratch, size, position_));
    return Skip(size);
  }
  IOStatus Skip(std::uint64_t size) override {
    position_ += std::min<std::uint64_t>(size, bytes_.size() - position_);
    return IOStatus::OK();
  }

 private:
  const std::string bytes_;
  std::size_t position_ = 0;
};

class MetadataFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit MetadataFileSystem(std::shared_ptr<const CopiedDatabase> database)
      : FileSystemWrapper(database->files), database_(std::move(database)) {}

  const char* Name() const override { return "EtalonMetadataFileSystem"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                               IODebugContext* debug) override {
    IOStatus status = target()->NewRandomAccessFile(path, options, result, debug);
    if (status.ok()) *result = std::make_unique<CopiedTable>(std::move(*result), database_, path);
    return status;
  }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* result,
                           IODebugContext* debug) override {
    IOStatus status = target()->NewWritableFile(path, options, result, debug);
    if (status.ok() && IsOwnManifest(path)) {
      *result = std::make_unique<CopiedManifest>(std::move(*result), *target(), path);
    }
    return status;
  }

  IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* result,
                             IODebugContext* debug) override {
    const bool is_pointer = path == database_->dir + "/CURRENT";
    if (!is_pointer && !IsOwnManifest(path)) {
      return target()->NewSequentialFile(path, options, result, debug);
    }
    std::string bytes;
    IOStatus status = is_pointer ? LoadPointer(path, &bytes) : LoadManifest(path, &bytes);
    if (status.ok()) *result = std::make_unique<LoadedFile>(std::move(bytes));
    return status;
  }

  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      IODebugContext* debug) override {
    IOStatus status = target()->DeleteFile(path, options, debug);
    if (const std::optional<std::string> copy = MetadataCopyPath(path); copy && status.ok()) {
      target()->DeleteFile(*copy, options, debug).PermitUncheckedError();
    }
    return status;
  }

 private:
  // An export has a manifest too, but gets no copies: its receiver makes them.
  bool IsOwnManifest(const std::string& path) const {
    return path.starts_with(database_->dir + "/MANIFEST-");
  }

  IOStatus LoadManifest(const std::string& path, std::string* bytes) const {
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    IOStatus status = target()->NewRandomAccessFile(path, {}, &file, nullptr);
    if (!status.ok()) return status;
    const MetadataCopyReader copy(*target(), path);
    std::string scratch(std::size_t{64} << 10U, '\0');
    rocksdb::Slice part;
    do {
      status = copy.Read(*file, bytes->size(), scratch.size(), &part, scratch.data());
      if (!status.ok()) return status;
      *bytes += part.ToStringView();
    } while (!part.empty());
    // A version without copies may have reused the number of a manifest that a crash left behind.
    std::string original;
    if (rocksdb::ReadFileToString(target(), path, &original).ok() &&
        !bytes->starts_with(original) && IsValidManifest(original)) {
      *bytes = std::move(original);
    }
    bytes->resize(WithoutTornUpdate(*bytes).size());
    return status;
  }

  // If CURRENT is unreadable or names no manifest, the only manifest is the current one. RocksDB
  // deletes a manifest only after CURRENT names its successor.
  IOStatus LoadPointer(const std::string& path, std::string* bytes) const {
    IOStatus status = rocksdb::ReadFileToString(target(), path, bytes);
    if (!status.ok() && !status.IsCorruption()) return status;
    const std::string named = database_->dir + '/' + bytes->substr(0, bytes->find('\n'));
    if (status.ok() && bytes->ends_with('\n') && IsOwnManifest(named) &&
        target()->FileExists(named, {}, nullptr).ok()) {
      return status;
    }
    std::vector<std::string> manifests;
    target()->GetChildren(database_->dir, {}, &manifests, nullptr).PermitUncheckedError();
    std::erase_if(manifests,
                  [](const std::string& name) { return !name.starts_with("MANIFEST-"); });
    if (manifests.size() != 1) return status;
    *bytes = manifests.front() + '\n';
    return IOStatus::OK();
  }

  const std::shared_ptr<const CopiedDatabase> database_;
};

class MetadataCopier final : public rocksdb::EventListener {
 public:
  MetadataCopier(std::shared_ptr<rocksdb::FileSystem> files, std::function<bool()> has_space)
      : files_(std::move(files)), has_space_(std::move(has_space)) {}

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& table) override {
    if (!table.status.ok() || !has_space_()) return;
    CopyTableMetadata(*files_, table.file_path, table.table_properties.data_size);
  }
  void OnExternalFileIngested(rocksdb::DB* /*db*/,
                              const rocksdb::ExternalFileIngestionInfo& table) override {
    if (!has_space_()) return;
    CopyTableMetadata(*files_, table.internal_file_path, table.table_properties.data_size);
  }

 private:
  const std::shared_ptr<rocksdb::FileSystem> files_;
  const std::function<bool()> has_space_;
};

}  // namespace

std::shared_ptr<rocksdb::Env> NewMetadataEnv(const rocksdb::Env& base, std::string dir,
                                             std::function<bool()> damaged) {
  auto database = std::make_shared<const CopiedDatabase>(
      CopiedDatabase{base.GetFileSystem(), std::move(dir), std::move(damaged)});
  return rocksdb::NewCompositeEnv(std::make_shared<MetadataFileSystem>(std::move(database)));
}

std::shared_ptr<rocksdb::EventListener> NewMetadataCopier(const rocksdb::Env& base,
                                                          std::function<bool()> has_space) {
  return std::make_shared<MetadataCopier>(base.GetFileSystem(), std::move(has_space));
}

void RemoveOrphanedCopies(const rocksdb::Env& base, const std::string& dir) {
  rocksdb::FileSystem& files = *base.GetFileSystem();
  std::vector<std::string> names;
  if (!files.GetChildren(dir, {}, &names, nullptr).ok()) return;
  std::set<std::string> needed;
  for (const std::string& name : names) needed.insert(MetadataCopyPath(name).value_or(""));
  const std::string prefix = dir + '/';
  for (const std::string& name : names) {
    if (!IsMetadataCopy(name) || needed.contains(name)) continue;
    files.DeleteFile(prefix + name, {}, nullptr).PermitUncheckedError();
  }
}

}  // namespace etalon::store
