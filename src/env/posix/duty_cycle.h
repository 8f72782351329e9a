// Spreads a long computation over time. A low priority is not enough for that: Linux compares it
// only within a container or session, and others wait while the computation holds a core.
#pragma once

#include <algorithm>
#include <chrono>
#include <thread>

namespace etalon {

// Called often, it lets this thread run for about a quarter of the time, in short slices. A slice
// that had to wait for a core is followed by a longer pause.
inline void LimitDutyCycle() {
  using Steady = std::chrono::steady_clock;
  constexpr Steady::duration kSlice = std::chrono::microseconds(500);
  constexpr Steady::duration kLongestPause = std::chrono::milliseconds(6);
  thread_local Steady::time_point resumed = Steady::now();
  const Steady::duration ran = Steady::now() - resumed;
  if (ran < kSlice) return;
  std::this_thread::sleep_for(std::min(3 * ran, kLongestPause));
  resumed = Steady::now();
}

}  // namespace etalon
