#include "storage/node/base/call_timer.h"

#include "etalon/v1/call.pb.h"
#include "proto/elements.h"

namespace etalon::storage {

Duration CallTimer::Spent(Stage stage, SteadyTime now) const {
  const Duration before = spent_[static_cast<std::size_t>(stage)];
  return stage == stage_ ? before + (now - since_) : before;
}

void CallTimer::AddTo(std::string* reply, SteadyTime now) const {
  if (now - arrived_ < kReportFrom) return;
  const auto micros = [&](Stage stage) {
    return static_cast<std::uint64_t>(Spent(stage, now) / std::chrono::microseconds(1));
  };
  v1::CallTiming timing;
  timing.set_queue_micros(micros(Stage::kQueue));
  timing.set_move_micros(micros(Stage::kMove));
  timing.set_disk_micros(micros(Stage::kDisk));
  timing.set_function_micros(micros(Stage::kFunction));
  timing.set_commit_micros(micros(Stage::kCommit));
  AddElement(reply, v1::CallReply::kTimingFieldNumber, timing.SerializeAsString());
}

}  // namespace etalon::storage
