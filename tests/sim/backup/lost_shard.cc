#include "sim/backup/lost_shard.h"

#include <chrono>

#include "engine/store/keys.h"
#include "storage/node/admin.h"

namespace etalon::sim {

bool AbandonFirstShard(Cluster& cluster) {
  cluster.DeleteShard(0);
  cluster.mutable_topology().mutable_shards()->DeleteSubrange(0, 1);
  cluster.mutable_topology().add_removed_shards(Cluster::Uid(0).value());
  cluster.settings().mutable_shards()->DeleteSubrange(0, 1);
  return cluster.ApplyTopology(std::chrono::seconds(30));
}

backup::Manifest ManifestFor(const Cluster& cluster) {
  const v1::Topology& topology = cluster.topology();
  return {.collection = kCollection,
          .bucket_count = topology.bucket_count(),
          .shard_by = topology.shard_by(),
          .spaces = {topology.spaces().begin(), topology.spaces().end()}};
}

backup::Records StoredRecords(const storage::Shard& replica) {
  backup::Records records;
  const store::KeyRange all = store::DataRange();
  const auto snapshot = replica.store().NewSnapshot();
  for (const auto it = snapshot->NewIterator(all.begin, all.end); it->Valid(); it->Next()) {
    records.emplace(it->key(), it->value());
  }
  return records;
}

Result<std::vector<ShardUid>> LeaderPort::ListShards() {
  return std::vector{sim::Cluster::Uid(cluster_.shards().front())};
}

v1::AdminResponse LeaderPort::CallLeader(ShardUid shard, const v1::AdminRequest& request) {
  const auto number = static_cast<int>(shard.value() - sim::Cluster::Uid(0).value());
  const bool changes = request.has_restore() || request.has_release_quarantine();
  const Status delivered = hook_ && changes ? hook_(number, request) : OkStatus();
  // A change is sent once. Queries are repeated, or few surveys would survive a rough network.
  const auto response =
      cluster_.AskShard(number, request, std::chrono::milliseconds(changes ? 400 : 3000));
  if (!delivered.ok()) return storage::AdminFailure(delivered);
  return response.value_or(
      storage::AdminFailure(Unavailable(Reason::kNonMaster, "no leader responds")));
}

}  // namespace etalon::sim
