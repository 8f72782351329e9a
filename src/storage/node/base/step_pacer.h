// Spreads the steps of one table's build or download over time
// (docs/internals/background-work.md). Pure: the caller passes the time.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/time.h"
#include "storage/node/base/background_budget.h"

namespace etalon::storage {

// `rate` is that of the table's move. 0 means unlimited.
class StepPacer {
 public:
  // Steps run this much faster than their move, which leaves time for probes and syncs.
  static constexpr double kHeadroom = 1.3;

  // When the next step may start.
  SteadyTime due() const { return due_; }

  // A late step is made up for by at most half an interval, so a stall causes no burst.
  void OnStep(std::uint64_t bytes, std::uint64_t rate, SteadyTime now) {
    const auto interval = std::chrono::duration_cast<Duration>(TimeAtRate(bytes, rate) / kHeadroom);
    due_ = rate == 0 ? now : std::max(due_, now - interval / 2) + interval;
  }

 private:
  SteadyTime due_;
};

}  // namespace etalon::storage
