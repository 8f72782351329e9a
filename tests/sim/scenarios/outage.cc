// A lasting failure on Kubernetes, combined with ordinary changes and with the manual's repairs.
// Nothing that survived the failure may be lost, and the status must stay true.

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/checkers/invariants.h"
#include "sim/operator/quorum_watch.h"
#include "sim/operator/ready_watch.h"
#include "sim/scenarios/outage_admin.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"

namespace etalon::sim {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

class Outage {
 public:
  explicit Outage(SimWorld& world) : world_(world), random_(world.random().Fork()) {
    run_.Add([this] { return quorums_.Check(); });
    run_.Add([this] { return readiness_.Check(); });
    run_.Add([this] { return rolled_back_ ? std::string() : CheckOwners(collection_); });
  }

  Outcome Play() {
    constexpr std::array kFailures = {&Outage::LoseANode,      &Outage::LoseEverything,
                                      &Outage::CutShardsApart, &Outage::CutRoutersOff,
                                      &Outage::LoseShards,     &Outage::AdoptWhatIsLeft,
                                      &Outage::RollAShardBack};
    (void)(this->*kFailures[(world_.seed() - 1) % kFailures.size()])();
    Outcome outcome = run_.Result("");
    outcome.acknowledged = OutageAdmin::kRecords;
    return outcome;
  }

 private:
  static constexpr const char* kName = OutageAdmin::kName;
  static constexpr std::uint32_t kBucketCount = 24;
  static constexpr Duration kGrace = seconds(5);
  // ReadyWatch has judged a defect that lasts this long, even if no status is written.
  static constexpr Duration kUntilJudged = controller::kLookAnyway + 4 * kGrace;

  bool LoseANode() {
    if (!Begin(1 + random_.Below(2), 3)) return false;
    const std::string node = "node-" + std::to_string(random_.Below(3));
    kube_.StopNode(node);
    admin_.Cordon(node, true);
    std::vector<std::string> pods;
    for (const auto& [key, pod] : kube_.server.All(kube::kPods)) {
      if (TextAt(*pod, {"spec", "nodeName"}) == node) pods.push_back(key.name);
    }
    for (const std::string& pod : pods) DeleteVolumes(pod);
    if (!run_.For(kGrace)) return false;
    for (const std::string& pod : pods)
      admin_.Delete(kube::kPods, pod, {{"gracePeriodSeconds", 0}});
    if (!run_.For(kGrace)) return false;
    admin_.Set("/storage/image", "next");
    admin_.Set("/shardNum", 3);
    if (!MakeChanges()) return false;
    admin_.Set("/shardNum", shards_);
    kube_.server.ForgetWrites();
    if (!Await("the scale-out is not withdrawn",
               [this] { return admin_.List(kube::kStatefulSets, "").size() == shards_; }) ||
        !SurvivorsAreIntact()) {
      return false;
    }
    const auto creates_a_set = [](const auto& write) {
      return write.status == 201 && write.path.find("/statefulsets") != std::string::npos;
    };
    if (std::ranges::any_of(kube_.server.writes(), creates_a_set))
      return run_.Fail("a withdrawn StatefulSet was created again");
    kube_.StartNode(node);
    admin_.Cordon(node, false);
    return Finish();
  }

  // Only the annotation or the status still says that there was data.
  bool LoseEverything() {
    if (!Begin(1 + random_.Below(2), AnyReplicas())) return false;
    if (random_.Chance(1, 2)) {
      if (!Recreate({"shard"})) return false;
    } else {
      kube_.KillOperator();
      for (const kube::Resource& resource :
           {kube::kStatefulSets, kube::kDeployments, kube::kConfigMaps, kube::kClaims})
        admin_.Delete(resource, "");
      if (!AwaitNoPods()) return false;
      kube_.StartOperator();
    }
    survivors_.clear();
    const std::string advice = "collection " + id_ + ": restore its volumes";
    return Says("Stalled", advice) && MakeChanges() && Says("Stalled", advice);
  }

