// A library for LD_PRELOAD that gives a local disk the latency of a network volume.
//
// A sync, and a positional read that misses the page cache, take at least the configured delay.
// Cache hits cost nothing, requests of different threads overlap, and bandwidth is not limited.

// Fortified headers define pread inline, which would clash with the definitions below.
#undef _FORTIFY_SOURCE

#include "bench/limits/slow_disk.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string_view>

namespace etalon::bench {
namespace {

SlowDiskControl* control = nullptr;
std::string_view data_dir;

__attribute__((constructor)) void Attach() {
  const char* path = secure_getenv(kSlowDiskControlVariable);
  const char* data = secure_getenv(kSlowDiskDataVariable);
  if (path == nullptr || data == nullptr) return;
  const int fd = open(path, O_RDWR | O_CLOEXEC);
  void* mapped = mmap(nullptr, sizeof(SlowDiskControl), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (mapped == MAP_FAILED) {
    // Running on at full speed would produce figures under a false label.
    std::perror(path);
    _exit(1);
  }
  close(fd);
  data_dir = data;
  control = static_cast<SlowDiskControl*>(mapped);
}

std::int64_t DelayNanos() { return control == nullptr ? 0 : control->delay_nanos.load(); }

bool IsData(int fd) {
  char link[32];
  char target[PATH_MAX];
  std::snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
  const ssize_t size = readlink(link, target, sizeof(target));
  const std::string_view path(target, size < 0 ? 0 : static_cast<std::size_t>(size));
  return path.starts_with(data_dir) &&
         (path.size() == data_dir.size() || path[data_dir.size()] == '/');
}

// Whether the page cache holds all of the range that the file has. A read with RWF_NOWAIT cannot
// tell: it starts the I/O, and succeeds if a fast disk completes that in time.
bool IsCached(int fd, std::size_t size, off64_t offset) {
  struct stat64 file {};
  if ((fcntl(fd, F_GETFL) & O_DIRECT) != 0 || fstat64(fd, &file) != 0) return false;
  const off64_t page = sysconf(_SC_PAGESIZE);
  const off64_t end = std::min(file.st_size, offset + static_cast<off64_t>(size));
  std::array<unsigned char, 256> resident{};
  for (off64_t first = offset - offset % page; first < end; first += page * std::ssize(resident)) {
    const off64_t pages = std::min((end - first + page - 1) / page, std::ssize(resident));
    const auto bytes = static_cast<std::size_t>(pages * page);
    void* const mapped = mmap64(nullptr, bytes, PROT_NONE, MAP_SHARED, fd, first);
    if (mapped == MAP_FAILED) return false;
    const bool known = mincore(mapped, bytes, resident.data()) == 0;
    munmap(mapped, bytes);
    const auto missing = [](unsigned char state) { return (state & 1U) == 0; };
    if (!known || std::any_of(resident.begin(), resident.begin() + pages, missing)) return false;
  }
  return true;
}

// The time of the real operation counts toward the delay, so the local disk's own latency drops
// out.
template <class Operation>
auto Slowly(int fd, std::int64_t nanos, std::atomic<std::uint64_t>& count, Operation operation) {
  constexpr std::int64_t kSecond = 1'000'000'000;
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  const timespec until{now.tv_sec + (now.tv_nsec + nanos) / kSecond,
                       (now.tv_nsec + nanos) % kSecond};
  const auto result = operation();
  const int error = errno;
  if (IsData(fd)) {
    ++count;
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, nullptr) == EINTR) {
    }
  }
  errno = error;
  return result;
}

ssize_t Read(int fd, void* buffer, std::size_t size, off64_t offset) {
  static const auto real = reinterpret_cast<decltype(&pread64)>(dlsym(RTLD_NEXT, "pread64"));
  const std::int64_t nanos = DelayNanos();
  if (nanos == 0 || offset < 0 || IsCached(fd, size, offset)) return real(fd, buffer, size, offset);
  return Slowly(fd, nanos, control->slow_reads, [&] { return real(fd, buffer, size, offset); });
}

int Sync(int (*real)(int), int fd) {
  const std::int64_t nanos = DelayNanos();
  if (nanos == 0) return real(fd);
  return Slowly(fd, nanos, control->slow_syncs, [&] { return real(fd); });
}

}  // namespace
}  // namespace etalon::bench

#pragma GCC visibility push(default)
extern "C" {

ssize_t pread(int fd, void* buffer, size_t size, off_t offset) {
  return etalon::bench::Read(fd, buffer, size, offset);
}

ssize_t pread64(int fd, void* buffer, size_t size, off64_t offset) {
  return etalon::bench::Read(fd, buffer, size, offset);
}

int fsync(int fd) {
  static const auto real = reinterpret_cast<int (*)(int)>(dlsym(RTLD_NEXT, "fsync"));
  return etalon::bench::Sync(real, fd);
}

int fdatasync(int fd) {
  static const auto real = reinterpret_cast<int (*)(int)>(dlsym(RTLD_NEXT, "fdatasync"));
  return etalon::bench::Sync(real, fd);
}

}  // extern "C"
#pragma GCC visibility pop
