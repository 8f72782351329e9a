#include "env/posix/limits.h"

#include <malloc.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace etalon {
namespace {

// Cgroup v1 shows an absent memory limit as a number close to 2^63.
constexpr std::uint64_t kUnlimitedMemory = std::uint64_t{1} << 62;

template <class Number>
void LowerLimit(std::optional<Number>& limit, Number value) {
  limit = std::min(limit.value_or(value), value);
}

// A file that is absent, or says "max" or -1, sets no limit.
void ReadGroupLimits(const std::filesystem::path& dir, CgroupLimits& limits) {
  for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    std::uint64_t bytes = 0;
    if (std::ifstream(dir / name) >> bytes && bytes < kUnlimitedMemory) {
      LowerLimit(limits.memory_bytes, bytes);
    }
  }
  double quota = 0;
  double period = 0;
  if (!(std::ifstream(dir / "cpu.max") >> quota >> period)) {
    std::ifstream(dir / "cpu.cfs_quota_us") >> quota;
    std::ifstream(dir / "cpu.cfs_period_us") >> period;
  }
  if (quota > 0 && period > 0) LowerLimit(limits.cores, quota / period);
}

}  // namespace

CgroupLimits ReadCgroupLimits(const std::string& root) {
  CgroupLimits limits;
  std::ifstream groups(root + "/proc/self/cgroup");
  // A line is "ID:controllers:path", where v2 names no controllers.
  for (std::string id, controllers, path; std::getline(groups, id, ':') &&
                                          std::getline(groups, controllers, ':') &&
                                          std::getline(groups, path);) {
    // A container may see its own group at the mount point, and the path only on the host.
    std::filesystem::path dir = std::filesystem::path(root + "/sys/fs/cgroup") / controllers;
    ReadGroupLimits(dir, limits);
    for (const std::filesystem::path& part : std::filesystem::path(path).relative_path()) {
      dir /= part;
      ReadGroupLimits(dir, limits);
    }
  }
  return limits;
}

std::uint64_t PhysicalMemoryBytes() {
  return static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
         static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

int UsableCores(const CgroupLimits& limits) {
  cpu_set_t allowed;
  const bool known = ::sched_getaffinity(0, sizeof(allowed), &allowed) == 0;
  const double cores = known ? CPU_COUNT(&allowed) : CPU_SETSIZE;
  return static_cast<int>(std::ceil(std::min(cores, limits.cores.value_or(cores))));
}

std::uint64_t RaiseDescriptorLimit() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  const rlimit raised{limit.rlim_max, limit.rlim_max};
  return ::setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}

void LimitMallocArenas() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread exists yet.
  if (std::getenv("MALLOC_ARENA_MAX") == nullptr) ::mallopt(M_ARENA_MAX, 4);
}

}  // namespace etalon
