#include "engine/transfer/rate.h"

#include <algorithm>
#include <cmath>

namespace etalon::transfer {
namespace {

double Seconds(Duration d) { return std::chrono::duration<double>(d).count(); }

Duration FromSeconds(double seconds) {
  constexpr double kLongest = 1e9;
  return std::chrono::duration_cast<Duration>(
      std::chrono::duration<double>(std::min(seconds, kLongest)));
}

}  // namespace

void RateMeter::OnAcknowledged(std::uint64_t bytes, const Mark& mark, SteadyTime now) {
  delivered_ += bytes;
  const std::uint64_t during = delivered_ - mark.delivered;
  if (during < kEnough || now <= mark.sent_at) return;
  const double sample = static_cast<double>(during) / Seconds(now - mark.sent_at);
  // The first pieces of a window say too little: up at once, down slowly.
  rate_ = measured_ ? std::max(sample, 0.75 * rate_ + 0.25 * sample) : sample;
  measured_ = true;
}

Duration RateMeter::TimeFor(std::uint64_t bytes) const {
  return FromSeconds(static_cast<double>(bytes) / rate_);
}

}  // namespace etalon::transfer
