// The operator among other applications, quotas and people who make mistakes.
#include <algorithm>
#include <tuple>

#include "operator/platform/kubernetes/repair.h"
#include "sim/operator/tampering.h"
#include "sim/operator/testing.h"

namespace etalon::sim {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::Not;

class SharedClusterTest : public OperatorTest {
 protected:
  // Rewrites the children as an operator of version 0.1.0 left them, with one manual edit.
  void MakeAsReleased() {
    const Json object = kube.Object("orders");
    controller::Owner owner;
    owner.ns = "shop";
    owner.name = "orders";
    owner.uid = object["metadata"]["uid"];
    owner.collection = CollectionId(FromHex(TextAt(object, {"status", "collectionID"})));
    owner.spec = object["spec"];
    owner.old_defaults_version = object["spec"]["version"];
    const ShardUid uid(FromHex(TextAt(object["status"]["shards"][0], {"uid"})));
    const std::uint64_t version = object["status"]["topologyVersion"];
    for (const auto& [resource, wanted] :
         {std::pair(kube::kStatefulSets, controller::StorageSet(owner, "shard-0", uid, 3)),
          std::pair(kube::kDeployments, controller::RouterDeployment(owner, {2, version}))}) {
      const std::string name = wanted["metadata"]["name"];
      Json patch =
          controller::RepairPatch(Get(resource, name), wanted, controller::ReplicaCount::kSet);
      patch["spec"]["template"]["metadata"]["annotations"]["by"] = "hand";
      ASSERT_EQ(kube.server.Patch(resource, {"shop", name}, patch).status, 200);
    }
    Json strip;
    for (const char* added :
         {controller::kContentAnnotation, controller::kOwnerAnnotation,
          controller::kCollectionIdAnnotation, controller::kOldDefaultsAnnotation})
      strip["metadata"]["annotations"][added] = nullptr;
    for (const ChildName& child : ChildrenOf(kube, "orders"))
      (void)kube.server.Patch(child.resource, {"shop", child.name}, strip);
    for (const std::string& pod : kube.Pods()) (void)kube.server.Delete(kube::kPods, {"shop", pod});
    world.RunFor(minutes(1));
  }
};

TEST(SharedCluster, EveryObjectOfAnotherApplicationIsNamedAndLeftAlone) {
  const std::vector<ChildName> names = {{kube::kServices, "orders"},
                                        {kube::kServices, "orders-storages"},
                                        {kube::kServices, "orders-router-headless"},
                                        {kube::kServiceAccounts, "orders"},
                                        {kube::kDeployments, "orders-router"},
                                        {kube::kStatefulSets, "orders-shard-0"},
                                        {kube::kDisruptionBudgets, "orders-router"},
                                        {kube::kClaims, "data-orders-shard-0-0"},
                                        {kube::kPods, "orders-shard-0-0"},
                                        {kube::kConfigMaps, "orders-identity"},
                                        {kube::kConfigMaps, "orders-topology"},
                                        {kube::kConfigMaps, "orders-settings-0000000001"}};
  for (const ChildName& taken : names) {
    for (const Disguise disguise : {Disguise::kNone, Disguise::kOperatorLabels}) {
      if (taken.resource.kind == kube::kClaims.kind && disguise != Disguise::kNone) continue;
      const std::string named = std::string(taken.resource.kind) + " " + taken.name + " already";
      SCOPED_TRACE(named);
      SimWorld world(1);
      KubeWorld kube(world);
      (void)kube.server.Create(taken.resource, ForeignObject(taken.resource, taken.name, disguise));
      kube.StartOperator();
      Json spec = Spec(1, 1);
      spec["storage"]["volumeRetention"]["whenDeleted"] = "Delete";
      kube.Make("orders", spec);
      world.RunFor(seconds(15));
      EXPECT_THAT(kube.Condition("orders", "Stalled"), HasSubstr(named));
      EXPECT_THAT(kube.Condition("orders", "Ready"), HasSubstr("False"));
      (void)kube.server.Delete(kube::kCollections, {"shop", "orders"});
      world.RunFor(seconds(15));
      EXPECT_TRUE(kube.Object("orders").is_null());
      EXPECT_NE(kube.server.Find(taken.resource, {"shop", taken.name}), nullptr);
      const std::string path = kube::PathOf(taken.resource, {"shop", taken.name});
      for (const Write& write : kube.server.writes())
        EXPECT_NE(write.path.substr(0, write.path.find('?')), path) << write.body;
    }
  }
}

TEST(SharedCluster, EveryKindOfRejectedObjectStallsWithAWarningUntilItIsAccepted) {
  for (const kube::Resource& resource :
       {kube::kConfigMaps, kube::kDeployments, kube::kDisruptionBudgets, kube::kSecrets,
        kube::kServiceAccounts, kube::kServices, kube::kStatefulSets}) {
    SCOPED_TRACE(resource.kind);
    SimWorld world(1);
    KubeWorld kube(world);
    kube.server.Forbid(resource, kube::Method::kPost, "denied by a policy");
    kube.StartOperator();
    Json spec = Spec(1, 1);
    spec["security"] = Json::object();
    kube.Make("orders", spec);
    world.RunFor(minutes(2));
    // A response about a Secret may repeat its content, so it is not quoted.
    const char* cause = resource.kind == kube::kSecrets.kind
                            ? "orders-ca cannot be written: an admission webhook or policy denied"
                            : "denied by a policy";
    EXPECT_THAT(kube.Condition("orders", "Stalled"), HasSubstr(cause));
    std::string warnings;
    for (const auto& [key, event] : kube.server.All(kube::kEvents)) {
      if (TextAt(*event, {"type"}) == "Warning") warnings += TextAt(*event, {"note"});
    }
    EXPECT_THAT(warnings, HasSubstr(cause));
    kube.server.Forbid(resource, kube::Method::kPost, "");
    EXPECT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
  }
}

TEST_F(SharedClusterTest, AnotherServiceAccountResolvesThatConflict) {
  (void)kube.server.Create(kube::kServiceAccounts,
                           ForeignObject(kube::kServiceAccounts, "orders", Disguise::kNone));
  kube.StartOperator();
  kube.Make("orders", Spec(1, 1));
  ASSERT_TRUE(Says("Stalled", "ServiceAccount orders already exists"));
  EXPECT_EQ(PodUids().size(), 0u) << "no pod runs as the other application";
  Set("/storage/pod/serviceAccountName", "database");
  Set("/router/pod/serviceAccountName", "database");
  EXPECT_TRUE(BecomesReady());
}

// The operator restarts each time, so that it cannot repair from memory.
TEST_F(SharedClusterTest, EveryObjectIsRepairedAfterAnEditOrADeletion) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  const Json id = kube.Object("orders")["status"]["collectionID"];
  const auto volumes = Volumes();
  const auto behind_its_back = [&](const auto& change) {
    kube.KillOperator();
    change();
    kube.StartOperator();
    world.RunFor(seconds(5));
    ASSERT_TRUE(BecomesReady());
  };
  // Old topologies and settings are history, which nothing needs back.
  const auto is_history = [](const std::string& name) {
    return name == "orders-topology-0000000001" || name.starts_with("orders-settings-");
  };
  std::vector<ChildName> children = ChildrenOf(kube, "orders");
  std::reverse(children.begin(), children.end());  // the newest topology while it has a history
  ASSERT_GE(children.size(), 13u);
  for (const ChildName& child : children) {
    const ObjectKey key{"shop", child.name};
    const auto pod = Get(kube::kPods, "orders-shard-0-0")["metadata"]["uid"];
    for (const Json& edit : EditsOf(child.resource)) {
      SCOPED_TRACE(child.name + " " + edit.dump());
      behind_its_back([&] { (void)kube.server.Patch(child.resource, key, edit); });
      const Json now = Get(child.resource, child.name);
      if (is_history(child.name)) continue;
      EXPECT_FALSE(IsEdited(now)) << now;
      EXPECT_EQ(TextAt(now, {"metadata", "labels", controller::kManagedBy}), "etalon-operator");
    }
    EXPECT_EQ(Get(kube::kPods, "orders-shard-0-0")["metadata"]["uid"], pod) << child.name;
    SCOPED_TRACE(child.name + " deleted");
    behind_its_back([&] { (void)kube.server.Delete(child.resource, key); });
    EXPECT_TRUE(is_history(child.name) || !Get(child.resource, child.name).is_null());
  }
  for (const std::string& pod : kube.Pods()) (void)kube.server.Delete(kube::kPods, {"shop", pod});
  world.RunFor(seconds(20));
  EXPECT_TRUE(BecomesReady());
  EXPECT_EQ(kube.Object("orders")["status"]["collectionID"], id);
  EXPECT_EQ(Volumes(), volumes);
}

