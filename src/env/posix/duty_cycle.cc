#include "env/posix/duty_cycle.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <string_view>
#include <thread>

namespace etalon {
namespace {

constexpr Duration kDutySlice = std::chrono::microseconds(250);
// A longer slice has mostly waited, for the disk or for the next job.
constexpr Duration kLongestDutySlice = std::chrono::microseconds(750);
constexpr Duration kContendedPause = std::chrono::milliseconds(1);
constexpr Duration kMaxPauseCredit = std::chrono::milliseconds(100);

// Whether the host has more runnable threads, including this one, than cores. False if unknown.
bool CoresAreContended() {
  static const int fd = ::open("/proc/loadavg", O_RDONLY | O_CLOEXEC);
  static const auto cores = ::sysconf(_SC_NPROCESSORS_ONLN);
  std::array<char, 128> buffer{};
  if (::pread(fd, buffer.data(), buffer.size() - 1, 0) <= 0) return false;
  // In "0.20 0.18 0.12 3/80 11206", three threads are runnable.
  std::string_view text(buffer.data());
  text = text.substr(0, text.find('/'));
  text.remove_prefix(text.rfind(' ') + 1);
  int runnable = 0;
  std::from_chars(text.data(), text.data() + text.size(), runnable);
  return runnable > cores;
}

}  // namespace

Duration DutyCycle::EndSlice(SteadyTime now) {
  const Duration ran = std::min<Duration>(now - resumed_, kLongestDutySlice);
  if (ran < kDutySlice) return Duration::zero();
  credit_ = std::min(credit_ + 3 * ran, kMaxPauseCredit);
  return 2 * ran;
}

Duration DutyCycle::Resume(SteadyTime now, bool cores_contended) {
  resumed_ = now;
  if (!cores_contended || credit_ < kContendedPause) return Duration::zero();
  credit_ -= kContendedPause;
  return kContendedPause;
}

void LimitDutyCycle() {
  thread_local DutyCycle cycle;
  const auto now = [] { return SteadyTime(std::chrono::steady_clock::now().time_since_epoch()); };
  for (Duration pause = cycle.EndSlice(now()); pause > Duration::zero();
       pause = cycle.Resume(now(), CoresAreContended())) {
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace etalon
