// The wall clocks of all servers jump ahead and are corrected, while buckets move and attempts are
// held up beyond the TTL of their request IDs. Afterwards the time and all TTLs must be right, and
// no write may have been applied twice.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "proto/format.h"
#include "sim/feed/feed_workload.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/logins.h"
#include "sim/workloads/payments.h"
#include "sim/workloads/sessions.h"

namespace etalon::sim {
namespace {

constexpr Duration kJumpPatience = std::chrono::seconds(60);
constexpr Duration kLongestHold = 3 * Payments::kTtl;

enum class JumpKind : std::uint8_t {
  kRunning,    // The clocks step under running processes, each at its own moment.
  kRestarted,  // All servers start with the wrong clock, and again with the right one.
  kConfirmed,  // The wrong time is confirmed, so only the command sets it back.
};

void DeclareSessionsAndPayments(Cluster& cluster) {
  Logins::Declare(&cluster.mutable_topology(), &cluster.settings());
  cluster.settings().mutable_functions()->MergeFrom(Payments::Functions());
}

bool RaiseAllShards(Cluster& cluster) {
  v1::AdminRequest request;
  request.mutable_raise_format()->set_format(kMaxFormat);
  return std::ranges::all_of(cluster.shards(), [&](int shard) {
    return cluster.AdminUntilOk(shard, request, kJumpPatience);
  });
}

void SetAllClocks(Cluster& cluster, Duration error, bool restart, bool client_too) {
  SimWorld& world = cluster.world();
  std::vector<NodeName> names = cluster.storages();
  names.insert(names.end(), cluster.routers().begin(), cluster.routers().end());
  for (const NodeName& name : names) {
    const Duration delay =
        world.random().Between(Duration::zero(), Duration(std::chrono::seconds(2)));
    const bool restarts = restart && cluster.IsUp(name);
    if (restarts) cluster.Crash(name);
    world.After(delay, [&cluster, name, error, restarts] {
      if (restarts && !cluster.IsUp(name)) cluster.Restart(name);
      cluster.world().SetWallError(name, error);
    });
  }
  if (client_too) world.SetWallError(ClientNode::kNode, error);
}

bool MoveBucketsFor(Cluster& cluster, CheckedRun& run, int count) {
  for (int i = 0; i < count; ++i) {
    if (!run.For(std::chrono::seconds(1))) return false;
    if (const auto move = PickMove(cluster); move && cluster.world().Act("move")) {
      Order(cluster, *move);
    }
  }
  return true;
}

// One shard after the other, so that buckets arrive from shards that still have the wrong time.
bool SetShardsBack(Cluster& cluster, CheckedRun& run) {
  return std::ranges::all_of(cluster.shards(), [&](int shard) {
    v1::AdminRequest request;
    request.mutable_set_time_back()->set_shard(Cluster::Uid(shard).value());
    return MoveBucketsFor(cluster, run, 4) &&
           (cluster.AdminUntilOk(shard, request, kJumpPatience) ||
            run.Fail("the time of shard " + std::to_string(shard) + " cannot be set back"));
  });
}

// A collection that began in an older format gets its feed once the format is raised.
bool WatchAfterRaise(Cluster& cluster, CheckedRun& run) {
  if (!HasFeed(cluster.world()) || run.feed() != nullptr) return true;
  cluster.TurnFeedOn();
  if (!cluster.ApplyTopology(kJumpPatience)) return run.Fail("the feed cannot be turned on");
  run.WatchChanges({});
  return true;
}

bool AllTimesAreRight(Cluster& cluster) {
  const auto latest =
      SimClock::kWallStart + cluster.world().now().time_since_epoch() + std::chrono::seconds(30);
  return std::ranges::all_of(cluster.shards(), [&](int shard) {
    const bucket::StateMachine* state = cluster.LeaderState(shard);
    return state != nullptr && state->collection_time() < latest;
  });
}

}  // namespace

Outcome RunJumps(SimWorld& world) {
  Random& random = world.random();
  const auto kind = static_cast<JumpKind>(world.seed() % 3);
  const bool confirmed = kind == JumpKind::kConfirmed;
  const bool calm = confirmed || random.Chance(1, 2);
  const bool client_too = random.Chance(1, 2);
  // After the smaller jump, the expiries of old attempts are near enough to be accepted.
  const Duration error = random.Chance(2, 3) ? std::chrono::minutes(10) : std::chrono::hours(8);
  ClusterOptions options;
  options.bucket_count = 6;
  // Raising the format confirms the time at once, which otherwise takes 12 minutes.
  if (confirmed || random.Chance(1, 2)) options.format = kMutateFormat;
  if (!calm) options.drift_ppm = RoughClocks(world);
  Cluster cluster(world, options);
  DeclareSessionsAndPayments(cluster);
  if (!cluster.Form(kJumpPatience)) return Failed("the collection does not form");
  world.RunFor(std::chrono::seconds(2));
  if (!confirmed && !RaiseAllShards(cluster)) return Failed("the format is not raised");

  Payments payments(cluster);
  Sessions sessions(cluster, std::chrono::seconds(calm ? 6 : 40));
  Chaos chaos(cluster, std::chrono::seconds(3));
  CheckedRun run(cluster);
  run.Add(payments);
  run.Add(sessions);
  if (!confirmed && !WatchAfterRaise(cluster, run)) return run.Result("");
  cluster.client().HoldUpWrites(4, kLongestHold);
  payments.Start();
  sessions.Start();
  if (!calm) {
    RoughNetwork(world);
    chaos.Start();
  }
  const bool restart = kind == JumpKind::kRestarted;
  if (!MoveBucketsFor(cluster, run, 5)) return run.Result("");
  SetAllClocks(cluster, error, restart, client_too);
  if (!MoveBucketsFor(cluster, run, 8 + static_cast<int>(random.Below(12)))) return run.Result("");
  if (confirmed && !RaiseAllShards(cluster)) return Failed("the format is not raised");
  if (!WatchAfterRaise(cluster, run)) return run.Result("");
  SetAllClocks(cluster, {}, restart, client_too);
  if (confirmed) {
    // The last clock is corrected after 2 s, and a leader trusts a router's earlier reading for
    // another 2 s and a ping.
    if (!run.For(std::chrono::seconds(6))) return run.Result("");
    sessions.Forget();
    if (!SetShardsBack(cluster, run)) return run.Result("");
  }
  if (!MoveBucketsFor(cluster, run, 8)) return run.Result("");
  chaos.Relent();
  if (!run.Until([&] { return AllTimesAreRight(cluster); }, kJumpPatience, "the time is right")) {
    return run.Result("");
  }
  if (restart || !calm) sessions.AllowLateStart();
  // Held attempts arrive with new calls, so the clients go on until all have.
  cluster.client().HoldUpWrites(0, {});
  if (run.For(kLongestHold)) (void)run.Conclude();
  return run.Result(calm ? ", calm" : "");
}

}  // namespace etalon::sim