TEST_F(SharedClusterTest, EditedLabelsAreRepairedOnAClaimAndReportedOnAPod) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  const auto label = [&](const kube::Resource& resource, const std::string& name, const char* key,
                         const Json& value) {
    const Json patch = {{"metadata", {{"labels", {{key, value}}}}}};
    ASSERT_EQ(kube.server.Patch(resource, {"shop", name}, patch).status, 200);
  };
  const auto pods = PodUids();
  label(kube::kClaims, "data-orders-shard-0-1", controller::kShardUidLabel, "edited");
  world.RunFor(seconds(5));
  EXPECT_THAT(Get(kube::kClaims, "data-orders-shard-0-1").dump(), Not(HasSubstr("edited")));

  const std::string storage = "orders-shard-0-1";
  for (const auto& [pod, key, value, says] :
       {std::tuple(storage, controller::kManagedBy, controller::kOperatorName,
                   "Pod orders-shard-0-1 exists but lacks the label app.kubernetes.io/managed-by"),
        std::tuple(storage, controller::kCollectionLabel, "orders",
                   "Pod orders-shard-0-1 exists but lacks the label etalon.dev/collection"),
        std::tuple(AnyRouter(), controller::kManagedBy, controller::kOperatorName,
                   "Deployment orders-router has 2 pods, but only 1 with the label")}) {
    label(kube::kPods, pod, key, nullptr);
    EXPECT_TRUE(Says("Stalled", says, seconds(40)));
    label(kube::kPods, pod, key, value);
    EXPECT_TRUE(BecomesReady());
  }
  EXPECT_EQ(PodUids(), pods);
}

