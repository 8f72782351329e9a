// The clock, the log, the read pool and the loop, as the parts of one replica use them. Core
// executor only.
#pragma once

#include <utility>

#include "common/logger.h"
#include "common/time.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/read_pool.h"
#include "env/task_scope.h"

namespace etalon::storage {

// Its tasks are canceled when it is destroyed. A part that ends together with the context may
// therefore capture `this` in them.
class ReplicaContext {
 public:
  // The arguments must outlive the instance.
  ReplicaContext(const Clock& clock, Executor& core, ReadPool& readers, Logger& log)
      : clock_(clock), core_(core), readers_(readers), log_(log) {}

  SteadyTime Now() const { return clock_.Now(); }
  // The clock of Now, for jobs of the pool. It outlives them.
  const Clock& TimeSource() const { return clock_; }
  Logger& Log() { return log_; }
  ReadPool& Readers() { return readers_; }

  // Runs `task` once after everything that is queued on the core executor now.
  template <typename Callback>
  void Later(Callback task) {
    core_.Post(tasks_.Bind(std::move(task)));
  }
  // Runs `task` at that time.
  template <typename Callback>
  void LaterAt(SteadyTime when, Callback task) {
    core_.PostAt(when, tasks_.Bind(std::move(task)));
  }

 private:
  const Clock& clock_;
  Executor& core_;
  ReadPool& readers_;
  Logger& log_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
