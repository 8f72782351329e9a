// Buckets change places all the time, many at once, while messages come late and twice: what was
// meant for one move meets the next ones of the same bucket. Now and then a source gives up what it
// has begun.

#include "proto/format.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/chains.h"
#include "sim/workloads/registers.h"

namespace etalon::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

void DoubleMessages(SimWorld& world) {
  if (!world.Act("late and doubled messages")) return;
  NetworkOptions& net = world.net().options();
  net.duplicate_permille = 100;
  net.slow_permille = 50;
  net.slow_max = milliseconds(10 + world.random().Below(100));
  net.late_max = seconds(2);
}

// Its leader hands over: the next one resumes the transfers, or aborts them below format 3.
void GiveUp(Cluster& cluster) {
  const auto leader = cluster.LeaderOf(static_cast<int>(cluster.world().random().Below(3)));
  if (!leader) return;
  v1::AdminRequest request;
  request.mutable_transfer_leader();
  cluster.Admin(*leader, request, [](const v1::AdminResponse&) {});
}

// For less than the silence after which a router subscribes anew: it has to see what it missed.
void Deafen(Cluster& cluster) {
  SimWorld& world = cluster.world();
  const NodeName router = cluster.AnyRouter();
  world.net().Deafen(router);
  world.After(milliseconds(50 + world.random().Below(450)),
              [&world, router] { world.net().Join(router); });
}

}  // namespace

Outcome RunTraffic(SimWorld& world) {
  ClusterOptions options;
  options.bucket_count = 6;
  if (world.seed() % 4 == 0 && !HasFeed(world)) options.format = kShardingKeyFormat;
  options.drift_ppm = RoughClocks(world);
  TakeRarePaths(world, &options.node);
  Cluster cluster(world, options);
  // In some seeds a copy takes long, and has much to send after it.
  if (world.random().Chance(1, 2))
    cluster.settings().set_max_transfer_bytes_per_second(50'000 + world.random().Below(200'000));
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  DoubleMessages(world);
  Chains chains(cluster, {.keys = 10, .pause = milliseconds(4)});
  Registers registers(cluster, {.keys = 1});
  CheckedRun run(cluster);
  run.Add(chains);
  run.Add(registers);
  chains.Start();
  registers.Start();
  const SteadyTime end = world.now() + seconds(2);
  std::uint64_t moves = 0;
  while (world.now() < end) {
    if (const auto move = PickMove(cluster); move && world.Act("move")) {
      Order(cluster, *move);
      ++moves;
    }
    if (world.random().Chance(1, 50) && world.Act("hand-over")) GiveUp(cluster);
    if (world.random().Chance(1, 20) && world.Act("deaf router")) Deafen(cluster);
    if (!run.For(milliseconds(5 + world.random().Below(30)))) return Failed(run.failure());
  }
  (void)run.Conclude();
  return run.Result(", " + std::to_string(moves) + " moves");
}

}  // namespace etalon::sim
