// Takes replicas on blank disks into their shards, where no operator does: the disk that is lost
// leaves the members, the new one joins as a learner and becomes a voter.
#pragma once

#include <set>

#include "sim/collection.h"

namespace etalon::sim {

class Repairs {
 public:
  // Lives as long as its world runs.
  explicit Repairs(Collection& collection) : collection_(collection) {}
  // The replica came back on another disk, or will.
  void Begin(const NodeName& replica);
  bool Busy(int shard) const;

 private:
  void Continue(const NodeName& replica);
  // Asks for the next change of members; false: there is none left.
  bool Ask(const NodeName& replica);

  Collection& collection_;
  std::set<NodeName> open_;
};

}  // namespace etalon::sim
