#include "backup/create/pacer.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace etalon::backup {

Pacer::Pacer(Runtime& runtime, const CreateOptions& options, TakeCalls take_calls)
    : runtime_(runtime),
      bytes_per_second_(options.bytes_per_second),
      deadline_(options.deadline),
      take_calls_(std::move(take_calls)) {}

void Pacer::Wait(std::uint64_t bytes, double fraction) {
  if (bytes_per_second_ == 0) return;
  std::unique_lock lock(mutex_);
  if (runtime_.Now() - running_since_ >= cycle_.run() && Yields(fraction)) {
    YieldToClients();
  }
  const Duration wait = Charge(bytes);
  lock.unlock();
  if (wait > Duration::zero()) runtime_.Sleep(wait);
}

// Slower clients are better than no backup. The schedule ends well before the deadline, because
// buckets differ in size.
bool Pacer::Yields(double fraction) const {
  return bytes_per_second_ != 0 &&
         runtime_.Now() - started_ <= deadline_ * (0.05 + 0.45 * fraction);
}

void Pacer::YieldToClients() {
  const std::optional<std::uint64_t> while_running = take_calls_();
  const SteadyTime paused_at = runtime_.Now();
  if (while_running.value_or(0) > 0) {
    runtime_.Sleep(cycle_.pause());
    if (const std::optional<std::uint64_t> while_paused = take_calls_()) {
      cycle_.Observe({while_running.value_or(0), paused_at - running_since_},
                     {*while_paused, runtime_.Now() - paused_at});
    }
  }
  running_since_ = runtime_.Now();
}

Duration Pacer::Charge(std::uint64_t bytes) {
  // Unused time of the rate limit can be made up for this long.
  constexpr Duration kBurst = std::chrono::milliseconds(100);
  const std::chrono::duration<double> cost(static_cast<double>(bytes) /
                                           static_cast<double>(bytes_per_second_));
  const SteadyTime now = runtime_.Now();
  paid_until_ = std::max(paid_until_, now - kBurst) + std::chrono::duration_cast<Duration>(cost);
  return paid_until_ - now;
}

}  // namespace etalon::backup
