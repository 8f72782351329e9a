// A collection in format 1 is upgraded while buckets move and everything fails. Replicas get the
// new program one by one, and each shard is asked to raise its format all the time, so shards of
// both formats exchange buckets. Keyless records become keyed ones as the clients rewrite them.

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "proto/format.h"
#include "sim/cluster/cluster.h"
#include "sim/feed/feed_workload.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/accounts.h"
#include "sim/workloads/chains.h"
#include "sim/workloads/registers.h"

namespace etalon::sim {
namespace {

// No replica runs a program that is older than its shard's format.
std::string CheckFormats(Cluster& cluster) {
  for (const int shard : cluster.shards()) {
    const bucket::StateMachine* state = cluster.LeaderState(shard);
    if (state == nullptr) continue;
    for (const NodeName& name : cluster.StoragesOf(shard)) {
      if (cluster.MaxFormatOf(name) < state->version()) {
        return name + " does not support the format that its shard has put in force";
      }
    }
  }
  return "";
}

void AskToRaise(Cluster& cluster, int shard) {
  const auto leader = cluster.LeaderOf(shard);
  const bucket::StateMachine* state = cluster.LeaderState(shard);
  if (!leader || state == nullptr) return;
  // A shard checks only its members. The operator also waits for a replica that has been removed
  // after losing its disk and will join again.
  if (state->members().size() < cluster.StoragesOf(shard).size()) return;
  v1::AdminRequest request;
  request.mutable_raise_format()->set_format(kMaxFormat);
  cluster.Admin(*leader, request, [](const v1::AdminResponse&) {});
}

bool AllRaised(Cluster& cluster) {
  return std::all_of(cluster.shards().begin(), cluster.shards().end(), [&](int shard) {
    const bucket::StateMachine* state = cluster.LeaderState(shard);
    return state != nullptr && state->version() == kMaxFormat;
  });
}

}  // namespace

Outcome RunUpgrade(SimWorld& world) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  ClusterOptions options;
  options.format = kFirstFormat;
  options.node.max_format = kFirstFormat;
  options.drift_ppm = RoughClocks(world);
  TakeRarePaths(world, &options.node);
  Cluster cluster(world, options);
  // In some seeds a copy takes long, so that its source raises the format in the middle of it.
  if (world.random().Chance(1, 2)) {
    cluster.settings().set_max_transfer_bytes_per_second(2'000 + world.random().Below(20'000));
  }
  if (!cluster.Form(seconds(30))) return Failed("the collection does not bootstrap");
  Chains chains(cluster, {.keys = 16, .pause = milliseconds(60)});
  Accounts accounts(cluster, {.customers = 4, .clients = 1, .pause = milliseconds(100)});
  cluster.SetCollidingKeys(true);
  Registers colliding(cluster, {.pause = milliseconds(30)});
  Chaos chaos(cluster, seconds(2));
  CheckedRun run(cluster);
  run.Add(chains);
  run.Add(accounts);
  run.Add([&cluster] { return CheckFormats(cluster); });
  chains.Start();
  accounts.Start();
  if (!run.For(seconds(1))) return Failed(run.failure());
  RoughNetwork(world);
  chaos.Start();

  std::vector<NodeName> old = cluster.storages();
  const auto step = [&] {
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
    AskToRaise(cluster, static_cast<int>(world.random().Below(cluster.shards().size())));
    return run.For(milliseconds(20 + world.random().Below(150)));
  };
  while (!old.empty()) {
    if (!step()) return Failed(run.failure());
    if (!world.random().Chance(1, 5)) continue;
    // Mostly shard by shard, so that the formats differ for a long time.
    if (world.random().Chance(1, 4)) std::swap(old.back(), old[world.random().Below(old.size())]);
    if (!cluster.IsUp(old.back())) continue;
    cluster.Upgrade(old.back());
    old.pop_back();
  }
  chaos.Relent();
  for (const SteadyTime end = world.now() + seconds(120); !AllRaised(cluster);) {
    if (world.now() >= end) return Failed("the format is not raised on every shard");
    if (!step()) return Failed(run.failure());
  }

  if (HasFeed(world)) {
    cluster.TurnFeedOn();
    if (!cluster.ApplyTopology(seconds(60))) return Failed("the feed cannot be turned on");
    run.WatchChanges({});
  }
  run.Add(colliding);
  colliding.Start();
  for (int i = 0; i < 10; ++i) {
    if (!step()) return Failed(run.failure());
  }
  (void)run.Conclude();
  return run.Result(", " + std::to_string(chaos.kills()) + " kills");
}

}  // namespace etalon::sim
