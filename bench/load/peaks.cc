#include "bench/load/peaks.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <set>
#include <string>

#include "bench/load/usage.h"

namespace etalon::bench {
namespace {

// Counts hard links once. The result is too low if a directory vanishes during the walk.
std::uint64_t AllocatedBytes(const std::string& dir) {
  std::uint64_t bytes = 0;
  std::set<ino_t> inodes;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator it(dir, error), end; !error && it != end;
       it.increment(error)) {
    struct stat file {};
    if (lstat(it->path().c_str(), &file) == 0 && inodes.insert(file.st_ino).second) {
      bytes += static_cast<std::uint64_t>(file.st_blocks) * 512;
    }
  }
  return bytes;
}

}  // namespace

Peaks::Peaks(const System& system) : system_(system) {
  thread_ = std::thread([this] {
    while (!stop_) {
      Sample();
      std::this_thread::sleep_for(std::chrono::milliseconds(250));
    }
  });
}

Peaks::~Peaks() {
  stop_ = true;
  thread_.join();
}

void Peaks::Sample() {
  for (const auto& [name, pid] : system_.Processes()) {
    if (IsStorage(name)) resident_ = std::max(resident_.load(), PeakResidentBytes(pid));
  }
  disk_ = std::max(disk_.load(), AllocatedBytes(system_.dir()));
}

}  // namespace etalon::bench
