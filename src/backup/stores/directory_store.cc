#include "backup/stores/directory_store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <mutex>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include "backup/stores/files.h"
#include "backup/stores/paths.h"
#include "common/check.h"
#include "common/ids.h"
#include "env/posix/os.h"

namespace etalon::backup {
namespace {

namespace fs = std::filesystem;

constexpr char kPartialPrefix[] = ".etalon-partial-";

// Relative directories. Children come before their parents.
using Directories = std::set<std::string, std::greater<>>;

void AddParents(std::string path, Directories* directories) {
  while (!path.empty()) {
    path = ParentOfObject(path);
    directories->insert(path);
  }
}

Status SyncDirectory(const std::string& path) {
  const Fd fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // Some network file systems cannot sync a directory, and need not.
  if (!fd || (::fsync(fd.get()) != 0 && errno != EINVAL)) return FileFailure(errno, "sync", path);
  return OkStatus();
}

Status SyncDirectories(const std::string& root, const Directories& directories) {
  for (const std::string& directory : directories)
    ETALON_RETURN_IF_ERROR(SyncDirectory(fs::path(root) / directory));
  return OkStatus();
}

Status CreateRoot(const fs::path& root) {
  std::error_code error;
  if (fs::exists(root, error)) return OkStatus();
  const fs::path parent = root.has_parent_path() ? root.parent_path() : ".";
  if (parent != root) ETALON_RETURN_IF_ERROR(CreateRoot(parent));
  if (::mkdir(root.c_str(), 0700) != 0 && errno != EEXIST)
    return FileFailure(errno, "create", root);
  return SyncDirectory(parent);
}

Status CheckRoot(const std::string& root) {
  struct stat info {};
  if (::stat(root.c_str(), &info) != 0) return FileFailure(errno, "open the directory", root);
  return S_ISDIR(info.st_mode) ? OkStatus() : InvalidArgument(root + " is not a directory");
}

// A crash during Put leaves a file that no listing shows, so no caller would delete it.
void RemoveStalePartials(const std::string& directory) {
  const auto limit = fs::file_time_type::clock::now() - std::chrono::hours(1);
  std::error_code error;
  for (fs::directory_iterator it(directory, error), end; !error && it != end; it.increment(error)) {
    if (!it->path().filename().string().starts_with(kPartialPrefix)) continue;
    std::error_code gone;
    if (it->last_write_time(gone) < limit && !gone) ::unlink(it->path().c_str());
  }
}

// Starts the write-back of each file at once and syncs files in groups, so that they share commits
// of the file system's journal.
class DirectoryUploads final : public Uploads {
 public:
  explicit DirectoryUploads(std::string root) : root_(std::move(root)) {}

  Status Add(const std::string& path, std::string_view bytes) override {
    ETALON_RETURN_IF_ERROR(Remember(CheckObjectPath(path)));
    Result<Fd> fd = WriteFileBelow(root_, path, SourceOf(bytes));
    if (!fd.ok()) return Remember(fd.status());
    // This is only a hint; fsync reports the errors.
    ::sync_file_range(fd->get(), 0, 0, SYNC_FILE_RANGE_WRITE);
    return AddToGroup(path, *std::move(fd), bytes.size());
  }

  Status Adopt(const std::string& path) override {
    ETALON_RETURN_IF_ERROR(Remember(CheckObjectPath(path)));
    const std::string whole = root_ + "/" + path;
    Fd fd(::open(whole.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd) return Remember(FileFailure(errno, "open", whole));
    return AddToGroup(path, std::move(fd), 0);
  }

  Status Finish() override {
    ETALON_RETURN_IF_ERROR(SyncGroup(std::unique_lock(mutex_)));
    return Remember(SyncDirectories(root_, directories_));
  }

 private:
  static constexpr std::size_t kGroupFiles = 64;
  static constexpr std::uint64_t kGroupBytes = 128u << 20;

  Status AddToGroup(const std::string& path, Fd fd, std::uint64_t bytes) {
    std::unique_lock lock(mutex_);
    AddParents(path, &directories_);
    unsynced_.emplace_back(root_ + "/" + path, std::move(fd));
    unsynced_bytes_ += bytes;
    if (unsynced_.size() < kGroupFiles && unsynced_bytes_ < kGroupBytes) return OkStatus();
    return SyncGroup(std::move(lock));
  }

  Status SyncGroup(std::unique_lock<std::mutex> lock) {
    const auto group = std::exchange(unsynced_, {});
    unsynced_bytes_ = 0;
    lock.unlock();
    for (const auto& [path, fd] : group) {
      if (::fsync(fd.get()) != 0) return Remember(FileFailure(errno, "write", path));
    }
    return Remember(OkStatus());
  }

  // Returns the first failure so far.
  Status Remember(const Status& status) {
    const std::lock_guard lock(mutex_);
    if (failure_.ok()) failure_ = status;
    return failure_;
  }

  const std::string root_;
  std::mutex mutex_;
  std::vector<std::pair<std::string, Fd>> unsynced_;
  std::uint64_t unsynced_bytes_ = 0;
  Directories directories_;
  Status failure_;
};

class DirectoryDownloads final : public Downloads {
 public:
  DirectoryDownloads(ObjectStore& store, std::vector<ObjectInfo> objects)
      : store_(store), objects_(std::move(objects)) {}

