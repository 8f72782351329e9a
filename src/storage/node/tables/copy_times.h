// Finds the replica of a target that delays a move, from how long each takes to copy the tables.
// Only the status depends on it. Pure: the caller passes the time.
#pragma once

#include <map>

#include "common/time.h"
#include "env/transport.h"

namespace etalon::storage {

class CopyTimes {
 public:
  // The replica could copy a table from `since` on. Now it has it, or the leader waits no longer.
  void OnCopied(const NodeName& replica, SteadyTime since, SteadyTime now);
  // The replica that copies for most of the time, and over twice as long as another. Empty if
  // there is none.
  NodeName Slowest(SteadyTime now) const;

 private:
  // Sums in which older tables count for less.
  struct Usage {
    Duration copying{};
    Duration elapsed{};
    SteadyTime copied_at;

    double share() const;
  };

  std::map<NodeName, Usage> replicas_;
};

}  // namespace etalon::storage
