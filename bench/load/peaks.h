// Samples the memory and disk use of a system's storages in the background.
#pragma once

#include <atomic>
#include <cstdint>
#include <thread>

#include "bench/load/system.h"

namespace etalon::bench {

class Peaks {
 public:
  // `system` outlives this object, and its Processes() may be called from another thread.
  explicit Peaks(const System& system);
  ~Peaks();
  Peaks(const Peaks&) = delete;
  Peaks& operator=(const Peaks&) = delete;

  // The most resident memory of any one storage since the start.
  std::uint64_t resident_bytes() const { return resident_; }
  // The most disk space of all storages together.
  std::uint64_t disk_bytes() const { return disk_; }

 private:
  void Sample();

  const System& system_;
  std::atomic<std::uint64_t> resident_{0};
  std::atomic<std::uint64_t> disk_{0};
  std::atomic<bool> stop_{false};
  std::thread thread_;
};

}  // namespace etalon::bench
