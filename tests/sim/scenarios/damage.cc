// Disks fail to read, under the real operator and while the collection is resharded. Damage costs
// nothing if any replica has a good copy: no answer is wrong, no write is lost, and every replica
// becomes whole again without a person.
//
// In calm seeds nothing else fails, and one replica of each shard stays undamaged: then no call may
// fail either.

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "sim/feed/feed_workload.h"
#include "sim/operator/kube_collection.h"
#include "sim/operator/quorum_watch.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/disk_damage.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/repair_watch.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/chains.h"

namespace etalon::sim {
namespace {

class DamageRun {
 public:
  explicit DamageRun(SimWorld& world) : world_(world) {
    run_.Add(chains_);
    run_.Add([this] { return quorums_.Check(); });
    run_.Add([this] { return repairs_.Check(); });
    chaos_.KeepDisks();
  }

  Outcome Play() {
    if (Begin() && Live() && Heal()) (void)run_.Conclude();
    return run_.Result(calm_ ? ", calm" : ", rough");
  }

 private:
  static constexpr char kName[] = "orders";
  static constexpr char kConsumer[] = "index";
  static constexpr std::uint32_t kBucketCount = 6;

  KubeWorldOptions Options() {
    KubeWorldOptions options;
    // A stuck replica stops writes when its log is full, so calm seeds need the usual limits.
    if (!calm_) TakeRarePaths(world_, &options.node);
    options.node.scrub_interval = std::chrono::seconds(30);
    options.kubelets.first_backoff = std::chrono::seconds(1);
    options.kubelets.last_backoff = std::chrono::seconds(calm_ ? 1 : 10);
    options.wrap_stores = [this](const NodeName& name,
                                 std::unique_ptr<store::StoreFactory> stores) {
      return std::make_unique<store::DamagedStoreFactory>(std::move(stores), world_.disk(name),
                                                          disks_.Of(name));
    };
    return options;
  }

  bool Begin() {
    kube_.Make(kName, {{"version", "0.4.0"},
                       {"shardNum", 1 + world_.random().Below(2)},
                       {"bucketCount", kBucketCount},
                       {"replicasPerShard", 3},
                       {"shardBy", {{"field", "id"}, {"type", "String"}, {"hash", "Crc32"}}},
                       {"spaces", {{{"name", "rows"}}, {{"name", "other"}}}},
                       {"router", {{"replicas", 2}}}});
    if (HasFeed(world_)) {
      const Json changes = {{"consumers", {kConsumer}}, {"retiredShardSeconds", 0}};
      kube_.Change(kName, {{"spec", {{"changes", changes}}}});
    }
    kube_.StartOperator();
    if (!run_.Until([this] { return kube_.IsReady(kName); }, std::chrono::minutes(5),
                    "the collection does not become ready")) {
      return false;
    }
    if (world_.seed() % 6 == 1) damage_.SpoilUnreadBlocks(collection_.shards().front());
    chains_.Start();
    if (HasFeed(world_)) {
      run_.WatchChanges({.writes = {.pause = std::chrono::seconds(2), .second_space = "other"},
                         .consumer = kConsumer});
    }
    if (!calm_) {
      RoughNetwork(world_);
      chaos_.Start();
    }
    return run_.For(std::chrono::seconds(3));
  }

  bool Live() {
    const SteadyTime end = world_.now() + std::chrono::seconds(40);
    while (world_.now() < end) {
      Random random = world_.ActRandom();
      if (!calm_ && random.Chance(1, 12) && world_.Act("scale")) {
        // Outside of `spec` it has no effect. The pinned seeds of `damage` depend on that.
        const Json change = {{"shardNum", 1 + random.Below(3)}};
        kube_.Change(kName, HasFeed(world_) ? Json{{"spec", change}} : change);
      }
      const int shard = collection_.shards()[random.Below(collection_.shards().size())];
      if (damage_.IsSound(shard)) Strike(shard, random);
      if (!run_.For(random.Between(Duration(), Duration(std::chrono::seconds(4))))) return false;
    }
    return true;
  }

  void Strike(int shard, Random& random) {
    // These seeds have adjacent ranges, and then often need the outcomes of undecided calls.
    if (world_.seed() % 12 == 2) return damage_.LoseOneAndSpoilTheRest(shard, random);
    const std::size_t replicas = calm_ ? 1 + random.Below(2) : 3 - random.Below(6) / 4;
    switch (random.Below(calm_ ? 5 : 6)) {
      case 0:
        return damage_.SpoilForAWhile(shard, replicas, random);
      case 1:
        return damage_.SpoilState(shard, random);
      case 2:
        return damage_.SpoilAFollowerAndLoseTheLeader(shard, random);
      case 5:
        return damage_.LoseOneAndSpoilTheRest(shard, random);
      default:
        return damage_.SpoilRecords(shard, replicas, random);
    }
  }

  bool Heal() {
    chaos_.Relent();
    const auto healed = Every(world_, std::chrono::milliseconds(200), [this] {
      for (const int shard : collection_.shards()) {
        if (!damage_.IsSound(shard)) return false;
      }
      return kube_.IsReady(kName);
    });
    bool reached = false;
    if (!run_.Until(healed, std::chrono::minutes(1), &reached)) return false;
    // What takes long costs little without clients.
    if (!reached) chains_.Stop();
    if (!reached && run_.feed() != nullptr) run_.feed()->Stop();
    if (!run_.Until(healed, std::chrono::minutes(15), &reached)) return false;
    return reached || run_.Fail("the damage does not heal: " + kube_.Condition(kName, "Ready"));
  }

  SimWorld& world_;
  const bool calm_ = world_.seed() % 3 == 0;
  BadDisks disks_;
  KubeWorld kube_{world_, Options()};
  KubeCollection collection_{kube_, kBucketCount};
  DiskDamage damage_{collection_, disks_};
  Chains chains_{collection_,
                 {.keys = 12,
                  .pause = std::chrono::seconds(1),
                  .timeout = std::chrono::seconds(calm_ ? 15 : 4),
                  .nothing_fails = calm_}};
  QuorumWatch quorums_{kube_, collection_, std::chrono::seconds(45)};
  RepairWatch repairs_{kube_, collection_, disks_};
  CheckedRun run_{collection_};
  Chaos chaos_{collection_, std::chrono::seconds(4), Chaos::Repair::kOperator};
};

}  // namespace

Outcome RunDamage(SimWorld& world) { return DamageRun(world).Play(); }

}  // namespace etalon::sim
