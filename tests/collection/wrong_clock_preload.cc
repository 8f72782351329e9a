// Sets the wall clock of storages and routers ahead, with LD_PRELOAD, by the number of seconds in
// the file $ETALON_CLOCK_ERROR. If process IDs follow that number, it applies only to them. The
// system's libraries keep the true time, because they pass it to the kernel for their timeouts.
#include <dlfcn.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <string_view>

namespace {

bool IsServer() {
  const std::string_view name = program_invocation_short_name;
  return name == "etalon-storage" || name == "etalon-router";
}

bool IsOurCode(const void* address) {
  Dl_info info{};
  return dladdr(address, &info) != 0 && info.dli_fname != nullptr &&
         std::string_view(info.dli_fname).find("etalon") != std::string_view::npos;
}

std::time_t ErrorSeconds(const char* path) {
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
  if (clock != CLOCK_REALTIME || !IsServer() || !IsOurCode(__builtin_return_address(0))) {
    return result;
  }
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no program changes its environment.
  if (const char* path = std::getenv("ETALON_CLOCK_ERROR")) time->tv_sec += ErrorSeconds(path);
  return result;
}
