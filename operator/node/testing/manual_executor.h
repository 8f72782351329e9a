// An executor and its clock, which a test advances by hand.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "common/time.h"
#include "env/clock.h"
#include "env/executor.h"

namespace etalon::controller::testing {

class ManualExecutor final : public Executor, public Clock {
 public:
  void Post(Task task) override { PostAt(now_, std::move(task)); }
  TimerId PostAt(SteadyTime when, Task task) override {
    tasks_.emplace(std::pair(std::max(when, now_), ++next_), std::move(task));
    return next_;
  }
  void Cancel(TimerId timer) override {
    for (auto it = tasks_.begin(); it != tasks_.end(); ++it) {
      if (it->first.second == timer) {
        tasks_.erase(it);
        return;
      }
    }
  }
  SteadyTime Now() const override { return now_; }
  void RunUntil(SteadyTime until) {
    while (!tasks_.empty() && tasks_.begin()->first.first <= until) {
      now_ = std::max(now_, tasks_.begin()->first.first);
      Task task = std::move(tasks_.begin()->second);
      tasks_.erase(tasks_.begin());
      task();
    }
    now_ = until;
  }
  // Time passes while no task runs.
  void Suspend(Duration duration) { now_ += duration; }

 private:
  SteadyTime now_ = SteadyTime(std::chrono::hours(1));
  TimerId next_ = 0;
  std::map<std::pair<SteadyTime, TimerId>, Task> tasks_;
};

}  // namespace etalon::controller::testing
