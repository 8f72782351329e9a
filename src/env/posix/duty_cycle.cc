#include "env/posix/duty_cycle.h"

#include <algorithm>
#include <chrono>
#include <thread>

namespace etalon {
namespace {

constexpr Duration kDutySlice = std::chrono::microseconds(400);
// A longer slice has mostly waited: for a core, for the disk or for the next job.
constexpr Duration kLongestDutySlice = std::chrono::microseconds(600);

}  // namespace

Duration DutyCycle::Pause(SteadyTime now) const {
  const Duration ran = std::min<Duration>(now - resumed_, kLongestDutySlice);
  return ran < kDutySlice ? Duration::zero() : 7 * ran;
}

void LimitDutyCycle() {
  thread_local DutyCycle cycle;
  const auto now = [] { return SteadyTime(std::chrono::steady_clock::now().time_since_epoch()); };
  const Duration pause = cycle.Pause(now());
  if (pause == Duration::zero()) return;
  std::this_thread::sleep_for(pause);
  cycle.Resume(now());
}

}  // namespace etalon
