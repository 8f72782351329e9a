// Spaces out proposals while the store falls behind, so that writers slow down gradually instead of
// running at full speed until they are rejected.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/time.h"

namespace etalon::storage {

class WritePacer {
 public:
  // The rate at a pressure of 1. At a pressure of p, writes proceed at 1/p times this rate.
  static constexpr double kSlowestBytesPerSecond = 2 << 20;
  static constexpr Duration kMaxPause = std::chrono::milliseconds(250);
  // Pauses shorter than this add up first, because a timer cannot keep them.
  static constexpr Duration kSlack = std::chrono::milliseconds(2);

  // The earliest time for the next proposal.
  SteadyTime next() const { return next_; }

  // `pressure` is Store::Pressure().
  void OnProposed(std::uint64_t bytes, double pressure, SteadyTime now) {
    if (pressure <= 0) return;
    const std::chrono::duration<double> pause(pressure * static_cast<double>(bytes) /
                                              kSlowestBytesPerSecond);
    next_ = std::max(next_, now - kSlack) +
            std::min(std::chrono::duration_cast<Duration>(pause), kMaxPause);
  }

 private:
  SteadyTime next_ = SteadyTime::min();
};

}  // namespace etalon::storage
