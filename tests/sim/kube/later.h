#pragma once

#include <utility>

#include "env/clock.h"
#include "env/executor.h"
#include "env/task_scope.h"

namespace etalon::sim {

// Tasks that run later, unless this is destroyed before.
class Later {
 public:
  Later(const Clock& clock, Executor& executor) : clock_(clock), executor_(executor) {}
  Later(const Later&) = delete;
  Later& operator=(const Later&) = delete;

  SteadyTime now() const { return clock_.Now(); }
  void At(SteadyTime when, Task task) { executor_.PostAt(when, tasks_.Bind(std::move(task))); }
  void In(Duration delay, Task task) { At(now() + delay, std::move(task)); }

  // The token is canceled when this object is destroyed. Check it after a call that may do that.
  TaskScope::Token token() const { return tasks_.token(); }

 private:
  const Clock& clock_;
  Executor& executor_;
  TaskScope tasks_;
};

}  // namespace etalon::sim
