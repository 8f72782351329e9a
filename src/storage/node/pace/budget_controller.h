// Decides the budget for background work from how much that work delays calls
// (docs/internals/background-work.md). Pure: the caller passes what it has measured.
#pragma once

#include <cstdint>

#include "common/time.h"

namespace etalon::storage {

class BudgetController {
 public:
  // What has happened since the last sample.
  struct Sample {
    Duration elapsed{};
    std::uint64_t calls = 0;
    Duration call_time{};  // The sum of their latencies in this replica.
    Duration timer_lag{};  // How late the event loop has run a timer.
    std::uint64_t work_bytes = 0;
    // The highest work_rate() of the other replicas, whose work delays this one's commits.
    std::uint64_t peer_work_rate = 0;
    bool probe = false;  // Slowed work was paused throughout.
  };

  // `unit` is as transfer::kRateUnit.
  explicit BudgetController(std::uint64_t unit);

  void OnSample(const Sample& sample);

  // In bytes per second. 0 means unlimited.
  std::uint64_t rate() const;
  // The bytes per second of this replica's recent background work.
  std::uint64_t work_rate() const { return static_cast<std::uint64_t>(work_rate_); }
  bool serves_calls() const { return recent_.calls >= 1; }

 private:
  // Moving averages of calls and of their latency in seconds, both per second.
  struct Load {
    double calls = 0;
    double seconds = 0;

    // The sample counts with a mean latency of at most `most` seconds, unless that is 0.
    void Add(const Sample& sample, double time_constant, double most);
    double MeanLatency() const { return calls > 0 ? seconds / calls : 0; }
  };

  double Lightness() const;
  double StartingRate() const;
  double AllowedDelay() const;
  void AddToBaseline(const Sample& sample, Duration time_constant);

  const double unit_;
  Load recent_;
  Load baseline_;  // Without background work.
  double work_rate_ = 0;
  double rate_;
  bool controlling_ = false;  // Whether the last sample had both work and calls.
};

}  // namespace etalon::storage
