#include "backup/stores/scratch.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <system_error>

#include "backup/stores/files.h"

namespace etalon::backup {
namespace {

constexpr char kScratchPrefix[] = "etalon-s3-";
// The owner creates this file once it has locked the directory.
constexpr char kLockedMarker[] = "locked";

Fd OpenScratch(const std::string& path) {
  return Fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

void RemoveAbandoned(const std::filesystem::path& parent) {
  std::error_code error;
  for (std::filesystem::directory_iterator it(parent, error), end; !error && it != end;
       it.increment(error)) {
    if (!it->path().filename().string().starts_with(kScratchPrefix)) continue;
    const Fd fd = OpenScratch(it->path());
    struct stat info {};
    if (fd && ::fstat(fd.get(), &info) == 0 && info.st_uid == ::geteuid() &&
        ::faccessat(fd.get(), kLockedMarker, F_OK, 0) == 0 &&
        ::flock(fd.get(), LOCK_EX | LOCK_NB) == 0) {
      std::error_code ignored;
      std::filesystem::remove_all(it->path(), ignored);
    }
  }
}

}  // namespace

Result<std::unique_ptr<ScratchDirectory>> ScratchDirectory::Create() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment.
  const char* variable = std::getenv("TMPDIR");
  std::error_code ignored;
  const std::filesystem::path parent = std::filesystem::absolute(
      variable != nullptr && *variable != '\0' ? variable : "/tmp", ignored);
  static std::once_flag swept;
  std::call_once(swept, RemoveAbandoned, parent);

  std::string path = parent / (std::string(kScratchPrefix) + "XXXXXX");
  if (::mkdtemp(path.data()) == nullptr) {
    const int error = errno;
    const Status failure = FileFailure(error, "create a temporary directory in", parent);
    // NOT_FOUND would be taken for a missing object.
    return Status(error == ENOSPC ? failure.code() : Code::kFailedPrecondition, failure.reason(),
                  failure.message() + "; check TMPDIR");
  }
  Fd lock = OpenScratch(path);
  // If this fails, the directory is merely not removed after a crash.
  if (::flock(lock.get(), LOCK_EX) == 0) (void)WriteFileBelow(path, kLockedMarker, SourceOf(""));
  return std::make_unique<ScratchDirectory>(std::move(path), std::move(lock));
}

ScratchDirectory::~ScratchDirectory() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

}  // namespace etalon::backup
