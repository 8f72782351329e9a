// Copies that take seconds, under writes and deletes, while the leaders of both sides are replaced.
// The watermark moves record by record, and in some seeds the notes overflow into the journal.
// Every transfer that commits is compared with its source (checkers/copy_watch.h).

#include <chrono>
#include <cstdint>
#include <string>

#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/chains.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

ClusterOptions SlowCopyOptions(SimWorld& world) {
  ClusterOptions options;
  options.shards = options.shards_with_buckets = 2;
  options.bucket_count = 2;
  options.replicas = world.random().Chance(1, 3) ? 1 : 3;
  options.fast_checkpoints = world.random().Chance(1, 2);
  transfer::SourceOptions& transfers = options.node.transfers;
  transfers.stream.chunk_bytes = 1 + world.random().Below(1000);
  transfers.trim_every = milliseconds(1 + world.random().Below(300));
  if (world.random().Chance(1, 2)) transfers.stream.dirty_bytes = 300;
  return options;
}

}  // namespace

Outcome RunCopy(SimWorld& world) {
  Cluster cluster(world, SlowCopyOptions(world));
  cluster.settings().set_max_transfer_bytes_per_second(5'000 + world.random().Below(20'000));
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  RoughNetwork(world);
  for (const NodeName& name : cluster.storages()) {
    world.disk(name).SetReadLatency(Duration::zero(), milliseconds(1 + world.random().Below(60)));
  }
  Chains chains(cluster, {.keys = 30, .pause = milliseconds(300), .value_bytes = 100});
  Chaos chaos(cluster, seconds(1));
  CheckedRun run(cluster);
  run.Add(chains);
  chains.Start();
  const SteadyTime end = world.now() + seconds(12);
  while (world.now() < end) {
    if (!run.For(milliseconds(50 + world.random().Below(500)))) return Failed(run.failure());
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
    if (world.random().Chance(1, 3)) ReplaceALeader(cluster, chaos);
  }
  chaos.Relent();
  (void)run.Conclude();
  return run.Result(", " + std::to_string(chaos.kills()) + " kills");
}

}  // namespace etalon::sim
