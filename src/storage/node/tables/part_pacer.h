// Decides the pause after each part of a table that yields to calls. Pure.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/time.h"

namespace etalon::storage {

class PartPacer {
 public:
  static constexpr Duration kLongestPause = std::chrono::milliseconds(60);

  // After an average part, it returns twice that time, up to 10 ms. A slower part shows that one
  // end is congested at this moment, so the pause grows with the square of the time.
  Duration PauseAfter(Duration took) {
    took = std::clamp<Duration>(took, std::chrono::microseconds(1), kLongestPause);
    parts_ = std::min(parts_ + 1, kAveragedParts);
    average_ += (took - average_) / parts_;
    const Duration usual = std::min(2 * average_, kLongestUsualPause);
    const double ratio = std::chrono::duration<double>(took) / average_;
    return std::min(std::chrono::round<Duration>(usual * ratio * ratio), kLongestPause);
  }

 private:
  static constexpr int kAveragedParts = 200;
  static constexpr Duration kLongestUsualPause = std::chrono::milliseconds(10);

  int parts_ = 0;
  Duration average_{};
};

}  // namespace etalon::storage
