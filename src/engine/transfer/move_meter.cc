#include "engine/transfer/move_meter.h"

#include <algorithm>
#include <cmath>

namespace etalon::transfer {
namespace {

// The time constant of the rate's moving average. A table can be 2 s worth of data.
constexpr double kAveragedSeconds = 10;
// A cause is reported for this long after its last sign, which covers the copy of a table.
constexpr Duration kCauseLasts = std::chrono::seconds(5);
// This covers the longest pause between two attempts to open a transfer, and the second attempt.
constexpr Duration kUnresponsiveLasts = std::chrono::seconds(15);
constexpr Duration kLongestGapInMove = std::chrono::seconds(2);
// A move that reaches this share of the rate limit would gain little from anything else.
constexpr double kShareOfRateLimit = 0.8;
// Under a lower limit the reads can be seconds apart, so the average rate says little.
constexpr std::uint64_t kLowRateLimit = 1U << 20U;

// The share of a past sample that still counts after `elapsed`.
double WeightAfter(Duration elapsed) {
  return std::exp(-std::chrono::duration<double>(elapsed).count() / kAveragedSeconds);
}

}  // namespace

bool MoveMeter::IsMoving(SteadyTime now) const {
  return active_ || ended_ > now - kLongestGapInMove;
}

void MoveMeter::SetActive(bool active, SteadyTime now) {
  if (active == active_) return;
  if (!IsMoving(now)) {
    bytes_ = 0;
    began_ = delivered_at_ = now;
    yielded_at_ = slow_at_ = SteadyTime::min();
  }
  active_ = active;
  if (!active) ended_ = now;
}

void MoveMeter::OnDelivered(std::uint64_t bytes, SteadyTime now) {
  bytes_ = bytes_ * WeightAfter(now - delivered_at_) + static_cast<double>(bytes);
  delivered_at_ = now;
}

void MoveMeter::OnSlowReplica(const std::string& replica, SteadyTime now) {
  if (replica.empty()) return;
  slow_replica_ = replica;
  slow_at_ = now;
}

void MoveMeter::OnUnresponsive(const std::string& target, SteadyTime now) {
  unresponsive_ = target;
  unresponsive_until_ = now + kUnresponsiveLasts;
}

void MoveMeter::OnOpened(const std::string& target) {
  if (target == unresponsive_) unresponsive_until_ = SteadyTime::min();
}

double MoveMeter::BytesPerSecond(SteadyTime now) const {
  // The first chunks of a move do not wait for the rate limit, so they count for a whole second.
  const Duration elapsed = std::max<Duration>(now - began_, std::chrono::seconds(1));
  return bytes_ * WeightAfter(now - delivered_at_) /
         (kAveragedSeconds * (1 - WeightAfter(elapsed)));
}

std::optional<v1::MoveStatus> MoveMeter::Describe(SteadyTime now, const MovePace& pace,
                                                  const std::string& stalled) const {
  const bool unresponsive = now < unresponsive_until_;
  if (!IsMoving(now) && !unresponsive) return std::nullopt;
  const double rate = BytesPerSecond(now);
  const std::uint64_t limit = pace.limit();
  v1::MoveStatus status;
  status.set_bytes_per_second(static_cast<std::uint64_t>(rate));
  if (!stalled.empty() || unresponsive) {
    status.set_limit(v1::MoveStatus::TARGET);
    status.set_name(stalled.empty() ? unresponsive_ : stalled);
  } else if (limit != 0 && (rate >= kShareOfRateLimit * static_cast<double>(limit) ||
                            (limit < kLowRateLimit && pace.bucket().due() > now))) {
    status.set_limit(v1::MoveStatus::RATE_LIMIT);
  } else if (slow_at_ > now - kCauseLasts) {
    status.set_limit(v1::MoveStatus::REPLICA);
    status.set_name(slow_replica_);
  } else if (yielded_at_ > now - kCauseLasts) {
    status.set_limit(v1::MoveStatus::CALLS);
  }
  return status;
}

}  // namespace etalon::transfer
