// Spreads the steps of one table's build or download over time
// (docs/internals/background-work.md). Pure: the caller passes the time.
#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>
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

  void OnStart(std::uint64_t bytes, std::uint64_t rate, SteadyTime now) {
    const Duration interval = Interval(bytes, rate);
    due_ = rate == 0 ? now : std::max(due_, now - interval / 2) + interval;
  }

  // A slow step shows that calls are queueing at this moment, so the next one waits longer. A fast
  // step shortens the wait, so that the average rate stays the same.
  void OnDone(std::uint64_t bytes, std::uint64_t rate, Duration took) {
    double weight = std::pow(std::max(static_cast<double>(took.count()), 1.0), 2);
    if (steps_ > 0) weight = std::min(weight, kGreatestWeight * mean_weight_);
    mean_weight_ += (weight - mean_weight_) / ++steps_;
    const double change = kVariableShare * (weight / mean_weight_ - 1);
    due_ += std::chrono::duration_cast<Duration>(change * Interval(bytes, rate));
  }

 private:
  // This part of an interval depends on the step's time.
  static constexpr double kVariableShare = 0.8;
  // In means. Without this bound, all steps after a stall would count as fast.
  static constexpr double kGreatestWeight = 12;

  static Duration Interval(std::uint64_t bytes, std::uint64_t rate) {
    return std::chrono::duration_cast<Duration>(TimeAtRate(bytes, rate) / kHeadroom);
  }

  SteadyTime due_;
  double steps_ = 0;
  double mean_weight_ = 0;
};

}  // namespace etalon::storage
