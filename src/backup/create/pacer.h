// Slows a backup down: to its rate limit, and further while it takes calls away from clients.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>

#include "backup/create/create.h"
#include "backup/create/duty_cycle.h"
#include "backup/runtime.h"
#include "common/time.h"

namespace etalon::backup {

// Threads: any.
class Pacer {
 public:
  // Behaves like CallCounter::Take. One thread calls it at a time.
  using TakeCalls = std::function<std::optional<std::uint64_t>()>;

  // `runtime` must outlive it. Without a rate limit, it never waits.
  Pacer(Runtime& runtime, const CreateOptions& options, TakeCalls take_calls);

  // Waits as needed after `bytes` were read, when `fraction` of the backup is done.
  void Wait(std::uint64_t bytes, double fraction);
  // Whether the backup may be slowed for clients when `fraction` of it is done.
  bool Yields(double fraction) const;

 private:
  // These require the mutex.
  void YieldToClients();
  Duration Charge(std::uint64_t bytes);

  Runtime& runtime_;
  const std::uint64_t bytes_per_second_;
  const Duration deadline_;
  const TakeCalls take_calls_;
  const SteadyTime started_ = runtime_.Now();

  std::mutex mutex_;  // Held during a pause, so that all workers pause together.
  DutyCycle cycle_;
  SteadyTime running_since_ = started_;
  SteadyTime paid_until_ = started_;  // The rate limit allows the bytes so far at this time.
};

}  // namespace etalon::backup
