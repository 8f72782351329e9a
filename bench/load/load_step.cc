#include "bench/load/load_step.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace etalon::bench {
namespace {

// Each sample takes CPU time from every replica.
constexpr Duration kBudgetSampleInterval = std::chrono::milliseconds(250);
constexpr double kSettledSeconds = 3;

}  // namespace

std::optional<double> SecondsToSettle(const std::vector<BudgetSample>& samples) {
  std::vector<double> later;
  for (const BudgetSample& sample : samples) {
    if (sample.seconds >= kSettledSeconds) later.push_back(sample.bytes_per_second);
  }
  if (later.empty()) return std::nullopt;
  std::sort(later.begin(), later.end());
  const double median = later[later.size() / 2];
  std::optional<double> since;
  for (const auto& [seconds, rate] : samples) {
    if (rate > 2 * median || rate < median / 2) {
      since.reset();
    } else if (!since) {
      since = seconds;
    } else if (seconds - *since >= kSettledSeconds) {
      return since;
    }
  }
  return std::nullopt;
}

LoadStep::LoadStep(const Workload& workload, const DriverOptions& load, Duration delay,
                   std::function<double()> read_budget)
    : read_budget_(std::move(read_budget)),
      thread_([this, &workload, load, delay] { Run(workload, load, delay); }) {}

LoadStep::~LoadStep() {
  if (thread_.joinable()) Stop();
}

void LoadStep::Run(const Workload& workload, const DriverOptions& load, Duration delay) {
  std::this_thread::sleep_for(delay);
  if (stop_) return;
  BackgroundLoad running(workload, load);
  const auto start = std::chrono::steady_clock::now();
  while (!stop_) {
    const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - start;
    if (read_budget_) outcome_.budgets.push_back({elapsed.count(), read_budget_()});
    std::this_thread::sleep_for(kBudgetSampleInterval);
  }
  outcome_.load = running.Stop();
}

LoadStep::Outcome LoadStep::Stop() {
  stop_ = true;
  thread_.join();
  return std::move(outcome_);
}

}  // namespace etalon::bench
