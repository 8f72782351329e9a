#include "ctl/files/input_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "common/text/text_reader.h"
#include "env/posix/errno_status.h"

namespace etalon::ctl {

Result<std::unique_ptr<InputFile>> InputFile::Open(const std::string& path) {
  const bool standard = path == "-";
  Fd fd(standard ? ::dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd) {
    const Status cause = ErrnoStatus(errno, "the file cannot be read");
    return text::FileError(path, 1, NotFound(cause.message()));
  }
  return std::make_unique<InputFile>(std::move(fd), standard ? "<stdin>" : path);
}

InputFile::InputFile(Fd fd, std::string name) : fd_(std::move(fd)), name_(std::move(name)) {
  struct stat info {};
  if (::fstat(fd_.get(), &info) == 0 && S_ISREG(info.st_mode)) size_ = info.st_size;
}

Status InputFile::Read(std::string* out) {
  const std::size_t before = out->size();
  out->resize(before + text::kChunkBytes);
  ssize_t count = 0;
  do {
    count = ::read(fd_.get(), out->data() + before, text::kChunkBytes);
  } while (count < 0 && errno == EINTR);
  const int error = errno;
  out->resize(before + (count < 0 ? 0 : count));
  if (count < 0) return DataLoss(ErrnoStatus(error, "the file cannot be read").message());
  read_ += count;
  return OkStatus();
}

double InputFile::ReadFraction() const {
  return size_ == 0 ? 0 : static_cast<double>(read_) / static_cast<double>(size_);
}

}  // namespace etalon::ctl
