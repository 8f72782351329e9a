// Measures the outgoing transfers of one shard for its status: their rate, and what limits it. No
// decision depends on it. Pure: the caller passes the time.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "common/time.h"
#include "engine/transfer/move_pace.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::transfer {

// A target that has acknowledged nothing for this long has stalled.
inline constexpr Duration kStallTime = std::chrono::seconds(5);

class MoveMeter {
 public:
  // Takes whether the shard has outgoing transfers. Those with short gaps count as one move.
  void SetActive(bool active, SteadyTime now);
  // The target has acknowledged this many bytes of keys and values.
  void OnDelivered(std::uint64_t bytes, SteadyTime now);
  // A part of the copy is slowed in favor of calls.
  void OnYield(SteadyTime now) { yielded_at_ = now; }
  // Takes the replica that delays the tables according to a target, or an empty name.
  void OnSlowReplica(const std::string& replica, SteadyTime now);
  // No transfer could be opened, because `target` did not respond. It counts as stalled until a
  // transfer to it is opened, or until the attempts cease.
  void OnUnresponsive(const std::string& target, SteadyTime now);
  void OnOpened(const std::string& target);

  // `stalled` is the name of a target that has stalled, or empty. Returns nothing between moves.
  std::optional<v1::MoveStatus> Describe(SteadyTime now, const MovePace& pace,
                                         const std::string& stalled) const;

 private:
  bool IsMoving(SteadyTime now) const;
  double BytesPerSecond(SteadyTime now) const;

  bool active_ = false;
  SteadyTime began_;
  SteadyTime ended_ = SteadyTime::min();
  double bytes_ = 0;  // They decay exponentially. This is their value at `delivered_at_`.
  SteadyTime delivered_at_;
  SteadyTime yielded_at_ = SteadyTime::min();
  std::string slow_replica_;
  SteadyTime slow_at_ = SteadyTime::min();
  std::string unresponsive_;
  SteadyTime unresponsive_until_ = SteadyTime::min();
};

}  // namespace etalon::transfer
