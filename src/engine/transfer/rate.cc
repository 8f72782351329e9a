#include "engine/transfer/rate.h"

#include <algorithm>
#include <chrono>

namespace etalon::transfer {

void RateMeter::OnAcknowledged(std::uint64_t bytes, const Mark& mark, SteadyTime now) {
  delivered_ += bytes;
  const std::uint64_t during = delivered_ - mark.delivered;
  if (during < kEnough || now <= mark.sent_at) return;
  const std::chrono::duration<double> elapsed = now - mark.sent_at;
  const double sample = static_cast<double>(during) / elapsed.count();
  // The first pieces of a window say too little: up at once, down slowly.
  rate_ = measured_ ? std::max(sample, 0.75 * rate_ + 0.25 * sample) : sample;
  measured_ = true;
}

}  // namespace etalon::transfer
