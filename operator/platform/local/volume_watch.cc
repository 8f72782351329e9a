#include "operator/platform/local/volume_watch.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <filesystem>
#include <functional>
#include <system_error>
#include <utility>

namespace etalon::controller {

VolumeWatch::VolumeWatch(std::string dir, SteadyTime now)
    : dir_(std::move(dir)),
      corrupt_(Fingerprint()),
      latest_(corrupt_),
      listed_at_(now),
      changed_at_(now) {}

bool VolumeWatch::WasRestored(SteadyTime now) {
  if (now - listed_at_ < std::chrono::seconds(1)) return false;
  listed_at_ = now;
  const std::uint64_t fingerprint = Fingerprint();
  if (std::exchange(latest_, fingerprint) != fingerprint) changed_at_ = now;
  return latest_ != 0 && latest_ != corrupt_ && now - changed_at_ >= kUnchangedFor;
}

// A copy can preserve a file's modification time, but not the time of its last status change.
std::uint64_t VolumeWatch::Fingerprint() const {
  std::uint64_t sum = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry(dir_, error), end;
       !error && entry != end; entry.increment(error)) {
    struct stat file {};
    if (::stat(entry->path().c_str(), &file) != 0 || !S_ISREG(file.st_mode)) continue;
    sum += std::hash<std::string>()(fmt::format("{} {} {} {} {}", entry->path().string(),
                                                file.st_ino, file.st_size, file.st_ctim.tv_sec,
                                                file.st_ctim.tv_nsec));
  }
  return error ? 0 : sum;
}

}  // namespace etalon::controller