  // The rebalancer reaches none of the new shards.
  bool CutShardsApart() {
    if (!Begin(2, 1)) return false;
    for (int i = 2; i < 6; ++i)
      world_.net().Cut("orders-shard-0-0", "orders-shard-" + std::to_string(i) + "-0");
    admin_.Set("/resharding/strategy", "Weights");
    // By bytes it cannot even count the moves, so only its missing verdict keeps Ready false.
    if (world_.seed() % 14 < 7) admin_.Set("/rebalancing/balanceBy", "Bytes");
    admin_.Set("/shardNum", 3 + random_.Below(4));
    if (!run_.For(seconds(20)) || !MakeChanges()) return false;
    world_.net().HealAll();
    return Finish();
  }

  // First the routers of a rollout reach no storage, and then no router reaches shard-1.
  bool CutRoutersOff() {
    if (!Begin(2, AnyReplicas())) return false;
    const std::vector<std::string> working = collection_.routers();
    admin_.Set("/router/image", "next");
    admin_.Set("/shardNum", ++shards_);
    const auto resharded_and_reported = [this] {
      return kube_.Condition(kName, "Resharding").starts_with("False") &&
             kube_.Condition(kName, "Stalled").find("runs but is not ready") != std::string::npos;
    };
    for (const SteadyTime end = world_.now() + minutes(5); !resharded_and_reported();) {
      if (!CutRouters("shard", {working.begin(), working.end()}, seconds(1))) return false;
      if (collection_.routers() != working)
        return run_.Fail("a router that reaches no storage replaced a working one");
      if (world_.now() > end)
        return run_.Fail("a stuck rollout blocks or is not reported: " +
                         kube_.Condition(kName, "Ready"));
    }
    world_.net().HealAll();
    readiness_.SetRoutersCut(true);
    if (!CutRouters("shard-1", {}, kUntilJudged)) return false;
    readiness_.SetRoutersCut(false);
    world_.net().HealAll();
    return Finish();
  }

  bool LoseShards() {
    if (!Begin(1 + random_.Below(3), AnyReplicas())) return false;
    if (random_.Chance(1, 2) && !BeginResharding()) return false;
    const std::set<std::string> lost = ChooseShards(2);
    for (const std::string& shard : lost) {
      // Without its form, only the topology and the settings say that it was bootstrapped.
      if (world_.seed() % 14 < 7) admin_.Delete(kube::kConfigMaps, uids_.at(shard));
      DeleteVolumes(shard);
      admin_.Delete(kube::kPods, shard, {{"gracePeriodSeconds", 0}});
    }
    if (!Says("Available", "etalonctl abandon")) return false;
    survivors_ = admin_.ReadRecords();
    if (!MakeChanges() || !Abandon(lost) || !Finish()) return false;
    // An adoption must find the data although the first shards may be gone.
    return random_.Chance(1, 2) || (Recreate({}) && Finish());
  }

  bool AdoptWhatIsLeft() {
    const bool node_is_lost = random_.Chance(1, 3);
    if (!Begin(2 + random_.Below(2), node_is_lost ? 3 : AnyReplicas())) return false;
    if (node_is_lost) {
      admin_.Cordon("node-1", true);
      if (!Recreate({}) ||
          !Await("a majority is not adopted", [this] { return !collection_.routers().empty(); }) ||
          !SurvivorsAreIntact()) {
        return false;
      }
      admin_.Cordon("node-1", false);
      return Finish();
    }
    const std::set<std::string> lost = ChooseShards(1);
    for (const std::string& pod : admin_.List(kube::kPods, *lost.begin()))
      world_.net().Isolate(pod);
    survivors_ = admin_.ReadRecords();
    world_.net().HealAll();
    return Recreate(lost) && Says("Stalled", "etalonctl abandon " + *lost.begin()) &&
           MakeChanges() && Abandon(lost) && Finish();
  }

