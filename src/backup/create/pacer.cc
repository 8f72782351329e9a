#include "backup/create/pacer.h"

namespace etalon::backup {

Pacer::Pacer(Runtime& runtime, const CreateOptions& options)
    : runtime_(runtime), limited_(options.bytes_per_second != 0), deadline_(options.deadline) {
  bucket_.SetRate(options.bytes_per_second, started_);
}

void Pacer::Wait(std::uint64_t bytes) {
  std::unique_lock lock(mutex_);
  const SteadyTime now = runtime_.Now();
  bucket_.Spend(bytes, now);
  const Duration wait = bucket_.due() - now;
  lock.unlock();
  if (wait > Duration::zero()) runtime_.Sleep(wait);
}

// Slower clients are better than no backup. The schedule ends well before the deadline, because
// buckets differ in size.
bool Pacer::Yields(double fraction) const {
  return limited_ && runtime_.Now() - started_ <= deadline_ * (0.05 + 0.45 * fraction);
}

}  // namespace etalon::backup
