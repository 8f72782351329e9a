// Stored functions while buckets move, splits double the modulus and new versions of the module
// roll out. In most seeds everything fails besides.

#include <string>

#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/pace.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/splitting.h"
#include "sim/workloads/ledgers.h"

namespace etalon::sim {

Outcome RunFunctions(SimWorld& world) {
  using std::chrono::milliseconds;
  const bool calm = world.random().Chance(1, 4);
  const Pace pace = AnyPace(world);
  ClusterOptions options;
  options.shards_with_buckets = kSplitTarget;
  options.bucket_count = 2;  // One for each shard, so that a split doubles the modulus.
  if (!calm) {
    options.drift_ppm = RoughClocks(world);
    TakeRarePaths(world, &options.node);
  }
  Cluster cluster(world, options);
  *cluster.settings().mutable_functions() = Ledgers::Functions(1);
  if (!cluster.Form(std::chrono::seconds(30))) return Failed("the collection does not form");
  if (!calm) RoughNetwork(world);
  Ledgers ledgers(cluster, {.pause = pace.pause / pace.length, .nothing_fails = calm});
  Chaos chaos(cluster, milliseconds(700));
  CheckedRun run(cluster);
  run.Add(ledgers);
  ledgers.Start();
  if (!calm) chaos.Start();
  const auto wait = [&] {
    return run.For(milliseconds(20 + world.random().Below(300)) * pace.length);
  };
  for (int source = 0; source < kSplitTarget && wait(); ++source) {
    // The settings that close the split bring this version.
    *cluster.settings().mutable_functions() = Ledgers::Functions(source + 2);
    if (!SplitUntilCommitted(cluster, run, chaos, source, source)) break;
  }
  for (int moves = 0; moves < 8 && wait(); ++moves) {
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
  }
  chaos.Stop();
  (void)run.Conclude();
  return run.Result((calm ? ", calm, " : ", ") + std::to_string(chaos.kills()) + " kills, " +
                    std::to_string(ledgers.rounds()) + " map calls");
}

}  // namespace etalon::sim
