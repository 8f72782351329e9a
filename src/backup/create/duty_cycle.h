// Decides for how long a backup runs and pauses, so that clients keep most of their call rate.
// It compares their rate in both phases, so it needs no model of what they compete for.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/time.h"

namespace etalon::backup {

class DutyCycle {
 public:
  struct Phase {
    std::uint64_t calls = 0;
    Duration duration{};
  };

  static constexpr Duration kPeriod = std::chrono::seconds(2);
  // The share of their calls that clients may lose on average.
  static constexpr double kAllowedLoss = 0.1;
  // A shorter pause would mostly see the backup's last writes.
  static constexpr double kMaxDuty = 0.9;

  // They add up to kPeriod. The run takes from kAllowedLoss to kMaxDuty of it.
  Duration run() const;
  Duration pause() const { return kPeriod - run(); }

  // Takes the clients' calls during one run and during the pause after it.
  void Observe(const Phase& running, const Phase& paused);

 private:
  // Calls per second, in which older phases count for less.
  class Rate {
   public:
    void Add(const Phase& phase);
    double value() const { return seconds_ > 0 ? calls_ / seconds_ : 0; }

   private:
    double calls_ = 0;
    double seconds_ = 0;
  };

  Rate running_;
  Rate paused_;
  double duty_ = 0.5;
};

}  // namespace etalon::backup