  // A whole shard returns on volumes from before a resharding.
  bool RollAShardBack() {
    if (!Begin(1 + random_.Below(2), AnyReplicas())) return false;
    std::map<std::string, Platter::Names> snapshots;
    for (const std::string& pod : admin_.List(kube::kPods, *ChooseShards(1).begin()))
      snapshots[pod] = world_.disk(pod).Snapshot();
    shards_ *= 2;
    admin_.Set("/shardNum", shards_);
    if (!Finish()) return false;
    rolled_back_ = true;
    for (const auto& [pod, snapshot] : snapshots) {
      kube_.Crash(pod, CrashKind::kPower);
      world_.disk(pod).Restore(snapshot);
    }
    if (!run_.For(kUntilJudged) || !Says("Stalled", "quarantined buckets") || !MakeChanges() ||
        !Succeeds("repair", admin_.Repair({}))) {
      return false;
    }
    rolled_back_ = false;
    return Finish();
  }

  int AnyReplicas() { return random_.Chance(1, 2) ? 1 : 3; }

  bool Begin(std::uint64_t shards, int replicas) {
    shards_ = shards;
    kube_.Make(kName, {{"version", "0.4.0"},
                       {"bucketCount", kBucketCount},
                       {"shardNum", shards},
                       {"replicasPerShard", replicas},
                       {"spaces", {{{"name", "rows"}}}},
                       {"shardBy", {{"field", "id"}, {"type", "String"}, {"hash", "Murmur3"}}}});
    admin_.Set("/router/configUpdate", random_.Chance(1, 2) ? "Live" : "Rolling");
    admin_.Set("/resharding/strategy", random_.Chance(1, 2) ? "Split" : "Automatic");
    admin_.Set("/storage/volumeRetention/whenScaled", "Delete");
    kube_.StartOperator();
    if (!Finish()) return false;
    id_ = TextAt(kube_.Object(kName), {"status", "collectionID"});
    return true;
  }

  // Runs until some moment of a transfer to a new shard.
  bool BeginResharding() {
    admin_.Set("/shardNum", ++shards_);
    const auto receives = [this](int shard) {
      const bucket::StateMachine* state = collection_.LeaderState(shard);
      return state != nullptr && !state->incoming().empty();
    };
    return run_.Until([&] { return std::ranges::any_of(collection_.shards(), receives); },
                      minutes(2), "no bucket moves") &&
           run_.For(random_.Between(Duration::zero(), std::chrono::milliseconds(30)));
  }

  std::set<std::string> ChooseShards(int at_most) {
    std::set<std::string> chosen;
    for (int i = 0; i < at_most; ++i) {
      const std::string shard = "shard-" + std::to_string(random_.Below(shards_));
      uids_[shard] = ToHex(kube_.processes().at("orders-" + shard + "-0").shard.value());
      chosen.insert(shard);
    }
    return chosen;
  }

  void DeleteVolumes(const std::string& part) {
    admin_.Delete(kube::kClaims, part);
    admin_.Delete(kube::kPods, part);
  }

  // Deletes the collection and the named volumes, and adopts the rest.
  bool Recreate(const std::set<std::string>& lost) {
    const Json spec = kube_.Object(kName)["spec"];
    admin_.Delete(kube::kCollections, kName);
    for (const std::string& part : lost) admin_.Delete(kube::kClaims, part);
    if (!AwaitNoPods()) return false;
    kube_.Make(kName, spec);
    admin_.Annotate("etalon.dev/adopt", id_);
    return true;
  }

  bool CutRouters(const std::string& storages, const std::set<std::string>& spared,
                  Duration duration) {
    // A new pod is listed for a second before its router starts.
    for (const SteadyTime end = world_.now() + duration; world_.now() < end;) {
      for (const std::string& pod : admin_.List(kube::kPods, "router")) {
        if (spared.contains(pod)) continue;
        for (const std::string& other : admin_.List(kube::kPods, storages))
          world_.net().Cut(pod, other);
      }
      if (!run_.For(std::chrono::milliseconds(500))) return false;
    }
    return true;
  }

  bool MakeChanges() {
    for (int i = 0; i < 3; ++i) {
      const std::string name = "change-" + std::to_string(i);
      switch (random_.Below(4)) {
        case 0:
          if (world_.Act("storage image")) admin_.Set("/storage/image", name);
          break;
        case 1:
          if (world_.Act("router image")) admin_.Set("/router/image", name);
          break;
        case 2:
          if (world_.Act("space")) admin_.Set("/spaces", {{{"name", "rows"}}, {{"name", name}}});
          break;
        default:
          RestartOperator();
      }
      if (!run_.For(random_.Between(seconds(1), seconds(5)))) return false;
    }
    return true;
  }

