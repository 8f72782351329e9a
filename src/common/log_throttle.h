#pragma once

#include <chrono>

#include "common/time.h"

namespace etalon {

// Limits a kind of log line that any client can cause to ten per window. Not thread-safe.
class LogThrottle {
 public:
  explicit LogThrottle(Duration window = std::chrono::seconds(1)) : window_(window) {}

  bool Allow(SteadyTime now) {
    if (now >= window_end_) {
      window_end_ = now + window_;
      lines_ = 0;
    }
    return lines_++ < kLinesPerWindow;
  }

 private:
  static constexpr unsigned kLinesPerWindow = 10;

  Duration window_;
  SteadyTime window_end_ = SteadyTime::min();
  unsigned lines_ = 0;
};

}  // namespace etalon
