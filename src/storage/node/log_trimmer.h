// Removes particular segments from a replica's log ahead of its ordinary retention: damaged ones,
// and those that a purge must remove. Core executor only.
#pragma once

#include <cstdint>
#include <string>

#include "storage/node/base/checkpointer.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/membership/replica_state.h"

namespace etalon::storage {

class LogTrimmer {
 public:
  // The references must outlive the instance. Both calls need a formed replica.
  LogTrimmer(const NodeResources& node, const ReplicaState& replica, Checkpointer& checkpointer)
      : node_(node), replica_(replica), checkpointer_(checkpointer) {}

  // Takes the next step towards removing this segment and all before it. Returns what that waits
  // for, or an empty string once the files are gone.
  std::string Remove(std::uint32_t segment);
  // Removes a damaged segment, if there is one.
  void OnTick();

 private:
  const NodeResources node_;
  const ReplicaState& replica_;
  Checkpointer& checkpointer_;
  SteadyTime next_checkpoint_at_ = SteadyTime::min();
  std::uint32_t damaged_ = 0;  // As of the last tick.
};

}  // namespace etalon::storage
