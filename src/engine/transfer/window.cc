#include "engine/transfer/window.h"

#include <algorithm>

namespace etalon::transfer {
namespace {

constexpr Duration kMaxQueueing = std::chrono::milliseconds(25);
constexpr Duration kPeriod = std::chrono::minutes(1);
constexpr Duration kMaxCopyInterval = std::chrono::milliseconds(100);
// The share follows the mean delay of many chunks, and the bound limits the effect of an outlier.
constexpr double kShareGain = 1.0 / 64;
constexpr double kMinOffTarget = -4;

}  // namespace

Window::Window(std::uint64_t largest_chunk, std::uint64_t most, Duration queueing,
               double least_share)
    : largest_chunk_(static_cast<double>(largest_chunk)),
      least_(2 * std::max(largest_chunk_ / 4, 1.0)),
      most_(std::max(static_cast<double>(most), least_)),
      queueing_(queueing),
      least_share_(least_share),
      size_(least_) {}

std::uint64_t Window::chunk() const {
  return static_cast<std::uint64_t>(std::min(size_ / 2, largest_chunk_));
}

Duration Window::CopyInterval(std::uint64_t bytes) const {
  if (share_ >= 1) return Duration::zero();
  const double round_trips = static_cast<double>(bytes) / (least_ * share_);
  return std::min(std::chrono::duration_cast<Duration>(target_rtt_ * round_trips),
                  kMaxCopyInterval);
}

void Window::Acknowledge(std::uint64_t bytes, SteadyTime now) {
  under_way_ -= bytes;
  acknowledged_at_ = now;
}

void Window::OnSilence() { size_ = std::max(size_ / 2, least_); }

void Window::OnDelay(std::uint64_t bytes, Duration took, SteadyTime now) {
  if (now >= period_end_) {
    shortest_before_ = shortest_;
    shortest_ = Duration::max();
    period_end_ = now + kPeriod;
  }
  shortest_ = std::min(shortest_, took);
  const Duration base = std::min(shortest_, shortest_before_);
  const Duration queueing = took - base;
  // A chunk waits for a sync that is under way, so a slow disk alone adds up to its own delay.
  const Duration target = std::clamp(base, queueing_, kMaxQueueing);
  const double off =
      1.0 - static_cast<double>(queueing.count()) / static_cast<double>(target.count());
  target_rtt_ = base + target;
  if (size_ <= least_ && (off < 0 || share_ < 1)) {
    share_ = std::clamp(share_ + kShareGain * std::max(off, kMinOffTarget), least_share_, 1.0);
    return;
  }
  // Up by the smallest chunk in the time of a window at most, down by half of it.
  const double acknowledged = static_cast<double>(bytes);
  const double change = std::max(off * acknowledged * (least_ / 2) / size_, -acknowledged / 2);
  size_ = std::clamp(size_ + change, least_, most_);
}

}  // namespace etalon::transfer
