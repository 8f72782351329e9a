// The two copies of what moves. When the source has given a set of buckets up, and the target has
// all of it but does not serve it yet, nobody may write to it: both hold the same records.
// No record that has expired for the readers of the source may be alive at the target.
#pragma once

#include <set>
#include <string>

#include "sim/collection.h"

namespace etalon::sim {

class CopyWatch {
 public:
  explicit CopyWatch(Collection& collection) : collection_(collection) {}

  // To be called when a replica has applied something. Each transfer is compared once. What is
  // violated; empty: nothing.
  std::string Check(const storage::Shard& now);

 private:
  const storage::Shard* TargetOf(const bucket::Outgoing& transfer) const;

  Collection& collection_;
  std::set<TransferId> compared_;
};

}  // namespace etalon::sim
