#include "env/posix/disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "env/posix/errno_status.h"

namespace etalon {

namespace {

constexpr std::size_t kOpenFiles = 32;
constexpr std::uint64_t kZeroChunk = 1u << 20;
// What is reserved gets zeros that far ahead of the data. The first write to a reserved block
// changes the file system's own records, which the next sync has to make durable as well: on ext4
// with a journal a sync took three times as long.
constexpr std::uint64_t kZerosAhead = 256u << 10;
// Writes of this size would use the zeros up at once: the disk would write everything twice.
constexpr std::uint64_t kLargeWrite = kZerosAhead / 4;
constexpr std::uint64_t kEarlyWriteBack = 256u << 10;
// A reserved file leaves the page cache in steps of this size.
constexpr std::uint64_t kEvictionStep = 1u << 20;

// The root itself is ".", for the *at family.
std::string AtPath(std::string_view path) { return path.empty() ? "." : std::string(path); }

bool IsBelow(std::string_view path, std::string_view dir) {
  return path.size() > dir.size() && path.substr(0, dir.size()) == dir && path[dir.size()] == '/';
}

template <typename Call>
auto Retry(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

Status WriteAll(int fd, std::string_view bytes, std::uint64_t offset, const std::string& path) {
  while (!bytes.empty()) {
    const ssize_t n =
        Retry([&] { return ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset)); });
    if (n < 0) return ErrnoStatus(errno, "writing " + path);
    bytes.remove_prefix(static_cast<std::size_t>(n));
    offset += static_cast<std::uint64_t>(n);
  }
  return OkStatus();
}

Status WriteZeros(int fd, std::uint64_t from, std::uint64_t to, const std::string& path) {
  for (std::uint64_t at = from; at < to; at += kZeroChunk) {
    const std::string zeros(std::min(kZeroChunk, to - at), '\0');
    ETALON_RETURN_IF_ERROR(WriteAll(fd, zeros, at, path));
  }
  return OkStatus();
}

using Dir = std::unique_ptr<DIR, int (*)(DIR*)>;

struct DirEntry {
  std::string name;
  bool is_dir;
};

// Names in an open directory, sorted.
Result<std::vector<DirEntry>> ReadDir(Fd fd, const std::string& path) {
  const Dir dir(::fdopendir(fd.get()), &::closedir);
  if (!dir) return ErrnoStatus(errno, "listing " + path);
  fd.Release();
  std::vector<DirEntry> out;
  errno = 0;
  while (const dirent* entry =
             ::readdir(dir.get())) {  // NOLINT(concurrency-mt-unsafe): a stream of our own
    const std::string name = entry->d_name;
    if (name != "." && name != "..") {
      struct stat st {};
      if (::fstatat(::dirfd(dir.get()), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        out.push_back({name, S_ISDIR(st.st_mode)});
      }
    }
    errno = 0;
  }
  if (errno != 0) return ErrnoStatus(errno, "listing " + path);
  std::sort(out.begin(), out.end(),
            [](const DirEntry& a, const DirEntry& b) { return a.name < b.name; });
  return out;
}

Status RemoveTreeAt(int parent, const std::string& path) {
  if (::unlinkat(parent, path.c_str(), 0) == 0 || errno == ENOENT) return OkStatus();
  if (errno != EISDIR && errno != EPERM) return ErrnoStatus(errno, "removing " + path);
  Fd fd(::openat(parent, path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!fd) return ErrnoStatus(errno, "removing " + path);
  const int self = fd.get();
  Fd for_listing(::fcntl(self, F_DUPFD_CLOEXEC, 0));
  ETALON_ASSIGN_OR_RETURN(const std::vector<DirEntry> entries,
                          ReadDir(std::move(for_listing), path));
  for (const DirEntry& entry : entries) ETALON_RETURN_IF_ERROR(RemoveTreeAt(self, entry.name));
  if (::unlinkat(parent, path.c_str(), AT_REMOVEDIR) != 0)
    return ErrnoStatus(errno, "removing " + path);
  return OkStatus();
}

// Makes the names of a directory and of all above it durable, up to the root of its file system:
// what is in it would be lost with any of them. One that may not be read was there before us.
Status SyncAbove(const Fd& directory, const std::string& path) {
  struct stat below {};
  if (::fstat(directory.get(), &below) != 0) return ErrnoStatus(errno, path);
  Fd above(::openat(directory.get(), "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  while (above) {
    struct stat st {};
    if (::fstat(above.get(), &st) != 0) return ErrnoStatus(errno, "above " + path);
    if (st.st_dev != below.st_dev || st.st_ino == below.st_ino) break;
    if (::fsync(above.get()) != 0)
      return ErrnoStatus(errno, "syncing the parent directory of " + path);
    below = st;
    above = Fd(::openat(above.get(), "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  }
  return OkStatus();
}

}  // namespace

Result<std::unique_ptr<PosixDisk>> PosixDisk::Open(const std::string& root, Executor& core) {
  if (::mkdir(root.c_str(), S_IRWXU) != 0 && errno != EEXIST)
    return ErrnoStatus(errno, "creating " + root);
  Fd fd(::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd) return ErrnoStatus(errno, "opening the data directory " + root);
  ETALON_RETURN_IF_ERROR(SyncAbove(fd, root));
  std::unique_ptr<PosixDisk> disk(new PosixDisk(std::move(fd), core));
  ETALON_ASSIGN_OR_RETURN(disk->bulk_root_, disk->OpenAt("", O_RDONLY | O_DIRECTORY));
  return disk;
}

Disk& PosixDisk::bulk() {
  if (bulk_root_) bulk_.reset(new PosixDisk(std::move(bulk_root_), core_));
  return bulk_ ? *bulk_ : *this;
}

PosixDisk::PosixDisk(Fd root, Executor& core)
    : root_(std::move(root)), core_(core), committer_([this] { Commit(); }) {}

PosixDisk::~PosixDisk() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  committer_.join();
}

void PosixDisk::Submit(DiskJob job, Done done) {
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back({std::move(job), std::move(done)});
  }
  wake_.notify_one();
}

void PosixDisk::Commit() {
  while (true) {
    Job job;
    {
      std::unique_lock lock(mutex_);
      wake_.wait(lock, [this] { return stop_ || !jobs_.empty(); });
      if (stop_) return;
      job = std::move(jobs_.front());
      jobs_.pop_front();
    }
    Status status = RunJob(job.ops);
    if (!job.done) continue;
    core_.Post([done = std::move(job.done), status = std::move(status)]() mutable {
      done(std::move(status));
    });
  }
}

Status PosixDisk::RunJob(const DiskJob& ops) {
  for (const DiskOp& op : ops) {
    if (poisoned_) break;
    ETALON_RETURN_IF_ERROR(RunOp(op));
  }
  if (poisoned_)
    return DataLoss("an earlier sync failed, so the state of the disk is unknown", Reason::kNone);
  return OkStatus();
}

Status PosixDisk::RunOp(const DiskOp& op) {
  ETALON_RETURN_IF_ERROR(CheckDiskPath(op.path));
  ETALON_RETURN_IF_ERROR(CheckDiskPath(op.path2));
  switch (op.kind) {
    case DiskOp::Kind::kWrite:
      return Write(op);
    case DiskOp::Kind::kSync:
      return Sync(op);
    case DiskOp::Kind::kAllocate:
      return Allocate(op);
    case DiskOp::Kind::kTruncate: {
      ETALON_ASSIGN_OR_RETURN(OpenFile * file, OpenForWrite(op.path, false));
      file->reserved_end = 0;
      if (Retry([&] { return ::ftruncate(file->fd.get(), static_cast<off_t>(op.size)); }) != 0) {
        return ErrnoStatus(errno, "truncating " + op.path);
      }
      return OkStatus();
    }
    case DiskOp::Kind::kRename:
      return Rename(op);
    case DiskOp::Kind::kRemove:
      Forget(op.path);
      if (::unlinkat(root_.get(), op.path.c_str(), 0) != 0 && errno != ENOENT) {
        return ErrnoStatus(errno, "removing " + op.path);
      }
      return OkStatus();
    case DiskOp::Kind::kMakeDir:
      return MakeDir(op.path);
    case DiskOp::Kind::kRemoveTree:
      if (op.path.empty()) return InvalidArgument("the root directory cannot be removed");
      Forget(op.path);
      return RemoveTreeAt(root_.get(), op.path);
    case DiskOp::Kind::kSyncDir:
      return SyncDir(op.path);
  }
  return Internal("an unknown disk operation");
}

Status PosixDisk::Write(const DiskOp& op) {
  ETALON_ASSIGN_OR_RETURN(OpenFile * file, OpenForWrite(op.path, true));
  const int fd = file->fd.get();
  ETALON_RETURN_IF_ERROR(WriteAll(fd, op.bytes, op.offset, op.path));
  // Starting the write-back now overlaps it with the next writes and shortens the sync. It neither
  // waits for the disk nor consumes an error that the sync must report.
  if (op.bytes.size() >= kEarlyWriteBack) {
    (void)::sync_file_range(fd, static_cast<off_t>(op.offset), static_cast<off_t>(op.bytes.size()),
                            SYNC_FILE_RANGE_WRITE);
  }
  const std::uint64_t end = op.offset + op.bytes.size();
  if (end <= file->written_end) return OkStatus();
  const std::uint64_t ahead = op.bytes.size() < kLargeWrite ? kZerosAhead : 0;
  file->written_end = std::max(end, std::min(end + ahead, file->reserved_end));
  // They only save time: the data is written.
  (void)WriteZeros(fd, end, file->written_end, op.path);
  return OkStatus();
}

Status PosixDisk::Allocate(const DiskOp& op) {
  ETALON_ASSIGN_OR_RETURN(OpenFile * file, OpenForWrite(op.path, true));
  const int fd = file->fd.get();
  struct stat st {};
  if (::fstat(fd, &st) != 0) return ErrnoStatus(errno, "reserving space for " + op.path);
  const auto size = static_cast<std::uint64_t>(st.st_size);
  if (op.size == 0) return OkStatus();
  if (Retry([&] { return ::fallocate(fd, 0, 0, static_cast<off_t>(op.size)); }) == 0) {
    file->written_end = size;
    file->reserved_end = op.size;
    return OkStatus();
  }
  if (errno != EOPNOTSUPP) return ErrnoStatus(errno, "reserving space for " + op.path);
  // A file system that cannot reserve: writing zeros takes the space.
  return WriteZeros(fd, size, op.size, op.path);
}

Status PosixDisk::Rename(const DiskOp& op) {
  Forget(op.path2);
  if (::renameat(root_.get(), op.path.c_str(), root_.get(), op.path2.c_str()) != 0)
    return ErrnoStatus(errno, "renaming " + op.path + " to " + op.path2);
  open_.remove_if([&](const OpenFile& file) { return IsBelow(file.path, op.path); });
  for (OpenFile& file : open_) {
    if (file.path == op.path) file.path = op.path2;
  }
  return OkStatus();
}

Status PosixDisk::Sync(const DiskOp& op) {
  // Any descriptor will do: it is the file's pages that are written, and a write-back error that
  // nobody has seen yet is reported to a descriptor opened after it, too.
  ETALON_ASSIGN_OR_RETURN(OpenFile * file, OpenForWrite(op.path, false));
  if (::fdatasync(file->fd.get()) == 0) {
    EvictSynced(file);
    return OkStatus();
  }
  poisoned_ =
      true;  // the kernel may have dropped the pages: trying again would succeed and prove nothing
  return DataLoss(ErrnoStatus(errno, "syncing " + op.path).message(), Reason::kNone);
}

// Reserved files are the segments of a log, which are kept long and rarely read. Without this they
// would fill the page cache and displace the store's tables.
void PosixDisk::EvictSynced(OpenFile* file) {
  const std::uint64_t data_end = file->written_end - std::min(file->written_end, kZerosAhead);
  const std::uint64_t end = data_end / kEvictionStep * kEvictionStep;
  if (file->reserved_end == 0 || end <= file->evicted_end) return;
  (void)::posix_fadvise(file->fd.get(), static_cast<off_t>(file->evicted_end),
                        static_cast<off_t>(end - file->evicted_end), POSIX_FADV_DONTNEED);
  file->evicted_end = end;
}

Status PosixDisk::MakeDir(const std::string& path) {
  if (path.empty()) return OkStatus();
  ETALON_RETURN_IF_ERROR(MakeDir(std::string(ParentOf(path))));
  if (::mkdirat(root_.get(), path.c_str(), S_IRWXU) == 0) return OkStatus();
  const int error = errno;
  struct stat st {};
  if (error == EEXIST && ::fstatat(root_.get(), path.c_str(), &st, 0) == 0 && S_ISDIR(st.st_mode))
    return OkStatus();
  return ErrnoStatus(error, "creating the directory " + path);
}

Status PosixDisk::SyncDir(const std::string& path) {
  ETALON_ASSIGN_OR_RETURN(const Fd fd, OpenAt(path, O_RDONLY | O_DIRECTORY));
  if (::fsync(fd.get()) == 0) return OkStatus();
  poisoned_ = true;
  return DataLoss(ErrnoStatus(errno, "syncing the directory " + path).message(), Reason::kNone);
}

Result<PosixDisk::OpenFile*> PosixDisk::OpenForWrite(const std::string& path, bool make) {
  const auto it =
      std::find_if(open_.begin(), open_.end(), [&](const auto& open) { return open.path == path; });
  if (it != open_.end()) {
    open_.splice(open_.begin(), open_, it);
    return &open_.front();
  }
  ETALON_ASSIGN_OR_RETURN(Fd fd, OpenAt(path, O_RDWR | (make ? O_CREAT : 0)));
  if (open_.size() == kOpenFiles) open_.pop_back();
  open_.push_front({path, std::move(fd)});
  return &open_.front();
}

void PosixDisk::Forget(std::string_view path) {
  open_.remove_if([&](const auto& open) { return open.path == path || IsBelow(open.path, path); });
}

Result<Fd> PosixDisk::OpenAt(std::string_view path, int flags) const {
  const std::string name = AtPath(path);
  Fd fd(Retry(
      [&] { return ::openat(root_.get(), name.c_str(), flags | O_CLOEXEC | O_NOCTTY, 0666); }));
  if (!fd) return ErrnoStatus(errno, "opening " + name);
  return fd;
}

Result<std::vector<std::string>> PosixDisk::List(std::string_view dir) {
  ETALON_RETURN_IF_ERROR(CheckDiskPath(dir));
  ETALON_ASSIGN_OR_RETURN(Fd fd, OpenAt(dir, O_RDONLY | O_DIRECTORY));
  ETALON_ASSIGN_OR_RETURN(const std::vector<DirEntry> entries, ReadDir(std::move(fd), AtPath(dir)));
  std::vector<std::string> out;
  out.reserve(entries.size());
  for (const DirEntry& entry : entries) out.push_back(entry.name + (entry.is_dir ? "/" : ""));
  std::sort(out.begin(), out.end());  // with their '/'
  return out;
}

Result<std::string> PosixDisk::Read(std::string_view path, std::uint64_t offset,
                                    std::uint64_t size) {
  ETALON_RETURN_IF_ERROR(CheckDiskPath(path));
  ETALON_ASSIGN_OR_RETURN(const std::uint64_t file_size, Size(path));
  std::string out;
  if (offset >= file_size) return out;
  ETALON_ASSIGN_OR_RETURN(const Fd fd, OpenAt(path, O_RDONLY));
  out.resize(std::min(size, file_size - offset));
  std::size_t done = 0;
  while (done < out.size()) {
    const ssize_t n = Retry([&] {
      return ::pread(fd.get(), out.data() + done, out.size() - done,
                     static_cast<off_t>(offset + done));
    });
    if (n < 0) {
      const int error = errno;
      const Status status = ErrnoStatus(error, "reading " + std::string(path));
      // File systems report a bad checksum or damaged metadata with the last two.
      const bool device = error == EIO || error == EBADMSG || error == EUCLEAN;
      return device ? Unreadable(status.message()) : status;
    }
    if (n == 0) break;
    done += static_cast<std::size_t>(n);
  }
  out.resize(done);
  return out;
}

void PosixDisk::DropCache(std::string_view path, std::uint64_t offset, std::uint64_t size) {
  if (!CheckDiskPath(path).ok()) return;
  const Result<Fd> fd = OpenAt(path, O_RDONLY);
  if (!fd.ok()) return;
  // The kernel keeps a page that the range covers only in part.
  const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::uint64_t begin = offset / page * page;
  const std::uint64_t end = (offset + size + page - 1) / page * page;
  (void)::posix_fadvise(fd->get(), static_cast<off_t>(begin), static_cast<off_t>(end - begin),
                        POSIX_FADV_DONTNEED);
}

Result<std::uint64_t> PosixDisk::Size(std::string_view path) {
  ETALON_RETURN_IF_ERROR(CheckDiskPath(path));
  const std::string name = AtPath(path);
  struct stat st {};
  if (::fstatat(root_.get(), name.c_str(), &st, 0) != 0) return ErrnoStatus(errno, name);
  if (S_ISDIR(st.st_mode)) return InvalidArgument(name + " is a directory");
  return static_cast<std::uint64_t>(st.st_size);
}

Result<std::uint64_t> PosixDisk::FreeBytes() {
  struct statvfs st {};
  if (::fstatvfs(root_.get(), &st) != 0) return ErrnoStatus(errno, "querying free space");
  return static_cast<std::uint64_t>(st.f_bavail) * st.f_frsize;
}

// The blocks that only root may use count as neither used nor free.
std::uint64_t PosixDisk::CapacityBytes() {
  struct statvfs st {};
  if (::fstatvfs(root_.get(), &st) != 0) return 0;
  return static_cast<std::uint64_t>(st.f_blocks - st.f_bfree + st.f_bavail) * st.f_frsize;
}

}  // namespace etalon
