// A simulated collection that has abandoned shard 0, for tests of the refill.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "backup/testing/backups.h"
#include "repair/cluster.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {

// Deletes shard 0 and removes it from the topology. False if the others do not apply that.
bool AbandonFirstShard(Cluster& cluster);

// The fields that a backup of this collection has in common with it.
backup::Manifest ManifestFor(const Cluster& cluster);

// Includes the records of buckets that the replica does not serve.
backup::Records StoredRecords(const storage::Shard& replica);

// Lets a repair or a refill call the leaders. The world goes on while it waits.
class LeaderPort final : public repair::Cluster {
 public:
  // Runs before each request that changes a shard. If it fails, the request is still sent, but its
  // response is lost.
  using Hook = std::function<Status(int shard, const v1::AdminRequest& request)>;

  explicit LeaderPort(sim::Cluster& cluster) : cluster_(cluster) {}

  void SetHook(Hook hook) { hook_ = std::move(hook); }

  Result<std::vector<ShardUid>> ListShards() override;
  v1::AdminResponse CallLeader(ShardUid shard, const v1::AdminRequest& request) override;
  SteadyTime Now() override { return cluster_.world().now(); }
  void Sleep(Duration duration) override { cluster_.world().RunFor(duration); }

 private:
  sim::Cluster& cluster_;
  Hook hook_;
};

}  // namespace etalon::sim
