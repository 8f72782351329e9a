#include "backup/stores/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "env/posix/errno_status.h"

namespace etalon::backup {
namespace {

// While it exists, a thread of root creates files as the owner of a directory. Otherwise
// `sudo etalonctl backup verify` would leave tags that the owner's retention cannot read. Unlike
// chown, this cannot be misled by a symbolic link.
class AsOwnerOf {
 public:
  explicit AsOwnerOf(const std::string& directory) {
    struct stat info {};
    if (::geteuid() != 0 || ::stat(directory.c_str(), &info) != 0 || info.st_uid == 0) return;
    switched_ = true;
    ::setfsgid(info.st_gid);
    ::setfsuid(info.st_uid);
  }
  AsOwnerOf(const AsOwnerOf&) = delete;
  AsOwnerOf& operator=(const AsOwnerOf&) = delete;
  ~AsOwnerOf() {
    if (!switched_) return;
    ::setfsuid(0);
    ::setfsgid(::getegid());
  }

 private:
  bool switched_ = false;
};

Result<Fd> CreateFileBelow(const std::string& root, const std::string& path) {
  // A concurrent deletion may remove a new directory while it is still empty.
  constexpr int kAttempts = 20;
  const std::string whole = root + "/" + path;
  // The owner may have no access to the directories above the root.
  const Fd base(::open(root.c_str(), O_PATH | O_CLOEXEC));
  if (!base) return FileFailure(errno, "create", whole);
  const AsOwnerOf owner(root + "/" + path.substr(0, path.find('/')));
  for (int attempt = 1;; ++attempt) {
    Fd fd(::openat(base.get(), path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    if (fd) return fd;
    if (errno != ENOENT || attempt == kAttempts) return FileFailure(errno, "create", whole);
    for (std::size_t end = path.find('/'); end != std::string::npos;
         end = path.find('/', end + 1)) {
      if (::mkdirat(base.get(), path.substr(0, end).c_str(), 0700) != 0 && errno != EEXIST &&
          errno != ENOENT)
        return FileFailure(errno, "create", whole.substr(0, root.size() + 1 + end));
    }
  }
}

}  // namespace

Status FileFailure(int error, std::string_view action, const std::string& path) {
  Status status = ErrnoStatus(error, fmt::format("cannot {} {}", action, path));
  if (error != EACCES && error != EPERM && error != EROFS) return status;
  return {Code::kPermissionDenied, Reason::kNone,
          fmt::format("{} (as user {})", status.message(), ::geteuid())};
}

Result<Fd> WriteFileBelow(const std::string& root, const std::string& path,
                          const ByteSource& content) {
  const std::string whole = root + "/" + path;
  ETALON_ASSIGN_OR_RETURN(Fd fd, CreateFileBelow(root, path));
  Status status = content([&](std::string_view piece) {
    while (!piece.empty()) {
      const ssize_t written = ::write(fd.get(), piece.data(), piece.size());
      if (written < 0 && errno != EINTR) return FileFailure(errno, "write", whole);
      if (written > 0) piece.remove_prefix(static_cast<std::size_t>(written));
    }
    return OkStatus();
  });
  if (status.ok()) return fd;
  ::unlink(whole.c_str());
  return status;
}

Status ReadFailure(int error, const std::string& path) {
  Status status = FileFailure(error, "read", path);
  if (error != EIO && error != EBADMSG && error != EUCLEAN) return status;
  return DataLoss(status.message());
}

Status ReadFileInPieces(const std::string& path, std::uint64_t max_bytes, const ByteSink& sink) {
  constexpr std::uint64_t kPieceBytes = 1u << 20;
  // Without O_NONBLOCK, a named pipe would block forever.
  const Fd fd(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat info {};
  if (!fd || ::fstat(fd.get(), &info) != 0) return FileFailure(errno, "read", path);
  if (S_ISDIR(info.st_mode)) return FileFailure(ENOENT, "read", path);
  if (!S_ISREG(info.st_mode)) return DataLoss(path + " is not a regular file");
  const auto size = static_cast<std::uint64_t>(info.st_size);
  if (size > max_bytes) return ObjectTooLarge(path, size, max_bytes);
  std::string buffer(std::min(size, kPieceBytes), '\0');
  for (std::uint64_t left = size; left > 0;) {
    const ssize_t count = ::read(fd.get(), buffer.data(), std::min(left, kPieceBytes));
    if (count == 0) break;
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return ReadFailure(errno, path);
    left -= static_cast<std::uint64_t>(count);
    ETALON_RETURN_IF_ERROR(sink({buffer.data(), static_cast<std::size_t>(count)}));
  }
  return OkStatus();
}

Status ObjectTooLarge(const std::string& name, std::uint64_t size, std::uint64_t max_bytes) {
  return DataLoss(
      fmt::format("{} has {} bytes, but at most {} are expected", name, size, max_bytes));
}

}  // namespace etalon::backup
