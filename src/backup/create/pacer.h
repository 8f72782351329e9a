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
  Pacer(Runtime& runtime, const CreateOptions& options);

  // Waits as needed after `bytes` were read.
  void Wait(std::uint64_t bytes);
  // Whether the backup may be slowed for clients when `fraction` of it is done.
  bool Yields(double fraction) const;

 private:
  Runtime& runtime_;
  const bool limited_;
  const Duration deadline_;
  const SteadyTime started_ = runtime_.Now();

  std::mutex mutex_;  // Guards the bucket.
  TokenBucket bucket_;
};

}  // namespace etalon::backup
