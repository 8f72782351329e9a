#pragma once

#include <chrono>

#include "common/time.h"

namespace etalon::rpc {

// Limits a kind of log line that any client can cause to ten per second. Not thread-safe.
class LogThrottle {
 public:
  bool Allow(SteadyTime now) {
    if (now >= window_end_) {
      window_end_ = now + std::chrono::seconds(1);
      lines_ = 0;
    }
    return lines_++ < kLinesPerSecond;
  }

 private:
  static constexpr unsigned kLinesPerSecond = 10;

  SteadyTime window_end_ = SteadyTime::min();
  unsigned lines_ = 0;
};

}  // namespace etalon::rpc
