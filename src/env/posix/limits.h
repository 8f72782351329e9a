// The memory, CPU and file descriptors that the operating system allows this process.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace etalon {

// The lowest limits of the process's control group and its ancestors. Null means unlimited.
struct CgroupLimits {
  std::optional<std::uint64_t> memory_bytes;
  std::optional<double> cores;
};

// Reads cgroup v1 and v2 at their usual mount points. Tests pass another root directory.
CgroupLimits ReadCgroupLimits(const std::string& root = "");

std::uint64_t PhysicalMemoryBytes();

// The cores on which this process may run, or fewer if its CPU quota is lower. At least 1.
int UsableCores(const CgroupLimits& limits);

// Raises the soft limit on file descriptors to the hard limit, and returns the limit in force.
std::uint64_t RaiseDescriptorLimit();

// The allocator of glibc gives threads up to eight heaps for each core of the host, and memory that
// is freed in one heap does not serve another. This allows four in all, unless MALLOC_ARENA_MAX is
// set. Call it before any thread starts.
void LimitMallocArenas();

}  // namespace etalon
