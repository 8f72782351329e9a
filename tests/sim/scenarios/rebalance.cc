// Weights change at random while everything fails: the rebalancer brings the collection to its
// etalon all the same.

#include "sim/checkers/invariants.h"
#include "sim/cluster/cluster.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/pace.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/chains.h"

namespace etalon::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

Outcome RunRebalance(SimWorld& world) {
  const Pace pace = AnyPace(world);
  ClusterOptions options;
  options.rebalancer = v1::REBALANCER_AUTOMATIC;
  options.bucket_count = 24;
  options.shards_with_buckets = 2;  // the third one is filled by the rebalancer
  options.drift_ppm = RoughClocks(world);
  TakeRarePaths(world, &options.node);
  Cluster cluster(world, options);
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  RoughNetwork(world);
  Chains chains(cluster, {.keys = 24, .pause = pace.pause, .value_bytes = 60});
  Chaos chaos(cluster, seconds(1));
  CheckedRun run(cluster);
  run.Add(chains);
  chains.Start();
  chaos.Start();
  for (int round = 0; round < 3 * pace.length; ++round) {
    if (!run.For(milliseconds(1000 + world.random().Below(3000)))) return Failed(run.failure());
    Random random = world.ActRandom();
    if (!world.Act("other weights")) continue;
    auto& shard = *cluster.settings().mutable_shards(static_cast<int>(random.Below(3)));
    shard.set_weight(static_cast<std::uint32_t>(random.Below(4) * 50));
    if (random.Chance(1, 4)) shard.set_locked(!shard.locked());
    (void)cluster.ApplySettings(seconds(60));
  }
  chaos.Stop();
  for (auto& shard : *cluster.settings().mutable_shards()) {
    shard.set_weight(100 + static_cast<std::uint32_t>(world.random().Below(2)) * 100);
    shard.set_locked(false);
  }
  world.net().HealAll();
  if (!cluster.ApplySettings(seconds(60))) return Failed("settings cannot be applied");
  std::string why;
  bool reached = false;
  const auto balanced = [&] { return AtEtalon(cluster, &why) && IsSettled(cluster, &why); };
  if (!run.Until(Every(world, milliseconds(50), balanced), seconds(120), &reached))
    return Failed(run.failure());
  if (!reached) return Failed("does not reach its etalon: " + why);
  (void)run.Conclude();
  return run.Result(", " + std::to_string(chaos.kills()) + " kills");
}

}  // namespace etalon::sim
