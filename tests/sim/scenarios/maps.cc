// Map calls while shards are split, each time by doubling the modulus: a router's table is at one
// moment above the level of a shard and at the next one below it. Half of the seeds are calm, and
// then no call may fail; in the others everything does.

#include "sim/workloads/maps.h"

#include <sstream>
#include <string>

#include "sim/cluster/cluster.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/pace.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/splitting.h"
#include "sim/workloads/chains.h"

namespace etalon::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

Outcome RunMaps(SimWorld& world) {
  Outcome out;
  const bool calm = world.random().Chance(1, 2);
  const Pace pace = AnyPace(world);
  ClusterOptions options;
  options.shards_with_buckets = kSplitTarget;
  options.bucket_count = 2;  // one bucket a shard
  if (!calm) {
    options.drift_ppm = RoughClocks(world);
    TakeRarePaths(world, &options.node);
  }
  Cluster cluster(world, options);
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  if (!calm) RoughNetwork(world);
  Chains chains(cluster, {.keys = 4, .pause = pace.pause});
  Maps maps(cluster, {.pause = pace.pause, .nothing_fails = calm});
  Chaos chaos(cluster, milliseconds(700));
  CheckedRun run(cluster);
  run.Add(chains);
  run.Add(maps);
  chains.Start();
  maps.Start();
  if (!calm) chaos.Start();
  // The third one brings the shard that was split first to level 2; the second one stays at 1.
  for (int number = 0; number < 3; ++number) {
    if (!run.For(milliseconds(50 + world.random().Below(calm ? 300 : 3000)) * pace.length)) break;
    if (!SplitUntilCommitted(cluster, run, chaos, number % 2, number)) break;
  }
  chaos.Stop();
  // What is still cut heals by itself; then calls that were under way end, and later ones succeed.
  const auto gets_on = [&, writes = maps.acknowledged(), reads = maps.reads()] {
    return maps.acknowledged() > writes + 1 && maps.reads() > reads + 1;
  };
  if (run.failure().empty() && run.Until(gets_on, seconds(60), "map calls do not get on"))
    (void)run.Conclude();
  out.failure = run.failure();
  out.acknowledged = chains.acknowledged() + maps.acknowledged();
  std::ostringstream summary;
  summary << (calm ? "calm, " : "rough, ") << maps.acknowledged() << " map writes, " << maps.reads()
          << " map reads, " << maps.mixed() << " over two levels, " << chaos.kills() << " kills";
  out.summary = summary.str();
  return out;
}

}  // namespace etalon::sim
