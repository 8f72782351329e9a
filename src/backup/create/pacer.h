// Keeps a backup within its rate limit, and decides whether it has the time to yield to clients.
// The storages slow the reads that yield (docs/internals/background-work.md).
#pragma once

#include <cstdint>
#include <mutex>

#include "backup/create/create.h"
#include "backup/runtime.h"
#include "common/time.h"
#include "common/token_bucket.h"

namespace etalon::backup {

// Threads: any.
class Pacer {
 public:
  // `runtime` must outlive it. Without a rate limit, it never waits.
  Pacer(Runtime& runtime, const CreateOptions& options)
      : runtime_(runtime), deadline_(options.deadline) {
    bucket_.SetRate(options.bytes_per_second, started_);
  }

  // Waits as needed after `bytes` were read.
  void Wait(std::uint64_t bytes) {
    std::unique_lock lock(mutex_);
    const SteadyTime now = runtime_.Now();
    bucket_.Spend(bytes, now);
    const Duration wait = bucket_.due() - now;
    lock.unlock();
    if (wait > Duration::zero()) runtime_.Sleep(wait);
  }
  // Whether the backup may be slowed for clients when `fraction` of it is done. Slower clients are
  // better than no backup. The schedule ends well before the deadline, as buckets differ in size.
  bool Yields(double fraction) const {
    return bucket_.rate() != 0 && runtime_.Now() - started_ <= deadline_ * (0.05 + 0.45 * fraction);
  }

 private:
  Runtime& runtime_;
  const Duration deadline_;
  const SteadyTime started_ = runtime_.Now();
  std::mutex mutex_;  // Guards the bucket, apart from its rate, which never changes.
  TokenBucket bucket_;
};

}  // namespace etalon::backup
