// Reads what a write needs before it is proposed. A committed write that no replica can apply stops
// all later ones, so a leader that has no undamaged successor rejects it instead. Core executor
// only.
#pragma once

#include <utility>

#include "common/status.h"
#include "common/unique_function.h"
#include "env/task_scope.h"
#include "storage/node/base/proposals.h"
#include "storage/node/base/replica_parts.h"

namespace etalon::storage {

class ReadCheck {
 public:
  // `ended` is called whenever a check that was pending has ended.
  ReadCheck(const ReplicaParts& parts, UniqueFunction<void()> ended)
      : context_(parts.context),
        replica_(parts.replica),
        admission_(parts.admission),
        ended_(std::move(ended)) {}

  // Does nothing unless WriteAdmission::MustCheckReads. It never waits for the disk.
  void Start(CallTicket& write);
  static bool IsPending(const CallTicket& write) { return write.readable && !*write.readable; }
  // Ok, or the DATA_LOSS that applying the write would meet.
  static Status Outcome(const CallTicket& write) {
    return write.readable ? write.readable->value_or(OkStatus()) : OkStatus();
  }

 private:
  ReplicaContext& context_;
  const ReplicaView& replica_;
  const WriteAdmission& admission_;
  UniqueFunction<void()> ended_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
