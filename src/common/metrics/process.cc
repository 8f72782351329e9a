#include "common/metrics/process.h"

#include <sys/resource.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>

namespace etalon::metrics {

namespace {

// Unix time at which the kernel's own clock began; 0 if unknown.
double BootTime() {
  std::ifstream in("/proc/stat");
  std::string word;
  double seconds = 0;
  while (in >> word) {
    if (word == "btime" && in >> seconds) return seconds;
  }
  return 0;
}

// The fields of /proc/self/stat behind the program's name, which may hold anything: proc(5) calls
// the first of them 3.
struct Stat {
  std::uint64_t user = 0, system = 0, start = 0;  // clock ticks
  std::uint64_t mapped = 0;                       // bytes
  std::uint64_t resident = 0;                     // pages
  bool Read() {
    std::ifstream in("/proc/self/stat");
    std::string text((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
    std::istringstream fields(text.substr(text.rfind(')') + 1));
    std::string skipped;
    for (int field = 3; field <= 13; ++field) fields >> skipped;
    fields >> user >> system;
    for (int field = 16; field <= 21; ++field) fields >> skipped;
    return static_cast<bool>(fields >> start >> mapped >> resident);
  }
};

}  // namespace

Families ProcessFamilies() {
  Samples out;
  const auto ticks = static_cast<double>(::sysconf(_SC_CLK_TCK));
  if (Stat stat; stat.Read()) {
    out.Add("process_cpu_seconds_total", static_cast<double>(stat.user + stat.system) / ticks);
    out.Add("process_resident_memory_bytes",
            stat.resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)));
    out.Add("process_virtual_memory_bytes", stat.mapped);
    if (const double boot = BootTime(); boot > 0)
      out.Add("process_start_time_seconds", boot + static_cast<double>(stat.start) / ticks);
  }
  std::error_code error;
  std::filesystem::directory_iterator open("/proc/self/fd", error);
  if (!error) {
    // One of them reads the directory.
    out.Add("process_open_fds", std::distance(begin(open), end(open)) - 1);
  }
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) out.Add("process_max_fds", limit.rlim_cur);
  return out.Take();
}

}  // namespace etalon::metrics
