// Clocks that are wrong by more than a lease allows for: they stand still and jump, again and
// again. Two replicas of a shard may then hold a lease, and whoever reads may be told an old value.
// What must hold all the same: what was acknowledged is kept, nothing is applied twice, no bucket
// has two owners. And everything else as soon as the clocks are right.

#include <optional>

#include "sim/checkers/ownership_watch.h"
#include "sim/cluster/cluster.h"
#include "sim/feed/feed_workload.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/ledgers.h"
#include "sim/workloads/steps.h"

namespace etalon::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

void Mislead(SimWorld& world, const NodeName& name, Random& random) {
  if (random.Chance(1, 2)) {
    world.StopClock(name, random.Between(milliseconds(10), seconds(3)));
  } else {
    world.JumpClock(name, random.Between(milliseconds(1), seconds(2)));
  }
}

}  // namespace

Outcome RunClocks(SimWorld& world) {
  ClusterOptions options;
  options.drift_ppm = RoughClocks(world);
  TakeRarePaths(world, &options.node);
  Cluster cluster(world, options);
  const bool functions = world.seed() % 2 == 1;
  if (functions) *cluster.settings().mutable_functions() = Ledgers::Functions(1);
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  RoughNetwork(world);
  Steps steps(cluster, {});
  Chaos chaos(cluster, seconds(1));
  OwnershipWatch watch(cluster);
  std::string failure;
  world.SetObserver([&] {
    if (failure.empty()) failure = watch.Check();
    if (failure.empty() && !steps.failures().empty()) failure = steps.failures().front();
  });
  steps.Start();
  std::optional<Ledgers> ledgers;
  if (functions) {
    ledgers.emplace(cluster, Ledgers::Options{.pause = milliseconds(500), .stale_reads = true});
    ledgers->Start();
  }
  std::optional<FeedWorkload> feed;
  if (HasFeed(world)) feed.emplace(cluster, FeedOptions()).Start();
  chaos.Start();
  const std::vector<NodeName> storages = cluster.storages();
  for (const SteadyTime end = world.now() + seconds(40); world.now() < end && failure.empty();) {
    Random random = world.ActRandom();
    const NodeName name = storages[random.Below(storages.size())];
    if (world.Act("wrong clock")) Mislead(world, name, random);
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
    world.RunUntil([&] { return !failure.empty(); },
                   random.Between(milliseconds(10), milliseconds(600)));
  }
  chaos.Stop();
  world.SetObserver(nullptr);
  world.RunFor(seconds(4));  // until the last clock goes on, and every lease of before has ended
  CheckedRun run(cluster);
  run.Add(steps);
  if (ledgers) run.Add(*ledgers);
  if (feed) {
    feed->DropMirrors();  // Their scans relied on leases.
    run.Add(*feed);
  }
  if (!failure.empty()) run.Fail(failure);
  (void)run.Conclude();
  return run.Result(", " + std::to_string(chaos.kills()) + " kills");
}

}  // namespace etalon::sim