  Result<std::string> Next() override {
    ETALON_CHECK(next_ < objects_.size(), "all objects have been read");
    const ObjectInfo& object = objects_[next_++];
    return ReadAll(
        [&](const ByteSink& sink) { return store_.Read(object.name, object.size, sink); },
        object.size);
  }

 private:
  ObjectStore& store_;
  const std::vector<ObjectInfo> objects_;
  std::size_t next_ = 0;
};

class DirectoryStore final : public ObjectStore {
 public:
  explicit DirectoryStore(std::string root) : root_(std::move(root)) {}

  std::string Describe() const override { return root_; }

  Result<std::vector<ObjectInfo>> List(const std::string& directory) override {
    std::vector<ObjectInfo> children;
    ETALON_RETURN_IF_ERROR(ForEachChild(directory, [&children](const ObjectInfo& child) {
      children.push_back(child);
      return OkStatus();
    }));
    std::ranges::sort(children, {}, &ObjectInfo::name);
    return children;
  }

  Status ForEachObject(const std::string& directory, const ObjectVisitor& visit) override {
    return ForEachChild(directory, [&visit](const ObjectInfo& child) {
      return child.is_directory ? OkStatus() : visit(child);
    });
  }

  Status Read(const std::string& path, std::uint64_t max_bytes, const ByteSink& sink) override {
    ETALON_RETURN_IF_ERROR(CheckObjectPath(path));
    return ReadFileInPieces(root_ + "/" + path, max_bytes, sink);
  }

  Status Write(const std::string& path, const ByteSource& content) override {
    ETALON_RETURN_IF_ERROR(CheckObjectPath(path));
    const std::string partial =
        fs::path(path).replace_filename(kPartialPrefix + ToHex(OsSeed())).string();
    ETALON_ASSIGN_OR_RETURN(const Fd fd, WriteFileBelow(root_, partial, content));
    const std::string from = root_ + "/" + partial;
    const std::string to = root_ + "/" + path;
    if (::fsync(fd.get()) != 0 || std::rename(from.c_str(), to.c_str()) != 0) {
      Status failure = FileFailure(errno, "write", to);
      ::unlink(from.c_str());
      return failure;
    }
    Directories parents;
    AddParents(path, &parents);
    return SyncDirectories(root_, parents);
  }

  Status Delete(const std::vector<std::string>& paths) override {
    for (const std::string& path : paths) ETALON_RETURN_IF_ERROR(CheckObjectPath(path));
    Directories parents;
    for (const std::string& path : paths) {
      const std::string whole = root_ + "/" + path;
      if (::unlink(whole.c_str()) != 0 && errno != ENOENT && errno != ENOTDIR)
        return FileFailure(errno, "delete", whole);
      AddParents(path, &parents);
    }
    for (const std::string& directory : parents) {
      const std::string whole = root_ + "/" + directory;
      if (NeedsSweep(directory)) RemoveStalePartials(whole);
      if (!directory.empty() && ::rmdir(whole.c_str()) == 0) continue;
      // If the directory is gone, the sync of its parent makes that durable.
      Status synced = SyncDirectory(whole);
      if (!synced.ok() && (synced.code() != Code::kNotFound || directory.empty())) return synced;
    }
    return OkStatus();
  }

  std::unique_ptr<Uploads> StartUploads() override {
    return std::make_unique<DirectoryUploads>(root_);
  }

  std::unique_ptr<Downloads> StartDownloads(std::vector<ObjectInfo> objects) override {
    return std::make_unique<DirectoryDownloads>(*this, std::move(objects));
  }

 private:
  // A large directory is deleted in many batches, and must not be scanned for each of them.
  bool NeedsSweep(const std::string& directory) {
    const std::lock_guard lock(mutex_);
    return swept_.insert(directory).second;
  }

  Status ForEachChild(const std::string& directory, const ObjectVisitor& visit) const {
    if (!directory.empty()) ETALON_RETURN_IF_ERROR(CheckObjectPath(directory));
    const std::string whole = root_ + "/" + directory;
    std::error_code error;
    for (fs::directory_iterator it(whole, error), end; !error && it != end; it.increment(error)) {
      std::string name = it->path().filename();
      if (name.starts_with(kPartialPrefix)) continue;
      struct stat info {};
      if (::stat(it->path().c_str(), &info) != 0) {
        if (errno == ENOENT) continue;
        return FileFailure(errno, "list", it->path());
      }
      const bool is_directory = S_ISDIR(info.st_mode);
      const std::uint64_t size = is_directory ? 0 : static_cast<std::uint64_t>(info.st_size);
      ETALON_RETURN_IF_ERROR(visit({std::move(name), size, is_directory}));
    }
    if (error.value() == ENOENT || error.value() == ENOTDIR) return CheckRoot(root_);
    return error ? FileFailure(error.value(), "list", whole) : OkStatus();
  }

  const std::string root_;
  std::mutex mutex_;
  std::set<std::string> swept_;
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> OpenDirectoryStore(const std::string& root, bool create) {
  const std::string trimmed =
      root.substr(0, std::max<std::size_t>(root.find_last_not_of('/') + 1, 1));
  if (create) ETALON_RETURN_IF_ERROR(CreateRoot(trimmed));
  ETALON_RETURN_IF_ERROR(CheckRoot(trimmed));
  return std::unique_ptr<ObjectStore>(std::make_unique<DirectoryStore>(trimmed));
}

}  // namespace etalon::backup
