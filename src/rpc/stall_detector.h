// Notices that a thread has not run for a while: the process was stopped, its container frozen, or
// its machine suspended.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

#include "common/time.h"
#include "env/clock.h"

namespace etalon::rpc {

// The thread asks before it acts on buffered data, so nothing depends on which thread wakes first.
// Not thread-safe.
class StallDetector {
 public:
  // Clients assume that an attempt reaches its shard within 5 s. A router and a storage each get
  // half of that.
  static constexpr Duration kThreshold = std::chrono::milliseconds(2500);
  // An idle thread calls Poll this often.
  static constexpr Duration kPollInterval = std::chrono::milliseconds(100);

  explicit StallDetector(const Clock& clock) : clock_(clock), last_(Read()) {}

  // Returns the time since the previous call, if that was a stall.
  std::optional<std::chrono::milliseconds> Poll() {
    const Reading now = Read();
    const std::chrono::milliseconds gap = GapUntil(now);
    last_ = now;
    return gap >= kThreshold ? std::optional(gap) : std::nullopt;
  }

  // Whether Poll would report a stall.
  bool Pending() const { return GapUntil(Read()) >= kThreshold; }

 private:
  struct Reading {
    SteadyTime steady;
    UnixTime wall;
  };

  Reading Read() const { return {clock_.Now(), clock_.WallNow()}; }

  // The monotonic clock stops while a machine is suspended, and the wall clock can be set back.
  std::chrono::milliseconds GapUntil(const Reading& now) const {
    return std::max(std::chrono::floor<std::chrono::milliseconds>(now.steady - last_.steady),
                    std::chrono::floor<std::chrono::milliseconds>(now.wall - last_.wall));
  }

  const Clock& clock_;
  Reading last_;
};

}  // namespace etalon::rpc
