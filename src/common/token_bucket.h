// Limits a rate of bytes. A piece of any size may pass, and is paid for afterwards. Pure: the
// caller passes the time.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/time.h"

namespace etalon {

// A rate of 0 means unlimited.
inline Duration TimeAtRate(double bytes, std::uint64_t rate) {
  const std::chrono::duration<double> time(rate == 0 ? 0 : bytes / static_cast<double>(rate));
  return std::chrono::duration_cast<Duration>(time);
}

class TokenBucket {
 public:
  // Unused time is made up for this long.
  static constexpr Duration kBurst = std::chrono::milliseconds(100);

  // The bytes that are still unpaid are paid at the new rate.
  void SetRate(std::uint64_t rate, SteadyTime now) {
    if (rate == rate_) return;
    const std::chrono::duration<double> owed = std::max(due_, now) - now;
    due_ = now + TimeAtRate(owed.count() * static_cast<double>(rate_), rate);
    rate_ = rate;
  }
  void Spend(std::uint64_t bytes, SteadyTime now) {
    due_ = std::max(due_, now - kBurst) + TimeAtRate(static_cast<double>(bytes), rate_);
  }
  void Refund(std::uint64_t bytes) { due_ -= TimeAtRate(static_cast<double>(bytes), rate_); }
  // Drops the bytes that would still be unpaid at `time`.
  void ForgiveAfter(SteadyTime time) { due_ = std::min(due_, time); }

  std::uint64_t rate() const { return rate_; }
  // When the next piece may pass.
  SteadyTime due() const { return due_; }

 private:
  std::uint64_t rate_ = 0;
  SteadyTime due_ = SteadyTime::min();
};

}  // namespace etalon