TEST_F(SharedClusterTest, ASettingThatTheVersionIgnoresIsReportedAndRestartsNothing) {
  Json spec = Spec(1, 1);
  spec["version"] = "0.1.0";
  ASSERT_TRUE(Start(spec));
  const auto pods = PodUids();
  Set("/storage/memoryBudget", "1Gi");
  EXPECT_TRUE(Says("Stalled", "spec.storage.memoryBudget has no effect before version 0.2.0"));
  world.RunFor(seconds(20));
  EXPECT_EQ(PodUids(), pods);
}

TEST_F(SharedClusterTest, TheIdSurvivesItsConfigMap) {
  ASSERT_TRUE(Start(Spec(1, 1)));
  const Json before = Get(kube::kConfigMaps, "orders-identity")["data"];
  kube.KillOperator();
  (void)kube.server.Delete(kube::kConfigMaps, {"shop", "orders-identity"});
  (void)kube.server.Delete(kube::kPods, {"shop", "orders-shard-0-0"});
  kube.StartOperator();
  world.RunFor(seconds(10));
  EXPECT_TRUE(BecomesReady());
  EXPECT_EQ(Get(kube::kConfigMaps, "orders-identity")["data"], before);
}

TEST_F(SharedClusterTest, OrphanedObjectsAreTakenOverOnlyByAnAdoption) {
  Json spec = Spec(1, 1);
  spec["storage"]["volumeRetention"]["whenDeleted"] = "Delete";
  ASSERT_TRUE(Start(spec));
  const std::string id = kube.Object("orders")["status"]["collectionID"];
  const auto pods = PodUids();
  (void)kube.server.Delete(kube::kCollections, {"shop", "orders"},
                           {{"propagationPolicy", "Orphan"}});
  world.RunFor(seconds(20));
  kube.Make("orders", spec);
  ASSERT_TRUE(Says("Stalled", "etalon.dev/adopt: " + id));
  const Json adopt = {{"metadata", {{"annotations", {{"etalon.dev/adopt", id}}}}}};
  // An adoption that is rejected deletes nothing either.
  Set("/bucketCount", 61);
  (void)kube.server.Delete(kube::kConfigMaps, {"shop", "orders-identity"});
  kube.Change("orders", adopt);
  ASSERT_TRUE(Says("Stalled", "are fixed at creation"));
  (void)kube.server.Delete(kube::kCollections, {"shop", "orders"});
  world.RunFor(seconds(20));
  kube.Make("orders", spec);
  kube.Change("orders", adopt);
  ASSERT_TRUE(BecomesReady());
  EXPECT_EQ(PodUids(), pods);
  EXPECT_FALSE(IsDeleting(Get(kube::kClaims, "data-orders-shard-0-0")));
}

TEST_F(SharedClusterTest, PodsThatOnlyTheOperatorCannotReachKeepRunning) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  const auto pods = PodUids();
  for (const char* hidden : {"router", "orders"}) {
    kube.HideFromOperators(hidden);
    world.RunFor(minutes(1));
    EXPECT_THAT(kube.Condition("orders", "Ready"), HasSubstr("check NetworkPolicies"));
  }
  // An outdated follower that does not respond is not broken either.
  kube.HideFromOperators(kube.storage("orders-shard-0-0")->shard()->is_leader() ? "shard-0-1"
                                                                                : "shard-0-0");
  Set("/storage/image", "next");
  world.RunFor(minutes(1));
  EXPECT_EQ(PodUids(), pods);
  kube.HideFromOperators(std::nullopt);
  EXPECT_TRUE(BecomesReady());
}

