#include "backup/stores/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "env/posix/errno_status.h"

namespace etalon::backup {
namespace {

Result<Fd> CreateFileBelow(const std::string& root, const std::string& path) {
  // A concurrent deletion may remove a new directory while it is still empty.
  constexpr int kAttempts = 20;
  const std::string whole = root + "/" + path;
  for (int attempt = 1;; ++attempt) {
    Fd fd(::open(whole.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    if (fd) return fd;
    if (errno != ENOENT || attempt == kAttempts) return FileFailure(errno, "create", whole);
    for (std::size_t end = whole.find('/', root.size() + 1); end != std::string::npos;
         end = whole.find('/', end + 1)) {
      const std::string directory = whole.substr(0, end);
      if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST && errno != ENOENT)
        return FileFailure(errno, "create", directory);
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
    if (count < 0) return FileFailure(errno, "read", path);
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
