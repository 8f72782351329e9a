#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace etalon::rpc {

// Bounds what is in flight: calls, or whatever else each of them weighs.
class Window {
 public:
  explicit Window(std::size_t size) : free_(size), size_(size) {}
  // Waits until there is room. What weighs more than the whole window goes in alone.
  void Enter(std::size_t weight = 1) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return free_ >= Bounded(weight); });
    free_ -= Bounded(weight);
  }
  void Leave(std::size_t weight = 1) {
    // Notified under the lock: the window may end as soon as Drain returns.
    std::lock_guard lock(mutex_);
    free_ += Bounded(weight);
    changed_.notify_all();
  }
  // Waits until nothing is in flight.
  void Drain() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return free_ == size_; });
  }

 private:
  std::size_t Bounded(std::size_t weight) const { return weight < size_ ? weight : size_; }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t free_;
  const std::size_t size_;
};

}  // namespace etalon::rpc
