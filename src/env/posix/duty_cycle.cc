#include "env/posix/duty_cycle.h"

#include <algorithm>
#include <chrono>
#include <thread>

namespace etalon {
namespace {

constexpr Duration kDutySlice = std::chrono::microseconds(400);
// A longer slice has mostly waited: for a core, for the disk or for the next job.
constexpr Duration kLongestDutySlice = std::chrono::microseconds(600);
constexpr Duration kLongestExtension = std::chrono::milliseconds(50);

}  // namespace

Duration DutyCycle::Pause(SteadyTime now) const {
  const Duration ran = std::min<Duration>(now - resumed_, kLongestDutySlice);
  return ran < kDutySlice ? Duration::zero() : 5 * ran;
}

Duration DutyCycle::Extension(Duration late) {
  constexpr int kAveragedPauses = 200;
  late = std::min(late, kLongestExtension);
  usual_lateness_ += (late - usual_lateness_) / kAveragedPauses;
  const Duration excess = late - usual_lateness_;
  return excess < kDutySlice ? Duration::zero() : std::min(6 * excess, kLongestExtension);
}

void LimitDutyCycle() {
  thread_local DutyCycle cycle;
  const auto now = [] { return SteadyTime(std::chrono::steady_clock::now().time_since_epoch()); };
  const SteadyTime began = now();
  const Duration pause = cycle.Pause(began);
  if (pause == Duration::zero()) return;
  std::this_thread::sleep_for(pause);
  std::this_thread::sleep_for(cycle.Extension(now() - began - pause));
  cycle.Resume(now());
}

}  // namespace etalon
