// The collection that a backup is restored into.
#pragma once

#include <vector>

#include "backup/format/manifest.h"
#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::backup {

struct Destination {
  ShardFinder::TopologyPtr topology;
  // Of the first shard's leader. Empty if the topology is complete, which it is after a restore.
  v1::InfoResponse first;
};

// The failure of a restore into a collection that was not created for it.
Status NotNewCollection();

// Fails with NotNewCollection unless the topology is complete or the first shard awaits a restore.
Result<Destination> FindDestination(ShardFinder& finder, Runtime& runtime, Duration patience);

// FAILED_PRECONDITION if the collection cannot take the backup's records.
Status CheckCompatible(const Manifest& backup, const Destination& destination, bool skip_damaged);

// For a collection in service, into which nothing can be loaded, so this waits for no shard.
// Returns the states of the shards that were restored, and fails with NotNewCollection if none was.
Result<std::vector<v1::RestoreState>> ReadEarlierRestore(ShardFinder& finder, Runtime& runtime);

// Makes the manifest describe what was restored. One without counts gets those of the shards.
void DescribeRestored(const std::vector<v1::RestoreState>& states, Manifest* manifest);

}  // namespace etalon::backup
