// Records that expire and ranges that are deleted, while buckets move and everything fails. The
// scenario `ttl` adds wrong wall clocks and a split, and `ranges` adds slow copies and new leaders.
// `counters` is `ttl` with increments and touches.

#include "sim/workloads/logins.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/feed/feed_workload.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/splitting.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

enum class WallClocks : std::uint8_t {
  kRight,
  kOneJumps,      // One node's clock is ahead, behind and right in turn.
  kRouterBehind,  // The only router holds the collection time back until it is corrected.
  kShardsBehind,  // Each shard is behind by its own amount, so the sides of a move disagree.
};

constexpr Duration kFarBehind = std::chrono::minutes(5);
constexpr Duration kMaxShardSkew = seconds(3);
constexpr Duration kClocksWrongFor = seconds(10);

Logins::Options ClockTolerances(const Cluster& cluster, const Chaos& chaos, WallClocks clocks,
                                bool calm) {
  // A leader knows the other clocks from messages, which are as old as their delay.
  const Duration delay = calm ? milliseconds(10) : seconds(20);
  Logins::Options options;
  options.base_lag = clocks == WallClocks::kShardsBehind ? delay + kMaxShardSkew : delay;
  const bool one_wrong = clocks == WallClocks::kOneJumps || clocks == WallClocks::kRouterBehind;
  options.time_lag = one_wrong ? delay + kFarBehind : options.base_lag;
  // It advances them by its monotonic clock. No wrong wall clock adds to this.
  const Duration drift = 20 * std::chrono::microseconds(cluster.options().drift_ppm);
  const Duration per_jump = 2 * cluster.options().node.tick;
  options.lead = [&chaos, drift, per_jump] {
    return drift + std::min(chaos.jumped(), chaos.jumps() * per_jump);
  };
  options.base_lead = [&chaos, drift] { return drift + chaos.jumped(); };
  return options;
}

std::vector<NodeName> ServersOf(const Cluster& cluster) {
  std::vector<NodeName> nodes = cluster.storages();
  nodes.insert(nodes.end(), cluster.routers().begin(), cluster.routers().end());
  return nodes;
}

void SetShardsBehind(Cluster& cluster) {
  SimWorld& world = cluster.world();
  for (const int shard : cluster.shards()) {
    const Duration behind = world.random().Between(Duration::zero(), kMaxShardSkew);
    for (const NodeName& name : cluster.StoragesOf(shard)) world.SetWallError(name, -behind);
  }
}

void ScheduleJumpsOfOneClock(Cluster& cluster) {
  SimWorld& world = cluster.world();
  Random random = world.ActRandom();
  if (!world.Act("jumps of a wall clock")) return;
  const NodeName router = cluster.routers().front();
  const NodeName name = random.Chance(1, 3) ? router : cluster.LeaderOf(0).value_or(router);
  const std::vector<Duration> errors = {std::chrono::hours(24), seconds(2), {}, -kFarBehind};
  for (Duration at{}; at < kClocksWrongFor; at += seconds(2)) {
    const Duration error = errors[random.Below(errors.size())];
    world.After(at, [&world, name, error] { world.SetWallError(name, error); });
  }
}

void SlowDownReads(Cluster& cluster, std::uint64_t max_millis) {
  SimWorld& world = cluster.world();
  for (const NodeName& name : cluster.storages()) {
    world.disk(name).SetReadLatency(Duration::zero(),
                                    milliseconds(1 + world.random().Below(max_millis)));
  }
}

// Every so often it also replaces a leader, if `chaos` is given.
void KeepMoving(Cluster& cluster, CheckedRun& run, Duration duration, Chaos* chaos) {
  SimWorld& world = cluster.world();
  const SteadyTime end = world.now() + duration;
  while (world.now() < end && run.For(milliseconds(50 + world.random().Below(400)))) {
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
    if (chaos != nullptr && world.random().Chance(1, 4)) ReplaceALeader(cluster, *chaos);
  }
}

