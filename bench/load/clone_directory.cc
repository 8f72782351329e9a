#include "bench/load/clone_directory.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <vector>

#include "env/posix/errno_status.h"

namespace etalon::bench {
namespace {

namespace fs = std::filesystem;

Status ReadAndSync(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return ErrnoStatus(errno, "cannot open " + path);
  std::vector<char> buffer(1 << 16);
  ssize_t bytes = 1;
  while (bytes > 0) bytes = ::read(fd, buffer.data(), buffer.size());
  const int error = bytes < 0 || ::fsync(fd) != 0 ? errno : 0;
  ::close(fd);
  return error == 0 ? OkStatus() : ErrnoStatus(error, "cannot read and sync " + path);
}

Status CloneFile(const fs::path& from, const fs::path& to) {
  std::error_code error;
  const bool linked = from.extension() == ".sst" && ::link(from.c_str(), to.c_str()) == 0;
  if (!linked) fs::copy_file(from, to, error);
  return error ? ErrnoStatus(error.value(), "cannot copy " + from.string()) : ReadAndSync(to);
}

}  // namespace

Status CloneDirectory(const std::string& from, const std::string& to) {
  std::error_code error;
  fs::create_directory(to, from, error);
  fs::directory_iterator entry;
  if (!error) entry = fs::directory_iterator(from, error);
  while (!error && entry != fs::directory_iterator()) {
    const fs::path target = to / entry->path().filename();
    const fs::file_status type = entry->symlink_status(error);
    if (fs::is_symlink(type)) {
      fs::copy_symlink(entry->path(), target, error);
    } else if (fs::is_directory(type)) {
      ETALON_RETURN_IF_ERROR(CloneDirectory(entry->path(), target));
    } else if (fs::is_regular_file(type)) {
      ETALON_RETURN_IF_ERROR(CloneFile(entry->path(), target));
    }
    if (!error) entry.increment(error);
  }
  return error ? ErrnoStatus(error.value(), "cannot copy " + from + " to " + to) : OkStatus();
}

}  // namespace etalon::bench
