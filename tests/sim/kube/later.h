#pragma once

#include <memory>
#include <utility>

#include "env/clock.h"
#include "env/executor.h"

namespace etalon::sim {

// Tasks that run later, unless this is destroyed before.
class Later {
 public:
  Later(const Clock& clock, Executor& executor) : clock_(clock), executor_(executor) {}
  Later(const Later&) = delete;
  Later& operator=(const Later&) = delete;

  SteadyTime now() const { return clock_.Now(); }
  void At(SteadyTime when, Task task) {
    executor_.PostAt(when, [alive = alive(), task = std::move(task)]() mutable {
      if (!alive.expired()) task();
    });
  }
  void In(Duration delay, Task task) { At(now() + delay, std::move(task)); }

  // Expires with this: for whoever calls something that may destroy it.
  std::weak_ptr<const void> alive() const { return alive_; }

 private:
  const Clock& clock_;
  Executor& executor_;
  const std::shared_ptr<const void> alive_ = std::make_shared<char>();
};

}  // namespace etalon::sim
