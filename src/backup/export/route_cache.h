// A copy of a router's table. It lets an export pass over unavailable buckets without waiting for
// the timeout of each.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "backup/comparison_gate.h"
#include "backup/routers.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

// All other methods require a successful Refresh. Threads: one at a time.
class RouteCache {
 public:
  // Chooses a router again and returns the shards as it sees them. It copies the table only if
  // some bucket is unavailable or a shard is excluded.
  Result<std::vector<ComparisonGate::Shard>> Refresh(Routers& routers);

  // Makes Check fail with `why` for the buckets of a shard, or for all if `shard` is 0. Returns
  // false if that was so already. Otherwise it takes full effect with the next Refresh.
  bool Exclude(std::uint64_t shard, const Status& why);
  // The same for the shard that owns `value` at the next Refresh.
  void ExcludeOwnerOf(RoutingValue value) { unresponsive_.push_back(value); }
  void ClearExclusions() { excluded_.clear(); }

  // Fails if a call for the routing value is known to be futile.
  Status Check(RoutingValue value) const;
  BucketId BucketOf(RoutingValue value) const;
  std::uint32_t bucket_count() const { return bucket_count_; }

 private:
  Status CopyTable(Routers& routers);

  std::uint32_t bucket_count_ = 0;
  std::uint8_t level_ = 0;
  std::vector<std::uint64_t> owners_;       // By bucket number, or empty. An unknown owner is 0.
  std::map<std::uint64_t, Status> shards_;  // Whether each has a leader.
  std::map<std::uint64_t, Status> excluded_;
  std::vector<RoutingValue> unresponsive_;
};

}  // namespace etalon::backup
