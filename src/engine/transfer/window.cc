#include "engine/transfer/window.h"

#include <algorithm>

namespace etalon::transfer {
namespace {

constexpr Duration kMaxQueueing = std::chrono::milliseconds(25);
constexpr Duration kPeriod = std::chrono::minutes(1);

}  // namespace

Window::Window(std::uint64_t largest_chunk, std::uint64_t most, Duration queueing)
    : largest_chunk_(static_cast<double>(largest_chunk)),
      least_(2 * std::max(largest_chunk_ / 4, 1.0)),
      most_(std::max(static_cast<double>(most), least_)),
      queueing_(queueing),
      size_(least_) {}

std::uint64_t Window::chunk() const {
  return static_cast<std::uint64_t>(std::min(size_ / 2, largest_chunk_));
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
  // Up by the smallest chunk in the time of a window at most, down by half of it.
  const double acknowledged = static_cast<double>(bytes);
  const double change = std::max(off * acknowledged * (least_ / 2) / size_, -acknowledged / 2);
  size_ = std::clamp(size_ + change, least_, most_);
}

}  // namespace etalon::transfer
