// Buckets move as table files, under writes and deletes, while everything fails. Slow reads keep
// tables waiting for their ingestion.

#include <chrono>
#include <optional>
#include <string>

#include "engine/bucket/table_chunks.h"
#include "sim/checkers/table_checks.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/chains.h"

namespace etalon::sim {
namespace {

bool ALeaderIsReceivingATable(Cluster& cluster) {
  for (const int shard : cluster.shards()) {
    const std::optional<NodeName> leader = cluster.LeaderOf(shard);
    if (!leader) continue;
    const auto names = cluster.world().disk(*leader).List(bucket::kTablesDir);
    if (!names.ok()) continue;
    for (const std::string& name : *names) {
      if (name.ends_with(".new")) return true;
    }
  }
  return false;
}

void CrashAllLeaders(Cluster& cluster, Chaos& chaos) {
  for (const int shard : cluster.shards()) {
    const std::optional<NodeName> leader = cluster.LeaderOf(shard);
    if (leader && cluster.world().Act("crash of a leader")) chaos.Kill(*leader);
  }
}

}  // namespace

Outcome RunTables(SimWorld& world) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  ClusterOptions options;
  options.shards = options.shards_with_buckets = 2;
  options.bucket_count = 4;
  TakeRarePaths(world, &options.node);
  UseTinyTables(options.node);
  if (world.random().Chance(1, 4)) options.node.transfers.stream.dirty_bytes = 600;
  // With this unit, the few calls and bytes of a run reach the bounds of the budget.
  if (world.ActRandom().Chance(1, 2)) options.node.transfers.rate_unit = 200;
  Cluster cluster(world, options);
  cluster.settings().set_full_speed(world.random().Chance(1, 2));
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  RoughNetwork(world);
  for (const NodeName& name : cluster.storages()) {
    world.disk(name).SetReadLatency(Duration::zero(), milliseconds(1 + world.random().Below(80)));
  }
  Chains chains(cluster, {.keys = 30, .pause = milliseconds(800), .value_bytes = 200});
  Chaos chaos(cluster, seconds(1));
  CheckedRun run(cluster);
  run.Add(chains);
  chains.Start();
  chaos.Start();
  for (const SteadyTime end = world.now() + seconds(15); world.now() < end;) {
    if (!run.For(milliseconds(50))) return Failed(run.failure());
    for (const int shard : cluster.shards()) {
      if (const std::string why = CheckTables(cluster, shard); !why.empty()) return Failed(why);
    }
    // The source then forgets the table, so nothing completes the file.
    if (world.now() > end - seconds(4) && ALeaderIsReceivingATable(cluster)) {
      CrashAllLeaders(cluster, chaos);
    }
    if (!world.random().Chance(1, 6)) continue;
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
  }
  chaos.Relent();
  // By now the files have been idle for long, but a restart still needs the last ones.
  if (!run.For(seconds(13))) return Failed(run.failure());
  CrashAllLeaders(cluster, chaos);
  (void)run.Conclude();
  return run.Result(", " + std::to_string(chaos.kills()) + " kills");
}

}  // namespace etalon::sim
