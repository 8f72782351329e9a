#include "storage/node/pace/budget_controller.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

#include "engine/transfer/move_pace.h"
#include "storage/node/base/background_budget.h"

namespace etalon::storage {
namespace {

// Background work may add this share of the baseline to the mean latency of calls, and half as much
// at kModerateBudget. Shards that share a host therefore get similar budgets.
constexpr double kSlowdown = 0.8;
// The upper bound leaves clients that never pause two thirds of their rate.
constexpr double kGreatestSlowdown = 0.45;
constexpr double kLeastSlowdown = 0.1;
// With few calls, background work may add this many seconds more, and half of that at
// kLightCallRate. A few slow calls do less harm than a move that takes days.
constexpr double kLightLoadAllowance = 0.15;
constexpr double kLightCallRate = 12;

// Even an idle event loop runs timers up to this late, because gRPC rounds times to milliseconds.
constexpr Duration kTimerResolution = std::chrono::milliseconds(2);
// Stands for a call's time on the network and in its router. It is tuned, not measured.
constexpr Duration kTravelTime = std::chrono::microseconds(900);

// In units. The top of the range counts as unlimited, so that one slow call does not end that
// state. A budget below the range would not slow a move any further.
constexpr double kHighestBudget = 1024;
constexpr double kUnlimitedBudget = 256;
constexpr auto kLowestBudget = static_cast<double>(transfer::MovePace::kMinRates.back());
constexpr double kModerateBudget = 12;
// Under load, work starts lower, because the budget grows while the first tables are on their way.
constexpr double kStartingBudget = 10;

// The rate grows by at most this share per second. The followers of a target get a change about two
// seconds later, so a higher gain would oscillate.
constexpr double kBudgetGain = 0.2;
// Harm counts up to this multiple of what is allowed.
constexpr double kGreatestHarm = 11;

// The time constant of the moving averages other than the baseline, in seconds.
constexpr double kRecentSeconds = 0.5;
// That of the baseline during a probe, so that one probe replaces a little less than half of it.
constexpr Duration kProbeMemory = std::chrono::milliseconds(350);

double InSeconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

// Returns the moving average of a rate after `amount` was counted during `elapsed`.
double AverageRate(double average, double amount, Duration elapsed, double time_constant) {
  const double weight = 1 - std::exp(-InSeconds(elapsed) / time_constant);
  return average + weight * (amount / InSeconds(elapsed) - average);
}

}  // namespace

void BudgetController::Load::Add(const Sample& sample, double time_constant, double most) {
  // A call has waited for the loop before it is timed, about as long as the timer has.
  const Duration lag = std::max(sample.timer_lag - kTimerResolution, Duration::zero());
  const auto count = static_cast<double>(sample.calls);
  double time = InSeconds(sample.call_time) + count * InSeconds(lag + kTravelTime);
  if (most > 0) time = std::min(time, most * count);
  calls = AverageRate(calls, count, sample.elapsed, time_constant);
  seconds = AverageRate(seconds, time, sample.elapsed, time_constant);
}

BudgetController::BudgetController(std::uint64_t unit)
    : unit_(static_cast<double>(unit)), rate_(StartingRate()) {}

// From 1 without calls to almost 0 under a real load, where it falls faster than the load grows.
double BudgetController::Lightness() const {
  return 1 / (1 + std::pow(recent_.calls / kLightCallRate, 2));
}

// Work starts slowly under load, because calls would suffer before the first measurement.
double BudgetController::StartingRate() const {
  return unit_ * std::max(kHighestBudget * Lightness(), kStartingBudget);
}

// The seconds that background work may add to the mean latency.
double BudgetController::AllowedDelay() const {
  const double slowdown = std::clamp(kSlowdown / (1 + rate_ / unit_ / kModerateBudget),
                                     kLeastSlowdown, kGreatestSlowdown);
  return slowdown * baseline_.MeanLatency() + kLightLoadAllowance * Lightness();
}

// A stall must not raise the baseline much, because the work would then be allowed to cause stalls.
void BudgetController::AddToBaseline(const Sample& sample, Duration time_constant) {
  if (sample.calls == 0) return;  // Both averages would decay until their ratio is meaningless.
  baseline_.Add(sample, InSeconds(time_constant), (1 + kSlowdown) * baseline_.MeanLatency());
}

void BudgetController::OnSample(const Sample& sample) {
  if (sample.elapsed <= Duration::zero()) return;
  if (sample.probe && controlling_ && rate() != 0) return AddToBaseline(sample, kProbeMemory);
  // Without this bound, one stall would keep cutting the budget for seconds after it has ended.
  const double usual = baseline_.MeanLatency();
  recent_.Add(sample, kRecentSeconds, usual + kGreatestHarm * AllowedDelay());
  work_rate_ = AverageRate(work_rate_, static_cast<double>(sample.work_bytes), sample.elapsed,
                           kRecentSeconds);
  const double work = std::max(work_rate_, static_cast<double>(sample.peer_work_rate));
  // This is half of the least rate to which any work is slowed.
  const bool idle = work < unit_ / 2;
  // Every tick measures the baseline now, so it can average over a longer time than in a probe.
  if (idle) AddToBaseline(sample, BackgroundBudget::kProbePeriod / 2);
  const bool was_controlling = std::exchange(controlling_, !idle && serves_calls());
  if (!controlling_) {
    rate_ = StartingRate();
  } else if (!was_controlling) {
    // Work that starts must not be blamed for earlier delays. Nor may it hide behind those of an
    // earlier load, such as an import, which the baseline remembers for longer. A small difference
    // is only the noise of the shorter average.
    const double latest = recent_.MeanLatency();
    const double latency = usual > (1 + kSlowdown / 2) * latest ? latest : usual;
    baseline_.seconds = baseline_.calls * latency;
    recent_.seconds = recent_.calls * latency;
  } else {
    // The work follows a cut with a delay, during which its harm must not cut the budget again.
    // Queues grow faster than their load, so the harm is assumed to fall with the square.
    const double share = std::min(BackgroundBudget::kHeadroom * rate_ / work, 1.0);
    const double delay = recent_.MeanLatency() - usual;
    const double harm = std::clamp(delay / AllowedDelay() * share * share, 0.0, kGreatestHarm);
    // The calls say nothing about a part of the budget that is not used. Cutting it would not help
    // them, and raising it would allow a burst. A small budget only seems unused between tables.
    const double used = std::max(2 * work, kModerateBudget * unit_);
    const double most = harm > 1 ? used : std::max({used, rate_, StartingRate()});
    const double seconds = std::min(InSeconds(sample.elapsed), kRecentSeconds);
    rate_ = std::min(rate_ * std::exp(kBudgetGain * (1 - harm) * seconds), most);
    // A new shard has no baseline until its first probe, and must not count all latency as harm.
    // Its budget becomes limited, so that there is a probe, but does not slow the work.
    if (baseline_.calls == 0) {
      rate_ =
          std::max(rate_, std::min(BackgroundBudget::kHeadroom * work, kUnlimitedBudget * unit_));
    }
  }
  rate_ = std::clamp(rate_, kLowestBudget * unit_, kHighestBudget * unit_);
}

std::uint64_t BudgetController::rate() const {
  return rate_ > kUnlimitedBudget * unit_ ? 0 : static_cast<std::uint64_t>(rate_);
}

}  // namespace etalon::storage
