#include "backup/stores/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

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
                          std::string_view bytes) {
  const std::string whole = root + "/" + path;
  ETALON_ASSIGN_OR_RETURN(Fd fd, CreateFileBelow(root, path));
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd.get(), bytes.data(), bytes.size());
    if (written >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(written));
    } else if (errno != EINTR) {
      Status failure = FileFailure(errno, "write", whole);
      ::unlink(whole.c_str());
      return failure;
    }
  }
  return fd;
}

Result<std::string> ReadWholeFile(const std::string& path, std::uint64_t max_bytes) {
  // Without O_NONBLOCK, a named pipe would block forever.
  const Fd fd(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat info {};
  if (!fd || ::fstat(fd.get(), &info) != 0) return FileFailure(errno, "read", path);
  if (S_ISDIR(info.st_mode)) return FileFailure(ENOENT, "read", path);
  if (!S_ISREG(info.st_mode)) return DataLoss(path + " is not a regular file");
  const auto size = static_cast<std::uint64_t>(info.st_size);
  if (size > max_bytes) return ObjectTooLarge(path, size, max_bytes);
  std::string bytes(size, '\0');
  std::size_t filled = 0;
  while (filled < bytes.size()) {
    const ssize_t count = ::read(fd.get(), bytes.data() + filled, bytes.size() - filled);
    if (count > 0) filled += static_cast<std::size_t>(count);
    if (count == 0) bytes.resize(filled);
    if (count < 0 && errno != EINTR) return FileFailure(errno, "read", path);
  }
  return bytes;
}

Status ObjectTooLarge(const std::string& name, std::uint64_t size, std::uint64_t max_bytes) {
  return DataLoss(
      fmt::format("{} has {} bytes, but at most {} are expected", name, size, max_bytes));
}

}  // namespace etalon::backup
