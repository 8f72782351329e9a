// The interface between the benchmark and the slow-disk shim that it preloads into servers.
#pragma once

#include <atomic>
#include <cstdint>

namespace etalon::bench {

inline constexpr char kSlowDiskLibrary[] = "libetalon_slow_disk.so";
// The path of a file that holds a SlowDiskControl.
inline constexpr char kSlowDiskControlVariable[] = "ETALON_SLOW_DISK_CONTROL";
// A canonical path. Only this directory and the files below it are slow.
inline constexpr char kSlowDiskDataVariable[] = "ETALON_SLOW_DISK_DATA";

// Mapped by the benchmark and by all servers, so that the delay can change while they run.
struct SlowDiskControl {
  std::atomic<std::int64_t> delay_nanos;  // 0 turns the shim off.
  std::atomic<std::uint64_t> slow_reads;
  std::atomic<std::uint64_t> slow_syncs;
};

}  // namespace etalon::bench
