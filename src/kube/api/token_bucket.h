// How often something may happen: so many times a second, after a pause some more at once.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/time.h"

namespace etalon::kube {

class TokenBucket {
 public:
  // Neither may be 0.
  TokenBucket(std::uint32_t per_second, std::uint32_t burst)
      : each_(Duration(std::chrono::seconds(1)) / per_second), full_(each_ * burst) {}

  // False when there is none now; Next() tells when there will be.
  bool Take(SteadyTime now) {
    used_until_ = std::max(used_until_, now - full_);
    if (used_until_ + each_ > now) return false;
    used_until_ += each_;
    return true;
  }
  SteadyTime Next() const { return used_until_ + each_; }

 private:
  Duration each_;
  Duration full_;
  // A token came with every `each_`; those until here are spent.
  SteadyTime used_until_ = SteadyTime::min();
};

}  // namespace etalon::kube
