// Money goes from account to account while the buckets of the customers move. In most seeds
// everything fails besides; the others are calm, and then only a move makes a scan begin again.

#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/pace.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/accounts.h"

namespace etalon::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// Of the scans in a calm seed, at most one in so many begins again.
constexpr std::uint64_t kFinishedForOneRestarted = 20;

}  // namespace

Outcome RunMoney(SimWorld& world) {
  const bool calm = world.random().Chance(1, 4);
  const Pace pace = AnyPace(world);
  ClusterOptions options;
  options.bucket_count = 6;
  if (!calm) {
    options.drift_ppm = RoughClocks(world);
    TakeRarePaths(world, &options.node);
  }
  Cluster cluster(world, options);
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  if (!calm) RoughNetwork(world);
  Accounts accounts(cluster, {.pause = pace.pause});
  Chaos chaos(cluster, seconds(1));
  CheckedRun run(cluster);
  run.Add(accounts);
  accounts.Start();
  if (!run.For(milliseconds(200))) return Failed(run.failure());
  if (!calm) chaos.Start();
  const SteadyTime end = world.now() + seconds(6) * pace.length;
  while (world.now() < end) {
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
    if (!run.For(milliseconds(20 + world.random().Below(200)) * pace.length))
      return Failed(run.failure());
  }
  chaos.Stop();
  (void)run.Conclude();
  if (calm && accounts.restarted() * kFinishedForOneRestarted > accounts.reads()) {
    run.Fail(std::to_string(accounts.restarted()) + " scans began again and " +
             std::to_string(accounts.reads()) + " finished, though nothing fails");
  }
  return run.Result((calm ? ", calm, " : ", ") + std::to_string(chaos.kills()) + " kills, " +
                    std::to_string(accounts.restarted()) + " scans began again");
}

}  // namespace etalon::sim
