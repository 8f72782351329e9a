// How fast data goes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/time.h"

namespace etalon::transfer {

// Returns the lower of two rates, for which 0 means unlimited.
inline std::uint64_t LowerRate(std::uint64_t a, std::uint64_t b) {
  return a == 0 || b == 0 ? std::max(a, b) : std::min(a, b);
}

// Bytes per second that a stream gets through. What was acknowledged between the sending of a piece
// and its own acknowledgement, over that time: so a burst of acknowledgements is not taken for
// speed. Only samples of enough bytes count, as the others tell the latency; until the first one a
// rate is assumed.
class RateMeter {
 public:
  struct Mark {
    SteadyTime sent_at;
    std::uint64_t delivered = 0;
  };
  explicit RateMeter(double assumed) : rate_(assumed) {}
  Mark OnSent(SteadyTime now) const { return {now, delivered_}; }
  // `bytes` were acknowledged; `mark` is that of the last piece of them.
  void OnAcknowledged(std::uint64_t bytes, const Mark& mark, SteadyTime now);
  double bytes_per_second() const { return rate_; }

 private:
  static constexpr std::uint64_t kEnough = 64 << 10;

  double rate_;
  bool measured_ = false;
  std::uint64_t delivered_ = 0;
};

}  // namespace etalon::transfer
