// Puts the steps of a restore into the leader's log. A large load becomes a table file, which is
// built once and which the replicas only ingest (docs/internals/tables.md). Core executor only.
#pragma once

#include <cstdint>

#include "env/env.h"
#include "env/task_scope.h"
#include "etalon/v1/log.pb.h"
#include "storage/node/shard.h"

namespace etalon::storage {

class RestoreSteps {
 public:
  using Done = UniqueFunction<void(Status)>;

  // Both must outlive the instance.
  RestoreSteps(Env& env, Shard& shard) : env_(env), shard_(shard) {}

  // The shard must have been created for a restore. `done` gets the outcome of the applied step.
  void Propose(v1::RestoreStep step, Done done);

 private:
  bool IsNext(std::uint64_t first_file) const;
  void BuildTable(v1::RestoreStep step, Done done);
  void ProposeTable(const v1::RestoreTable& command, Done done);

  Env& env_;
  Shard& shard_;
  bool preparing_ = false;  // A table is being built or staged.
  TaskScope tasks_;
};

}  // namespace etalon::storage
