// Sets the wall clock of storages and routers ahead, with LD_PRELOAD, by the number of seconds in
// the file $ETALON_CLOCK_ERROR. If process IDs follow that number, it applies only to them.
#include <dlfcn.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <string_view>

namespace {

bool IsServer() {
  const std::string_view name = program_invocation_short_name;
  return name == "etalon-storage" || name == "etalon-router";
}

std::time_t ErrorSeconds() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no program changes its environment.
  const char* path = std::getenv("ETALON_CLOCK_ERROR");
  if (path == nullptr || !IsServer()) return 0;
  std::ifstream in(path);
  std::time_t seconds = 0;
  in >> seconds;
  bool for_all = true;
  for (pid_t pid = 0; in >> pid; for_all = false) {
    if (pid == getpid()) return seconds;
  }
  return for_all ? seconds : 0;
}

}  // namespace

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's names are reserved.
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const auto kReal =
      reinterpret_cast<int (*)(clockid_t, timespec*)>(dlsym(RTLD_NEXT, "clock_gettime"));
  const int result = kReal(clock, time);
  if (clock == CLOCK_REALTIME) time->tv_sec += ErrorSeconds();
  return result;
}

// gRPC passes times of the wrong clock to the kernel as the deadlines of its timer threads, which
// would then sleep for hours.
// NOLINTBEGIN(google-runtime-int,cert-dcl50-cpp,performance-no-int-to-ptr): this is libc's
// interface. NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" long syscall(long number, ...) noexcept {
  // The guard of a dynamic initialization would call this function while it waits.
  static std::atomic<void*> real = nullptr;
  if (real == nullptr) real = dlsym(RTLD_NEXT, "syscall");

  std::array<long, 6> words{};
  std::va_list list;
  va_start(list, number);
  for (long& word : words) word = va_arg(list, long);
  va_end(list);
  timespec deadline{};
  if (number == SYS_futex && (words[1] & FUTEX_CLOCK_REALTIME) != 0 && words[3] != 0) {
    deadline = *reinterpret_cast<const timespec*>(words[3]);
    // An earlier deadline was computed from the true time.
    const std::time_t error = ErrorSeconds();
    if (deadline.tv_sec - std::time(nullptr) > error / 2) deadline.tv_sec -= error;
    words[3] = reinterpret_cast<long>(&deadline);
  }
  return reinterpret_cast<long (*)(long, ...)>(real.load())(number, words[0], words[1], words[2],
                                                            words[3], words[4], words[5]);
}
// NOLINTEND(google-runtime-int,cert-dcl50-cpp,performance-no-int-to-ptr)
