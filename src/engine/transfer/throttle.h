// Slows the writers of a transfer's buckets when they outrun the forwarding of their writes.
//
// Once the backlog has been too large for a while, writers may add one key for every two that are
// forwarded. The backlog then shrinks at any write rate, and the pauses stay short.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/time.h"

namespace etalon::transfer {

class Throttle {
 public:
  // A short burst is absorbed without slowing anyone.
  static constexpr Duration kPatience = std::chrono::milliseconds(250);

  // Returns whether writes must wait now. `behind`: the backlog is too large, and it is being
  // worked off. The counts of keys never decrease.
  bool Update(SteadyTime now, bool behind, std::uint64_t noted, std::uint64_t forwarded) {
    if (!behind) {
      behind_since_.reset();
    } else if (!behind_since_) {
      behind_since_ = now;
    }
    active_ = behind_since_ && now - *behind_since_ >= kPatience;
    if (!active_) {
      noted_before_ = noted;
      forwarded_before_ = forwarded;
    }
    return 2 * (noted - noted_before_) > forwarded - forwarded_before_;
  }

  bool active() const { return active_; }

 private:
  std::optional<SteadyTime> behind_since_;
  bool active_ = false;
  std::uint64_t noted_before_ = 0;
  std::uint64_t forwarded_before_ = 0;
};

}  // namespace etalon::transfer
