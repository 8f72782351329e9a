// Admin.Functions with modules to check: loads them in the read pool, one set at a time.
#pragma once

#include "common/status.h"
#include "common/unique_function.h"
#include "env/clock.h"
#include "env/read_pool.h"
#include "env/task_scope.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::storage {

class FunctionChecks {
 public:
  using Done = UniqueFunction<void(Result<v1::FunctionSet>)>;

  // Both outlive the instance, and `clock` also the pool's jobs.
  FunctionChecks(const Clock& clock, ReadPool& pool) : clock_(clock), pool_(pool) {}

  // Returns `set` with its declarations, or INVALID_ARGUMENT/INVALID_CFG. UNAVAILABLE while another
  // check runs. `done` is dropped if this object ends first.
  void Check(v1::FunctionSet set, Done done);

 private:
  const Clock& clock_;
  ReadPool& pool_;
  bool running_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::storage