// The disruption budget counts ready pods.
TEST_F(SharedClusterTest, AReplicaWithAnEmptyVolumeIsNotReadyUntilItVotes) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  kube.KillOperator();
  (void)kube.server.Delete(kube::kClaims, {"shop", "data-orders-shard-0-1"});
  (void)kube.server.Delete(kube::kPods, {"shop", "orders-shard-0-1"});
  world.RunFor(seconds(30));
  ASSERT_NE(kube.storage("orders-shard-0-1"), nullptr);
  EXPECT_FALSE(IsReady(Get(kube::kPods, "orders-shard-0-1")));
  EXPECT_TRUE(IsReady(Get(kube::kPods, "orders-shard-0-0")));
  kube.StartOperator();
  EXPECT_TRUE(world.RunUntil([&] { return kube.storage("orders-shard-0-1")->IsCaughtUpVoter(); },
                             minutes(1)));
  // Cut off from its shard, it stops counting.
  kube.StopNode(NodeOf("orders-shard-0-0"));
  kube.StopNode(NodeOf("orders-shard-0-2"));
  world.RunFor(seconds(5));
  EXPECT_FALSE(IsReady(Get(kube::kPods, "orders-shard-0-1")));
}

TEST_F(SharedClusterTest, TheStatusNamesAQuota) {
  kube.server.SetPodQuota(0);
  kube.StartOperator();
  kube.Make("orders", Spec(1, 1));
  EXPECT_TRUE(Says("Ready", "exceeded quota", seconds(8)));
  EXPECT_TRUE(Says("Stalled", "pod orders-shard-0-0 cannot be created"));
  kube.server.SetPodQuota(1);
  EXPECT_TRUE(Says("Stalled", "a router pod cannot be created", seconds(30)));
  kube.server.SetPodQuota(3);
  ASSERT_TRUE(BecomesReady()) << "the default resources satisfy the quota";
  // There is no room for the extra router of a roll, so the running ones get the topology.
  Set("/spaces", Json::parse(R"([{"name": "rows"}, {"name": "other"}, {"name": "more"}])"));
  EXPECT_TRUE(Says("TopologyConverged", "True: topology 3"));
}

TEST_F(SharedClusterTest, TheStatusNamesWhatKeepsAPodFromRunning) {
  ASSERT_TRUE(Start(Spec(1, 1)));
  kube.SetMissingImages({"none"});
  Set("/sidecar/image", "none");
  EXPECT_TRUE(Says("Stalled", "container sidecar: ImagePullBackOff", seconds(30)));
  Set("/sidecar/image", nullptr);
  ASSERT_TRUE(BecomesReady());
  Set("/router/pod/volumes", Json::parse(R"([{"name": "a", "configMap": {"name": "absent"}}])"));
  EXPECT_TRUE(Says("Ready", "FailedMount: configmap \"absent\" not found", seconds(10)));
  Set("/router/pod/volumes", nullptr);
  ASSERT_TRUE(BecomesReady());
  for (int i = 0; i < 2; ++i) {
    kube.kubelets().EndContainer({"shop", "orders-shard-0-0"}, "storage", 137, kOutOfMemory);
    world.RunFor(seconds(1));
  }
  EXPECT_TRUE(Says("Ready", "(OOMKilled): raise its memory limit", seconds(5)));
  Set("/replicasPerShard", 5);
  EXPECT_TRUE(Says("Stalled", "is unschedulable: 0/3 nodes are available", seconds(40)));
}

TEST_F(SharedClusterTest, EvictedPodsDoNotKeepReadyFalse) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  const std::string router = AnyRouter();
  kube.kubelets().Evict({"shop", router});
  kube.kubelets().Evict({"shop", "orders-shard-0-1"});
  world.RunFor(seconds(30));
  EXPECT_THAT(kube.Condition("orders", "Ready"), HasSubstr("True: 1 shard and 2 routers"));
  EXPECT_TRUE(IsFailed(Get(kube::kPods, router)));
}

