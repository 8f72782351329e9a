// Backups under writes, while buckets move, splits double the modulus, followers lag and everything
// fails. Each must have every record once, every transaction whole, and every earlier write.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "backup/create/create.h"
#include "backup/testing/backups.h"
#include "backup/testing/memory_object_store.h"
#include "engine/store/keys.h"
#include "sim/backup/program.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/splitting.h"
#include "sim/workloads/chains.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A transaction of Chains writes the same growing number to one key in these two spaces.
constexpr SpaceId kRowsSpace{1};
constexpr SpaceId kOtherSpace{2};
constexpr int kSplitsInBackups = 3;
constexpr int kBackupsInARun = 4;

using NumbersByKey = std::map<std::string, std::uint64_t>;

// Whatever a leader has applied is acknowledged, so a backup that begins now must have it.
// Followers can be ahead of a leader with a slow disk.
NumbersByKey AppliedNumbers(Cluster& cluster) {
  NumbersByKey numbers;
  const store::KeyRange all = store::DataRange();
  for (const NodeName& name : cluster.storages()) {
    const storage::Node* node = cluster.storage(name);
    if (node == nullptr || node->shard() == nullptr || !node->shard()->is_leader()) continue;
    const auto it = node->shard()->store().NewSnapshot()->NewIterator(all.begin, all.end);
    for (; it->Valid(); it->Next()) {
      if (store::ParseDataKey(it->key(), cluster.bucket_count())->space != kRowsSpace) continue;
      std::uint64_t& number = numbers[std::string(it->key())];
      number = std::max<std::uint64_t>(number, std::stoull(std::string(it->value())));
    }
  }
  return numbers;
}

// Returns what is wrong, or nothing.
std::string CheckBackedUpRecords(const backup::Records& records, const NumbersByKey& before,
                                 std::uint32_t bucket_count) {
  for (const auto& [key, number] : before) {
    const store::DataKeyParts parts = store::ParseDataKey(key, bucket_count).value();
    const std::string name(parts.key);
    const auto row = records.find(key);
    if (row == records.end()) return "the backup lacks " + name;
    if (std::stoull(row->second) < number) {
      return "the backup lacks write " + std::to_string(number) + " of " + name;
    }
    const auto other = records.find(store::RecordKey(std::string(parts.prefix), kOtherSpace, name));
    if (other == records.end() || other->second != row->second) {
      return "the backup has a part of a transaction of " + name;
    }
  }
  return "";
}

// The leader still counts the follower as healthy for a while, so a backup reads from it.
void StarveFollower(Cluster& cluster, int shard) {
  SimWorld& world = cluster.world();
  const auto leader = cluster.LeaderOf(shard);
  if (!leader || !world.Act("starve a follower")) return;
  const auto& names = cluster.StoragesOf(shard);
  const NodeName follower = names[0] == *leader ? names[1] : names[0];
  world.net().CutOneWay(*leader, follower);
  world.After(milliseconds(900),
              [&world, from = *leader, follower] { world.net().Heal(from, follower); });
}

}  // namespace

Outcome RunBackup(SimWorld& world) {
  Random& random = world.random();
  const bool calm = random.Chance(1, 3);
  const bool splits = random.Chance(1, 2);
  ClusterOptions options;
  options.bucket_count = splits ? 2 : 6;  // A shard with one bucket doubles the modulus to split.
  options.shards_with_buckets = splits ? kSplitTarget : options.shards;
  if (!calm) {
    options.drift_ppm = RoughClocks(world);
    TakeRarePaths(world, &options.node);
  }
  Cluster cluster(world, options);
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  if (!calm) RoughNetwork(world);
  Chains chains(cluster, {.keys = 18, .readers = 0, .pause = milliseconds(600)});
  Chaos chaos(cluster, seconds(1));
  CheckedRun run(cluster);
  run.Add(chains);
  chains.Start();
  if (!run.For(seconds(1))) return Failed(run.failure());
  if (!calm) chaos.Start();

  BackupProgram program(cluster);
  int splits_done = splits ? 0 : kSplitsInBackups;
  const SteadyTime faults_end = world.now() + seconds(40);
  program.SetHook([&](const NodeName&, const v1::AdminRequest& request) {
    program.SetInterrupted(!run.failure().empty());
    if (world.now() > faults_end) {
      chaos.Relent();
    } else if (request.has_info() || !random.Chance(1, 6)) {
      return OkStatus();
    } else if (splits_done < kSplitsInBackups) {
      (void)SplitUntilCommitted(cluster, run, chaos, splits_done % 2, splits_done);
      ++splits_done;
    } else {
      if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
      (void)run.For(milliseconds(random.Below(random.Chance(1, 2) ? 10 : 300)));
    }
    return OkStatus();
  });
  backup::MemoryObjectStore::Objects objects;
  backup::MemoryObjectStore store(objects);
  int made = 0;
  for (; made < kBackupsInARun && run.failure().empty(); ++made) {
    StarveFollower(cluster, made % options.shards);
    (void)run.For(milliseconds(400));
    const NumbersByKey before = AppliedNumbers(cluster);
    const auto manifest = backup::CreateBackup(program, store, program,
                                               {.from_leaders = random.Chance(1, 4),
                                                .page_bytes = 200,
                                                .file_bytes = 400,
                                                .min_runs = made % 2 == 0 ? 64U : 1U});
    const auto records = manifest.ok() ? backup::ReadRecords(store, *manifest) : manifest.status();
    const std::string fault = records.ok()
                                  ? CheckBackedUpRecords(*records, before, options.bucket_count)
                                  : "a backup fails: " + records.status().ToString();
    if (!fault.empty()) run.Fail(fault);
  }
  chaos.Stop();
  (void)run.Conclude();
  return run.Result((calm ? ", calm, " : ", ") + std::to_string(made) + " backups, " +
                    std::to_string(chaos.kills()) + " kills");
}

}  // namespace etalon::sim
