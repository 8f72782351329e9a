// Adds a load in the middle of a move, and measures how soon the background budget follows.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <thread>
#include <vector>

#include "bench/load/driver.h"

namespace etalon::bench {

struct BudgetSample {
  double seconds = 0;  // Since the step.
  double bytes_per_second = 0;
};

// Returns the time of the first sample from which the budget stays for 3 s within a factor of two
// of its later median. Returns nothing if it never does.
std::optional<double> SecondsToSettle(const std::vector<BudgetSample>& samples);

class LoadStep {
 public:
  struct Outcome {
    std::optional<Measured> load;  // Absent if it was stopped before the step.
    std::vector<BudgetSample> budgets;
  };

  // Starts `load` after `delay`. `workload` outlives the instance. `read_budget` may be null.
  LoadStep(const Workload& workload, const DriverOptions& load, Duration delay,
           std::function<double()> read_budget);
  ~LoadStep();
  LoadStep(const LoadStep&) = delete;
  LoadStep& operator=(const LoadStep&) = delete;
  LoadStep(LoadStep&&) = delete;
  LoadStep& operator=(LoadStep&&) = delete;

  Outcome Stop();

 private:
  void Run(const Workload& workload, const DriverOptions& load, Duration delay);

  const std::function<double()> read_budget_;
  std::atomic<bool> stop_ = false;
  Outcome outcome_;
  std::thread thread_;
};

}  // namespace etalon::bench
