// Attempts that outlast the TTL of their request IDs: in a proxy, in the network, and in paused
// routers and storages. Meanwhile buckets move, wall clocks are wrong, and in most seeds everything
// else fails too.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/payments.h"

namespace etalon::sim {
namespace {

constexpr Duration kLongestDelay = 3 * Payments::kTtl;
constexpr std::chrono::hours kWildError{24};

// Whose wall clocks are a day ahead for a while. Only kAllServers may move a collection time.
enum class WildClocks : std::uint8_t { kMinorityAndRouters, kStorages, kAllServers };

// Each shard is behind by its own amount, so that the two sides of a move disagree.
void SkewClocks(Cluster& cluster) {
  SimWorld& world = cluster.world();
  for (const int shard : cluster.shards()) {
    const Duration behind = world.random().Between(Duration::zero(), 2 * kLongestDelay);
    for (const NodeName& name : cluster.StoragesOf(shard)) world.SetWallError(name, -behind);
  }
  world.SetWallError(ClientNode::kNode, -world.random().Between(Duration::zero(), kLongestDelay));
}

std::vector<NodeName> NodesWith(WildClocks wild, const Cluster& cluster) {
  std::vector<NodeName> nodes;
  if (wild != WildClocks::kStorages) nodes = cluster.routers();
  for (const int shard : cluster.shards()) {
    const std::vector<NodeName>& all = cluster.StoragesOf(shard);
    nodes.insert(nodes.end(), all.begin(),
                 wild == WildClocks::kMinorityAndRouters ? all.begin() + 1 : all.end());
  }
  return nodes;
}

std::string CheckNoTimeIsWild(const Cluster& cluster) {
  for (const int shard : cluster.shards()) {
    const bucket::StateMachine* state = cluster.LeaderState(shard);
    if (state != nullptr && state->collection_time() > SimClock::kWallStart + kWildError / 2) {
      return "shard " + std::to_string(shard) + " has taken its time from too few wall clocks";
    }
  }
  return "";
}

void PauseARouterOrLeader(Cluster& cluster) {
  SimWorld& world = cluster.world();
  Random random = world.ActRandom();
  NodeName name = cluster.routers().front();
  if (random.Chance(1, 2)) {
    name = cluster.LeaderOf(cluster.shards()[random.Below(cluster.shards().size())]).value_or(name);
  }
  if (!cluster.IsUp(name) || !world.Act("pause beyond the TTL")) return;
  world.Pause(name, random.Between(Duration(Payments::kTtl), kLongestDelay));
}

}  // namespace

Outcome RunExpiry(SimWorld& world) {
  const bool calm = world.random().Chance(1, 3);
  const auto wild = static_cast<WildClocks>(world.random().Below(3));
  ClusterOptions options;
  options.bucket_count = 6;
  options.drift_ppm = RoughClocks(world);
  Cluster cluster(world, options);
  *cluster.settings().mutable_functions() = Payments::Functions();
  const Duration limit = std::chrono::seconds(30);
  if (!cluster.Start(limit)) return Failed("the storages do not start");
  if (world.random().Chance(3, 4)) SkewClocks(cluster);
  if (!cluster.FormShards(limit) || !cluster.Complete(limit)) return Failed("the bootstrap fails");

  Payments payments(cluster);
  Chaos chaos(cluster, std::chrono::seconds(3));
  CheckedRun run(cluster);
  run.Add(payments);
  if (wild != WildClocks::kAllServers) run.Add([&] { return CheckNoTimeIsWild(cluster); });
  cluster.client().HoldUpWrites(4, kLongestDelay);
  payments.Start();
  if (!calm) {
    RoughNetwork(world);
    world.net().options().late_max = kLongestDelay;
    chaos.Start();
  }
  for (int round = 0; round < 32 && run.For(std::chrono::seconds(2)); ++round) {
    if (round == 4 || round == 16) PauseARouterOrLeader(cluster);
    if (round == 26 || round == 29) {
      const Duration error = round == 26 ? kWildError : Duration::zero();
      for (const NodeName& name : NodesWith(wild, cluster)) world.SetWallError(name, error);
    }
    if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
  }
  chaos.Relent();
  cluster.client().HoldUpWrites(0, {});
  payments.Stop();
  // What is still delayed arrives before the end.
  if (run.For(kLongestDelay)) (void)run.Conclude();
  return run.Result(calm ? ", calm" : "");
}

}  // namespace etalon::sim
