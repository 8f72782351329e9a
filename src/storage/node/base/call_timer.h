// Records where the time of one call goes on a storage, for the router's log of slow calls.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/time.h"

namespace etalon::storage {

class CallTimer {
 public:
  // As in v1::CallTiming. A call starts in kQueue.
  enum class Stage : std::uint8_t { kQueue, kMove, kDisk, kFunction, kCommit };

  // Replies to faster calls carry no timing, so that most calls pay nothing for it.
  static constexpr Duration kReportFrom = std::chrono::milliseconds(10);

  CallTimer() = default;
  explicit CallTimer(SteadyTime arrived) : arrived_(arrived), since_(arrived) {}

  void Enter(Stage stage, SteadyTime now) {
    spent_[static_cast<std::size_t>(stage_)] += now - since_;
    since_ = now;
    stage_ = stage;
  }
  Stage stage() const { return stage_; }
  SteadyTime arrived() const { return arrived_; }
  // The time in queues, disk reads and commits, which background work can prolong.
  Duration Waited(SteadyTime now) const {
    return now - arrived_ - Spent(Stage::kMove, now) - Spent(Stage::kFunction, now);
  }
  // Adds the field `timing` to a serialized v1::CallReply, unless the call took under kReportFrom.
  void AddTo(std::string* reply, SteadyTime now) const;

 private:
  Duration Spent(Stage stage, SteadyTime now) const;

  std::array<Duration, static_cast<std::size_t>(Stage::kCommit) + 1> spent_ = {};
  SteadyTime arrived_;
  SteadyTime since_;
  Stage stage_ = Stage::kQueue;
};

}  // namespace etalon::storage