  void RestartOperator() {
    if (!world_.Act("operator killed")) return;
    kube_.KillOperator();
    kube_.StartOperator();
  }

  bool Abandon(const std::set<std::string>& lost) {
    // A rebalancer waits for the lost buckets. Without one, only their count keeps Ready false.
    const bool without_rebalancer = world_.seed() % 14 < 7;
    if (without_rebalancer) admin_.Set("/rebalancing/mode", "Disabled");
    std::string uids;
    for (const std::string& shard : lost) {
      uids += (uids.empty() ? "" : ",") + uids_.at(shard);
      admin_.Annotate("etalon.dev/abandon", uids);
      if (!run_.For(random_.Between(Duration::zero(), seconds(1)))) return false;
      RestartOperator();
    }
    const auto stopped = [this](const std::string& shard) {
      return admin_.List(kube::kPods, shard).empty();
    };
    if (!Await("an abandoned shard still runs",
               [&] { return std::ranges::all_of(lost, stopped); })) {
      return false;
    }
    for (const std::string& shard : lost) {
      if (!Succeeds("abandon", admin_.SettleAbandoned(ShardUid(FromHex(uids_.at(shard))))))
        return false;
    }
    if (!run_.For(random_.Between(seconds(5), seconds(40)))) return false;
    for (const std::string& shard : lost) {
      if (admin_.List(kube::kClaims, shard).empty())
        return run_.Fail("the volumes of " + shard + " were deleted");
    }
    if (without_rebalancer) admin_.Set("/rebalancing/mode", "Automatic");
    return Succeeds("repair", admin_.Repair({.lose_data = true, .create_empty = true}));
  }

  bool Succeeds(const std::string& command, const Status& status) {
    return status.ok() || run_.Fail(command + ": " + status.ToString());
  }

  bool Await(const std::string& failure, const std::function<bool()>& done) {
    bool reached = false;
    return run_.Until(Every(world_, seconds(1), done), minutes(5), &reached) &&
           (reached || run_.Fail(failure + "; Ready is " + kube_.Condition(kName, "Ready")));
  }

  bool AwaitNoPods() {
    return Await("pods remain", [this] { return kube_.server.All(kube::kPods).empty(); }) &&
           run_.For(seconds(2));
  }

  bool Says(const std::string& type, const std::string& text) {
    return Await(type + " does not say: " + text,
                 [&] { return kube_.Condition(kName, type).find(text) != std::string::npos; });
  }

  bool SurvivorsAreIntact() {
    return survivors_.empty() || std::ranges::includes(admin_.ReadRecords(), survivors_) ||
           run_.Fail("a record that had survived cannot be read");
  }

  bool Finish() {
    if (!Await("it does not become ready", [this] { return kube_.IsReady(kName); }) ||
        !SurvivorsAreIntact())
      return false;
    survivors_ = admin_.WriteRecords();
    return survivors_.size() == OutageAdmin::kRecords ||
           run_.Fail("writes fail although it is ready");
  }

  SimWorld& world_;
  Random random_;
  KubeWorld kube_{world_};
  KubeCollection collection_{kube_, kBucketCount};
  OutageAdmin admin_{kube_, collection_};
  QuorumWatch quorums_{kube_, collection_, kGrace};
  ReadyWatch readiness_{kube_, collection_, kGrace};
  CheckedRun run_{collection_, CheckedRun::Disks::kLossy};
  std::uint64_t shards_ = 0;
  bool rolled_back_ = false;  // Such a shard serves stale buckets until it has compared them.
  std::string id_;
  std::map<std::string, std::string> uids_;  // Of the lost shards, by name.
  std::set<int> survivors_;                  // The records that must not be lost.
};

}  // namespace

Outcome RunOutage(SimWorld& world) { return Outage(world).Play(); }

}  // namespace etalon::sim
