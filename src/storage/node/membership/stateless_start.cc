#include "storage/node/membership/stateless_start.h"

#include <algorithm>

#include "storage/node/base/diverged_marker.h"

namespace etalon::storage {

bool MayStartWithoutState(const Status& failure, const NodeResources& node) {
  if (failure.reason() != Reason::kCorrupt || node.log.recovered().blank) return false;
  if (MayHaveDiverged(node.env.disk)) return false;
  const auto& shards = node.options.seed_topology.shards();
  return std::none_of(shards.begin(), shards.end(), [&](const v1::ShardInfo& shard) {
    return ShardUid(shard.uid()) == node.identity.shard && shard.replicas_size() == 1;
  });
}

Status RestartToLoadAgain(const Status& failure) {
  return Unavailable(Reason::kStorageIsDisabled,
                     "this replica has no undamaged leader, and restarts to try its store again: " +
                         failure.message());
}

}  // namespace etalon::storage
