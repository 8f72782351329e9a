#include "ctl/files/output_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/check.h"
#include "common/ids.h"
#include "env/posix/errno_status.h"
#include "env/posix/os.h"

namespace etalon::ctl {

Result<std::unique_ptr<OutputFile>> OutputFile::Create(const std::string& path) {
  const bool standard = path == "-";
  struct stat old {};
  const bool exists = !standard && ::stat(path.c_str(), &old) == 0;
  std::string name = standard ? "standard output" : path;
  std::string partial;
  Fd fd;
  if (standard) {
    fd = Fd(::dup(STDOUT_FILENO));
  } else if (exists && !S_ISREG(old.st_mode)) {
    fd = Fd(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  } else {
    // Replace the file that a symbolic link points to, not the link.
    std::error_code error;
    if (const auto real = std::filesystem::canonical(path, error); !error) name = real.string();
    partial = name + ".partial-" + ToHex(OsSeed());
    const mode_t mode = exists ? old.st_mode & 0777 : 0666;
    fd = Fd(::open(partial.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  }
  if (!fd) {
    const int error = errno;
    return ErrnoStatus(error, "cannot write " + name);
  }
  return std::make_unique<OutputFile>(std::move(fd), std::move(name), std::move(partial),
                                      path.ends_with(".gz"));
}

// zlib closes the descriptor that it is given, and Commit needs one afterwards for fsync. Mode T
// writes without compression.
OutputFile::OutputFile(Fd fd, std::string path, std::string partial, bool compress)
    : fd_(std::move(fd)),
      path_(std::move(path)),
      partial_(std::move(partial)),
      stream_(gzdopen(::dup(fd_.get()), compress ? "wb" : "wbT")) {
  ETALON_CHECK(stream_ != nullptr, "zlib cannot be initialized");
}

OutputFile::~OutputFile() {
  if (stream_ != nullptr) {
    (void)Write("INCOMPLETE: the export failed\n");
    gzclose(stream_);
  }
  if (!partial_.empty()) ::unlink(partial_.c_str());
}

Status OutputFile::Write(std::string_view bytes) {
  if (bytes.empty() || gzfwrite(bytes.data(), 1, bytes.size(), stream_) == bytes.size())
    return OkStatus();
  return WriteError(errno);
}

Status OutputFile::Commit() {
  if (gzclose(std::exchange(stream_, nullptr)) != Z_OK) return WriteError(errno);
  if (partial_.empty()) return OkStatus();
  if (::fsync(fd_.get()) != 0 || std::rename(partial_.c_str(), path_.c_str()) != 0)
    return WriteError(errno);
  partial_.clear();
  // A directory may be writable but not readable, and some file systems cannot sync one.
  const auto parent = std::filesystem::path(path_).parent_path() / ".";
  const Fd directory(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory && ::fsync(directory.get()) != 0 && errno != EINVAL) return WriteError(errno);
  return OkStatus();
}

Status OutputFile::WriteError(int error) const {
  return ErrnoStatus(error, "cannot write " + path_);
}

}  // namespace etalon::ctl
