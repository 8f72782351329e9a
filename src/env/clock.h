#pragma once

#include "common/time.h"

namespace etalon {

// Monotonic time of one node. In simulation each node has its own skew and drift.
class Clock {
 public:
  virtual ~Clock() = default;
  virtual SteadyTime Now() const = 0;
  // The node's wall clock, which may be wrong and may jump. Zero if it has none.
  virtual UnixTime WallNow() const { return {}; }
};

}  // namespace etalon