void AddLogins(CheckedRun& run, Logins& logins) {
  run.Add(logins);
  // It counts all records in the end, so there must be no other writers.
  if (FeedWorkload* feed = run.feed()) feed->writes().Stop();
}

Outcome ConcludeLogins(CheckedRun& run, Chaos& chaos, const Logins& logins) {
  chaos.Relent();
  (void)run.Conclude();
  return run.Result(", " + std::to_string(chaos.kills()) + " kills, " +
                    std::to_string(logins.expired()) + " expired");
}

Outcome RunExpiringLogins(SimWorld& world, bool updates) {
  const auto clocks = static_cast<WallClocks>(world.seed() % 4);
  const bool calm = world.seed() % 3 == 1;
  ClusterOptions options;
  options.shards_with_buckets = kSplitTarget;
  options.bucket_count = 2;
  if (clocks == WallClocks::kRouterBehind) {
    options.routers = 1;
    options.router_wall_error = -kFarBehind;
  }
  if (!calm) {
    options.drift_ppm = RoughClocks(world);
    TakeRarePaths(world, &options.node);
  }
  Cluster cluster(world, options);
  Logins::Declare(&cluster.mutable_topology(), &cluster.settings());
  const Duration limit = seconds(30);
  if (!cluster.Start(limit)) return Failed("the storages do not start");
  if (clocks == WallClocks::kShardsBehind) SetShardsBehind(cluster);
  if (!cluster.FormShards(limit) || !cluster.Complete(limit)) return Failed("the bootstrap fails");
  Chaos chaos(cluster, seconds(1));
  Logins::Options load = ClockTolerances(cluster, chaos, clocks, calm);
  load.login_percent = 85;
  load.updates = updates;
  Logins logins(cluster, load);
  CheckedRun run(cluster);
  AddLogins(run, logins);
  SlowDownReads(cluster, 30);
  if (clocks == WallClocks::kOneJumps) ScheduleJumpsOfOneClock(cluster);
  for (const NodeName& name : ServersOf(cluster)) {
    world.After(kClocksWrongFor, [&world, name] { world.SetWallError(name, {}); });
  }
  logins.Start();
  if (!calm) {
    RoughNetwork(world);
    chaos.Start();
  }
  if (run.For(seconds(3)) && SplitUntilCommitted(cluster, run, chaos, 0, 0)) {
    KeepMoving(cluster, run, seconds(12), nullptr);
  }
  return ConcludeLogins(run, chaos, logins);
}

}  // namespace

Outcome RunTtl(SimWorld& world) { return RunExpiringLogins(world, /*updates=*/false); }

Outcome RunCounters(SimWorld& world) { return RunExpiringLogins(world, /*updates=*/true); }

Outcome RunRanges(SimWorld& world) {
  Random& random = world.random();
  const bool tables = world.seed() % 3 == 0;
  ClusterOptions options;
  options.shards = options.shards_with_buckets = 2;
  options.bucket_count = 2;
  transfer::SourceOptions& transfers = options.node.transfers;
  transfers.stream.chunk_bytes = 1 + random.Below(200);
  transfers.trim_every = milliseconds(1 + random.Below(300));
  if (random.Chance(1, 2)) transfers.stream.dirty_bytes = 3000;
  TakeRarePaths(world, &options.node);
  if (tables) UseTinyTables(options.node);
  transfers.tables.max_bytes = 600;  // So that tables end within the records of a user.
  Cluster cluster(world, options);
  Logins::Declare(&cluster.mutable_topology(), &cluster.settings());
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  Chaos chaos(cluster, seconds(2));
  Logins::Options load = ClockTolerances(cluster, chaos, WallClocks::kRight, /*calm=*/false);
  load.key_bytes = 4;
  load.login_percent = 15;
  Logins logins(cluster, load);
  CheckedRun run(cluster);
  AddLogins(run, logins);
  RoughNetwork(world);
  SlowDownReads(cluster, 40);
  logins.Start();
  chaos.Start();
  KeepMoving(cluster, run, seconds(15), &chaos);
  return ConcludeLogins(run, chaos, logins);
}

}  // namespace etalon::sim
