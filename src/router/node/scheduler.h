// A node's two tasks on its executor: one timer, and the flush at the end of a turn. Neither runs
// inside a method of this class, or after its destruction.
#pragma once

#include <functional>

#include "common/time.h"
#include "env/executor.h"
#include "env/task_scope.h"

namespace etalon::router {

class Scheduler {
 public:
  Scheduler(Executor& core, std::function<void()> on_timer, std::function<void()> on_flush);
  ~Scheduler();
  Scheduler(const Scheduler&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;

  // The timer fires once, at `next` or earlier.
  void Arm(SteadyTime next);
  // All requests before the flush starts share one flush.
  void ScheduleFlush() {
    if (!flush_posted_) PostFlush();
  }
  bool flush_posted() const { return flush_posted_; }

 private:
  void PostFlush();

  Executor& core_;
  const std::function<void()> on_timer_;
  const std::function<void()> on_flush_;
  Executor::TimerId timer_ = 0;
  SteadyTime armed_ = SteadyTime::max();
  bool flush_posted_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::router
