// The client's clocks.
#pragma once

#include <chrono>
#include <cstdint>

namespace etalon::client::internal {

using Clock = std::chrono::steady_clock;
using TimePoint = Clock::time_point;

// One instant on the monotonic clock and on the wall clock.
struct Instant {
  static Instant Now() {
    const TimePoint now = Clock::now();
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    return {now, static_cast<std::uint64_t>(wall / std::chrono::milliseconds(1))};
  }

  TimePoint steady;
  std::uint64_t wall_millis = 0;  // Since 1970.
};

}  // namespace etalon::client::internal
