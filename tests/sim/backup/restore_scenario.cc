// A backup with buckets of several levels and other space numbers is restored while everything
// fails: responses are lost, old requests arrive again, and the restoring program is restarted.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "backup/restore/restore.h"
#include "backup/testing/backups.h"
#include "backup/testing/memory_object_store.h"
#include "engine/store/keys.h"
#include "sim/backup/program.h"
#include "sim/checkers/table_checks.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"

namespace etalon::sim {
namespace {

struct DrawnBackup {
  backup::Manifest manifest;
  std::vector<BucketId> buckets;
  backup::Records records;
  backup::Records restored;  // The same, with the space numbers of the new collection.
};

DrawnBackup DrawBackup(Random& random, const v1::Topology& target) {
  const std::uint32_t count = target.bucket_count();
  DrawnBackup drawn;
  drawn.manifest = {
      .collection = CollectionId(0x01d), .bucket_count = count, .shard_by = target.shard_by()};
  drawn.manifest.packed = random.Chance(2, 3);
  const bool reversed = random.Chance(1, 2);
  for (v1::Space space : target.spaces()) {
    if (reversed) space.set_number(1000 - space.number());
    drawn.manifest.spaces.push_back(space);
  }
  for (std::uint32_t base = 0; base < count; ++base) {
    const auto level = static_cast<std::uint8_t>(random.Below(3));
    for (std::uint32_t n = base; n < count << level; n += count) {
      drawn.buckets.push_back({level, n});
    }
  }
  // Some backups are so small that a shard gets nothing.
  for (std::uint64_t i = random.Chance(1, 8) ? random.Below(3) : 150; i > 0; --i) {
    const RoutingValue value(random.Below(40));
    const auto space = static_cast<int>(random.Below(drawn.manifest.spaces.size()));
    const std::string sharding_key(random.Below(2), 's');
    const std::string key(random.Below(3), 'k');
    const auto key_in = [&](const v1::Space& numbered) {
      return store::DataKey(value, count, SpaceId(static_cast<std::uint16_t>(numbered.number())),
                            key, sharding_key);
    };
    drawn.records[key_in(drawn.manifest.spaces[space])] =
        drawn.restored[key_in(target.spaces(space))] = std::to_string(i);
  }
  return drawn;
}

// Fails if a record is on a shard that does not own it.
bool CollectRecords(Cluster& cluster, backup::Records* records) {
  const store::KeyRange all = store::DataRange();
  for (const int shard : cluster.shards()) {
    const storage::Shard& replica = *cluster.storage(shard, 0)->shard();
    const auto it = replica.store().NewSnapshot()->NewIterator(all.begin, all.end);
    for (; it->Valid(); it->Next()) {
      const RoutingValue value = store::RoutingValueOf(it->key(), cluster.bucket_count()).value();
      if (!replica.state().CheckRead(value, Epoch()).ok()) return false;
      records->emplace(it->key(), it->value());
    }
  }
  return true;
}

// A replica serves calls as soon as its restore is done.
std::string CheckRestoredReplicas(Cluster& cluster) {
  for (const NodeName& name : cluster.storages()) {
    const storage::Node* node = cluster.storage(name);
    if (node == nullptr || !node->Serving() || !node->shard()->formed()) continue;
    const bucket::StateMachine& state = node->shard()->state();
    const auto& restore = state.restore();
    if (!restore || restore->phase() != v1::RestoreState::DONE) continue;
    if (state.Checksum().value().records() != restore->total().records()) {
      return name + " has finished its restore without all records";
    }
  }
  return "";
}

}  // namespace

Outcome RunRestore(SimWorld& world) {
  using std::chrono::seconds;
  Random& random = world.random();
  ClusterOptions options;
  options.restore = true;
  options.bucket_count = 5;
  options.shards_with_buckets = 1 + static_cast<int>(random.Below(3));
  options.drift_ppm = RoughClocks(world);
  TakeRarePaths(world, &options.node);
  if (random.Chance(2, 3)) UseTinyTables(options.node);
  Cluster cluster(world, options);
  if (!cluster.Start(seconds(30)) || !cluster.FormShards(seconds(30))) {
    return Failed("the collection does not form");
  }
  cluster.StartRouters();
  RoughNetwork(world);
  for (const NodeName& name : cluster.storages()) {
    world.disk(name).SetReadLatency(Duration::zero(), std::chrono::milliseconds(random.Below(80)));
  }
  Chaos chaos(cluster, std::chrono::milliseconds(500));
  CheckedRun run(cluster);
  BackupProgram program(cluster);
  backup::MemoryObjectStore::Objects objects;
  backup::MemoryObjectStore store(objects);
  const DrawnBackup drawn = DrawBackup(random, cluster.topology());
  if (!WriteBackup(store, program, drawn.manifest, drawn.records, drawn.buckets, 3).ok()) {
    return Failed("the backup cannot be written");
  }

  chaos.Start();
  const SteadyTime faults_end = world.now() + seconds(30);
  program.SetHook([&](const NodeName& replica, const v1::AdminRequest& request) {
    if (world.now() > faults_end) chaos.Relent();
    if (world.now() > faults_end || !request.has_restore()) return OkStatus();
    if (const std::string why = CheckRestoredReplicas(cluster); !why.empty()) run.Fail(why);
    for (const int shard : cluster.shards()) {
      if (const std::string why = CheckTables(cluster, shard); !why.empty()) run.Fail(why);
    }
    (void)run.For(random.Between(Duration::zero(), std::chrono::milliseconds(200)));
    if (random.Chance(1, 5) && world.Act("repeat a step")) {
      world.After(random.Between(Duration::zero(), seconds(3)), [&cluster, replica, request] {
        cluster.Admin(replica, request, [](const v1::AdminResponse&) {});
      });
    }
    if (random.Chance(1, 10) && world.Act("restart the restore")) program.SetInterrupted(true);
    const bool lost = random.Chance(1, 10) && world.Act("lose a response");
    return lost ? DeadlineExceeded("the response was lost") : OkStatus();
  });
  int runs = 0;
  Status restored;
  // A restore does not start while faults have filled most disks of a shard.
  const auto awaits_space = [&] {
    return restored.code() == Code::kFailedPrecondition && restored.reason() == Reason::kDiskFull &&
           world.now() < faults_end + seconds(10) && run.For(seconds(1));
  };
  do {
    ++runs;
    program.SetInterrupted(false);
    const auto step_bytes = static_cast<std::uint32_t>(random.Below(400));
    restored = backup::RestoreBackup(program, store, program, {.step_bytes = step_bytes}).status();
  } while (restored.code() == Code::kCancelled || awaits_space());
  chaos.Relent();
  if (!restored.ok()) run.Fail("the restore fails: " + restored.ToString());

  cluster.mutable_topology().set_complete(true);
  if (run.For(seconds(10)) && !cluster.ApplyTopology(seconds(60))) {
    run.Fail("the collection cannot be completed");
  }
  backup::Records records;
  if (run.Conclude() && (!CollectRecords(cluster, &records) || records != drawn.restored)) {
    run.Fail("the restored records differ from those of the backup");
  }
  return run.Result(", " + std::to_string(records.size()) + " records in " + std::to_string(runs) +
                    " runs, " + std::to_string(chaos.kills()) + " kills");
}

}  // namespace etalon::sim
