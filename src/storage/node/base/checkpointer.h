// Decides when to checkpoint a replica's store, and tracks the log index that the latest completed
// checkpoint covers. The log may be trimmed up to that index. Core executor only.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "common/ids.h"
#include "common/logger.h"
#include "common/status.h"
#include "common/unique_function.h"
#include "engine/store/store.h"
#include "env/clock.h"
#include "env/task_scope.h"

namespace etalon::storage {

class Checkpointer {
 public:
  // A store that a disk error stopped resumes only after a successful checkpoint, so an unhealthy
  // store is checkpointed this often. One that is only behind delays the checkpoint itself.
  static constexpr Duration kHealEvery = std::chrono::seconds(1);

  // If any entry was applied since the last checkpoint, the next one is due at either limit.
  struct Limits {
    std::uint64_t applied_bytes = 0;
    Duration interval{};
  };
  // Between two thirds and all of `interval`. Replicas often start together, and a quorum hides a
  // busy replica only if the others checkpoint at other times.
  static Duration StaggeredInterval(Duration interval, MemberId member);

  // `fatal` is called for a DATA_LOSS other than CORRUPT. Other failures are logged.
  Checkpointer(const Clock& clock, Logger& log, Limits limits,
               UniqueFunction<void(const Status&)> fatal);

  // Switches to `store`, which is durable up to `index`. A checkpoint of the previous store that is
  // still in progress no longer counts. Required before Begin and BeginIfDue.
  void SetStore(store::Store& store, LogIndex index);
  void OnApplied(std::uint64_t entry_bytes) { applied_bytes_ += entry_bytes; }
  void SetAppliedBytesLimit(std::uint64_t bytes) { limits_.applied_bytes = bytes; }

  // `applied` is the index of the last entry that the store contains.
  void BeginIfDue(LogIndex applied);
  // Begins a checkpoint even if one is in progress. `done` may be null, and is dropped if the
  // checkpointer or the store is destroyed first.
  void Begin(LogIndex applied, store::Store::Done done);

  LogIndex index() const { return index_; }

 private:
  void OnFinished(const store::Store* store, LogIndex applied, const Status& status);

  const Clock& clock_;
  Logger& log_;
  Limits limits_;
  UniqueFunction<void(const Status&)> fatal_;
  store::Store* store_ = nullptr;
  LogIndex index_;
  bool in_progress_ = false;
  SteadyTime began_at_;
  std::uint64_t applied_bytes_ = 0;  // Since `began_at_`.
  std::string last_error_;           // Empty if the last checkpoint succeeded.
  TaskScope tasks_;
};

}  // namespace etalon::storage