TEST_F(SharedClusterTest, AnAutoscalerKeepsItsNumberOfRouters) {
  Json spec = Spec(1, 1);
  spec["router"]["autoscaled"] = true;
  ASSERT_TRUE(Start(spec));
  world.RunFor(seconds(5));
  const std::uint64_t deeds = kube.Deeds();
  (void)kube.server.Patch(kube::kDeployments, {"shop", "orders-router"},
                          {{"spec", {{"replicas", 4}}}});
  EXPECT_TRUE(Says("Ready", "True: 1 shard and 4 routers"));
  EXPECT_EQ(kube.Deeds(), deeds);
  Set("/shardNum", 2);
  ASSERT_TRUE(BecomesReady());
  EXPECT_EQ(Get(kube::kDeployments, "orders-router")["spec"]["replicas"], 4);
  Set("/router/autoscaled", false);
  ASSERT_TRUE(BecomesReady());
  EXPECT_EQ(Get(kube::kDeployments, "orders-router")["spec"]["replicas"], 2);
}

TEST_F(SharedClusterTest, AFailingListMakesTheOperatorUnready) {
  Faults faults;
  faults.script = [](const kube::HttpRequest& request) -> std::optional<Fault> {
    const bool nodes = request.path.find("/nodes") != std::string::npos;
    return nodes && request.path.find("watch=true") != std::string::npos ? Fault::kError
                                                                         : Fault::kNone;
  };
  kube.SetFaults(faults);
  kube.StartOperator();
  world.RunFor(seconds(3));
  EXPECT_FALSE(world.RunUntil([&] { return kube.candidate().WhyNotReady().empty(); }, minutes(3)));
  kube.SetFaults({});
  EXPECT_TRUE(world.RunUntil([&] { return kube.candidate().WhyNotReady().empty(); }, seconds(10)));
}

TEST_F(SharedClusterTest, NewPodDefaultsWaitForTheNextVersion) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  kube.KillOperator();
  ASSERT_NO_FATAL_FAILURE(MakeAsReleased());
  const auto pods = PodUids();
  for (int i = 0; i < 2; ++i) {
    kube.StartOperator();
    world.RunFor(seconds(30));
    ASSERT_TRUE(BecomesReady());
    EXPECT_EQ(PodUids(), pods);
    kube.KillOperator();
  }
  EXPECT_THAT(Get(kube::kPods, "orders-shard-0-0").dump(), Not(HasSubstr("ETALON_READINESS")));
  kube.StartOperator();
  Set("/version", "0.4.1");
  ASSERT_TRUE(BecomesReady());
  EXPECT_THAT(Get(kube::kPods, "orders-shard-0-0").dump(), HasSubstr("ETALON_READINESS"));
}

TEST_F(SharedClusterTest, AVersionThatChangesWithTheOperatorGetsTheNewPodDefaults) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  kube.KillOperator();
  ASSERT_NO_FATAL_FAILURE(MakeAsReleased());
  Set("/version", "0.4.1");
  kube.StartOperator();
  ASSERT_TRUE(BecomesReady());
  EXPECT_THAT(Get(kube::kPods, "orders-shard-0-0").dump(), HasSubstr("ETALON_READINESS"));
}

TEST_F(SharedClusterTest, AStatefulSetThatIsScaledByHandIsScaledBack) {
  ASSERT_TRUE(Start(Spec(1, 1)));
  for (const int replicas : {12, 0}) {
    (void)kube.server.Patch(kube::kStatefulSets, {"shop", "orders-shard-0"},
                            {{"spec", {{"replicas", replicas}}}});
    world.RunFor(minutes(1));
    EXPECT_TRUE(BecomesReady());
    EXPECT_EQ(Get(kube::kStatefulSets, "orders-shard-0")["spec"]["replicas"], 1);
  }
}

TEST_F(SharedClusterTest, NoRecordOfAShardHoldsATopologyAndNoneOutlivesItsVolumes) {
  Json spec = Spec(4, 1);
  spec["storage"]["volumeRetention"]["whenScaled"] = "Delete";
  ASSERT_TRUE(Start(spec));
  const auto records_of_shards = [&] {
    std::size_t count = 0;
    for (const auto& [key, map] : kube.server.All(kube::kConfigMaps)) {
      const std::string& kind = TextAt(*map, {"metadata", "labels", controller::kRecordLabel});
      if (kind != "form" && kind != "doomed") continue;
      EXPECT_THAT(At(*map, {"data"}).dump(), Not(HasSubstr("topology"))) << key.name;
      ++count;
    }
    return count;
  };
  EXPECT_EQ(records_of_shards(), 4u);
  Set("/shardNum", 2);
  ASSERT_TRUE(BecomesReady());
  world.RunFor(seconds(30));
  EXPECT_EQ(records_of_shards(), 2u);
  EXPECT_EQ(Volumes().size(), 2u);
}

}  // namespace
}  // namespace etalon::sim
