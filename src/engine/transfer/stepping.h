// The two mechanisms that a driver needs to step a machine: a queue that serializes steps, and a
// timer for Output::wake_at. Core executor only.
#pragma once

#include <deque>
#include <utility>

#include "common/time.h"
#include "env/executor.h"

namespace etalon::transfer {

// An action of one step may produce input for the same or another machine. The queue delays that
// input until all actions of the current step have been executed.
class StepQueue {
 public:
  // Runs `step` now if no step is running, and otherwise after the steps that are already queued.
  template <class Step>
  void Run(Step step) {
    if (running_) {
      waiting_.emplace_back(std::move(step));
      return;
    }
    running_ = true;
    step();
    while (!waiting_.empty()) {
      Task next = std::move(waiting_.front());
      waiting_.pop_front();
      next();
    }
    running_ = false;
  }

 private:
  std::deque<Task> waiting_;
  bool running_ = false;
};

// A timer with at most one pending expiry. Destruction cancels it.
class WakeTimer {
 public:
  WakeTimer(Executor& executor, Task on_expiry)
      : executor_(executor), on_expiry_(std::move(on_expiry)) {}
  ~WakeTimer() { Set(SteadyTime::max()); }
  WakeTimer(const WakeTimer&) = delete;
  WakeTimer& operator=(const WakeTimer&) = delete;

  // Replaces the pending expiry. SteadyTime::max() only cancels it.
  void Set(SteadyTime when) {
    if (timer_ != 0) executor_.Cancel(std::exchange(timer_, 0));
    if (when == SteadyTime::max()) return;
    timer_ = executor_.PostAt(when, [this] {
      timer_ = 0;
      on_expiry_();
    });
  }

 private:
  Executor& executor_;
  Task on_expiry_;
  Executor::TimerId timer_ = 0;
};

}  // namespace etalon::transfer
