// A space is dropped while buckets move and everything fails. The other spaces keep all records,
// scans never show the dropped ones, and none is left once the leaders' reports say so.

#include <chrono>
#include <cstdint>
#include <string>

#include "engine/store/keys.h"
#include "placement/bucket_digest.h"
#include "sim/backup/lost_shard.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/accounts.h"
#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

// It is the second space of a Cluster, so the workload's records follow its own.
constexpr char kDoomedName[] = "other";
constexpr SpaceId kDoomed{2};
constexpr std::chrono::seconds kDropStepLimit{60};

bool FillDoomedSpace(Cluster& cluster) {
  for (int i = 0; i < 60; ++i) {
    v1::PutArgs put;
    put.set_space(kDoomedName);
    put.set_key(std::to_string(i));
    const auto response = cluster.AskRouter(cluster.AnyRouter(),
                                            CallOf("customer-" + std::to_string(i % 20), "put",
                                                   put.SerializeAsString(), kDropStepLimit),
                                            kDropStepLimit);
    if (!response || !StatusOf(*response).ok()) return false;
  }
  return true;
}

// Moves buckets for a moment.
bool MoveOn(Cluster& cluster, CheckedRun& run) {
  SimWorld& world = cluster.world();
  if (const auto move = PickMove(cluster); move && world.Act("move")) Order(cluster, *move);
  return run.For(std::chrono::milliseconds(world.random().Below(400)));
}

// A router may be down for a while.
bool SpreadDrop(Cluster& cluster, CheckedRun& run) {
  for (int attempt = 0; attempt < 20 && MoveOn(cluster, run); ++attempt) {
    if (cluster.ApplyTopology(kDropStepLimit / 6)) return true;
  }
  return run.Fail("the topology is not applied");
}

// Asks the leaders at different times, as the operator does.
bool IsReportedPurged(Cluster& cluster, CheckedRun& run, bool moves) {
  std::uint64_t sum = 0;
  for (const int shard : cluster.shards()) {
    if (moves && cluster.world().random().Chance(1, 4) && !MoveOn(cluster, run)) return false;
    const auto leader = cluster.LeaderOf(shard);
    if (!leader) return false;
    const auto digest = cluster.storage(*leader)->shard()->space_purger().purged_digest();
    if (!digest) return false;
    sum += *digest;
  }
  return sum == placement::DigestOfAllBuckets(cluster.bucket_count());
}

std::string FindDoomedRecord(Cluster& cluster) {
  for (const int shard : cluster.shards()) {
    const auto leader = cluster.LeaderOf(shard);
    if (!leader) return "a shard has no leader at the end";
    for (const auto& [key, value] : StoredRecords(*cluster.storage(*leader)->shard())) {
      if (!store::IsInSpaces(key, cluster.bucket_count(), {kDoomed})) continue;
      return *leader + " has a record of a space that was reported as purged";
    }
  }
  return "";
}

}  // namespace

Outcome RunDrop(SimWorld& world) {
  ClusterOptions options;
  options.bucket_count = 6;
  TakeRarePaths(world, &options.node);
  if (world.seed() % 3 == 0) UseTinyTables(options.node);
  Cluster cluster(world, options);
  if (!cluster.Form(kDropStepLimit) || !FillDoomedSpace(cluster)) return Failed("the setup fails");
  Chaos chaos(cluster, std::chrono::seconds(1));
  Accounts accounts(
      cluster,
      {.customers = 4, .pause = std::chrono::milliseconds(100), .closed_space = kDoomedName});
  CheckedRun run(cluster);
  run.Add(accounts);
  RoughNetwork(world);
  chaos.Start();

  v1::Topology& topology = cluster.mutable_topology();
  topology.mutable_spaces(kDoomed.value() - 1)->set_closed(true);
  if (!SpreadDrop(cluster, run)) return run.Result("");
  // Its scans name no space, and fail at any record that it has not written.
  accounts.Start();
  topology.mutable_spaces()->DeleteSubrange(kDoomed.value() - 1, 1);
  v1::DroppedSpace& dropped = *topology.add_dropped_spaces();
  dropped.set_number(kDoomed.value());
  if (HasFeed(world)) dropped.set_name(kDoomedName);
  if (!SpreadDrop(cluster, run)) return run.Result("");
  dropped.set_state(v1::DroppedSpace::PURGING);
  if (!SpreadDrop(cluster, run)) return run.Result("");

  const SteadyTime calm = world.now() + std::chrono::seconds(10);
  while (!IsReportedPurged(cluster, run, /*moves=*/world.now() < calm)) {
    if (world.now() >= calm) chaos.Relent();
    if (world.now() > calm + 3 * kDropStepLimit) run.Fail("the purge does not end");
    if (!run.For(std::chrono::milliseconds(100))) return run.Result("");
  }
  dropped.set_state(v1::DroppedSpace::GONE);
  if (!SpreadDrop(cluster, run)) return run.Result("");
  chaos.Relent();
  if (run.Conclude()) {
    if (const std::string found = FindDoomedRecord(cluster); !found.empty()) run.Fail(found);
  }
  return run.Result(", " + std::to_string(chaos.kills()) + " kills");
}

}  // namespace etalon::sim
