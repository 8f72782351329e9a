// The operator on Kubernetes, whole: its client, informers, controller and planner against a
// simulated API server, and real storages and routers in the pods.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "sim/operator/ready_watch.h"
#include "sim/operator/testing.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::Ge;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Le;

TEST(OperatorOnIpv6, ReachesItsPods) {
  SimWorld world(1);
  KubeWorldOptions options;
  options.kubelets.ipv6 = true;
  KubeWorld kube(world, options);
  kube.StartOperator();
  kube.Make("orders", Spec(1, 3));
  EXPECT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
}

TEST_F(OperatorTest, UpAndDownWithoutAFailedCall) {
  kube.StartOperator();
  kube.Make("orders", Spec(2, 3));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(kube.Pods().size(), 8u);
  Chains clients(collection, kPatient);
  clients.Start();
  world.RunFor(seconds(2));
  for (const int shards : {3, 2}) {
    kube.Change("orders", {{"spec", {{"shardNum", shards}}}});
    ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
    EXPECT_EQ(kube.Object("orders")["status"]["shardNum"], shards);
  }
  EXPECT_TRUE(world.RunUntil([&] { return kube.Pods().size() == 8; }, minutes(1)));
  ExpectContent(clients);
  EXPECT_EQ(kube.server.All(kube::kClaims).size(), 9u) << "volumes are kept";
}

TEST_F(OperatorTest, NothingIsWrittenAtRest) {
  kube.StartOperator();
  kube.Make("orders", Spec(2, 1));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  world.RunFor(seconds(30));
  kube.server.ForgetWrites();
  world.RunFor(minutes(10));
  EXPECT_EQ(kube.Written(), "");
  // Another operator finds all as it should be. It tells nobody again what was told, and conditions
  // keep the times at which they turned.
  kube.KillOperator();
  kube.StartOperator();
  world.RunFor(minutes(2));
  EXPECT_EQ(kube.Written(), "");
}

// Whatever it was doing, the next one goes on.
TEST_F(OperatorTest, AnOperatorThatDiesAgainAndAgainGetsThere) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 1));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  Chains clients(collection, kPatient);
  clients.Start();
  for (const int shards : {3, 1, 2}) {
    kube.Change("orders", {{"spec", {{"shardNum", shards}}}});
    for (int i = 0; i < 12; ++i) {
      kube.KillOperator();
      kube.StartOperator();
      world.RunFor(std::chrono::milliseconds(100 + 150 * i));
    }
  }
  ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
  ExpectContent(clients);
}

// Each does one thing. So one dies after every single step of the way up and down.
TEST_F(OperatorTest, AnOperatorThatDiesAfterEachThingItDoesGetsThere) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 1));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  Chains clients(collection, kPatient);
  clients.Start();
  int died = 0;
  for (const int shards : {2, 1}) {
    kube.Change("orders", {{"spec", {{"shardNum", shards}}}});
    while (!kube.IsReady("orders")) {
      const std::uint64_t before = kube.Deeds();
      ASSERT_TRUE(world.RunUntil([&] { return kube.Deeds() != before || kube.IsReady("orders"); },
                                 minutes(5)))
          << kube.Condition("orders", "Ready");
      if (kube.IsReady("orders")) break;
      kube.KillOperator();
      kube.StartOperator();
      ASSERT_LT(++died, 500) << kube.Written();
    }
  }
  EXPECT_GT(died, 20);
  ExpectContent(clients);
}

TEST_F(OperatorTest, AnotherImageGoesFromPodToPodAndABadOneStopsAtTheFirst) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 3));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  Chains clients(collection, kPatient);
  clients.Start();
  const auto running = [&](const std::string& image) {
    int pods = 0;
    for (const auto& [key, pod] : kube.server.All(kube::kPods))
      pods += (*pod)["spec"]["containers"][0]["image"] == image;
    return pods;
  };
  kube.Change("orders", {{"spec", {{"storage", {{"image", "new"}}}}}});
  ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(running("new"), 3);
  EXPECT_EQ(kube.Object("orders")["status"]["topologyVersion"], 2) << "routers saw nothing";

  kube.SetMissingImages({"bad"});
  kube.Change("orders", {{"spec", {{"storage", {{"image", "bad"}}}}}});
  world.RunFor(minutes(5));
  EXPECT_EQ(running("bad"), 1);
  EXPECT_THAT(kube.Condition("orders", "Ready"), HasSubstr("revert the change"));
  EXPECT_THAT(kube.Condition("orders", "Available"), HasSubstr("True"));

  kube.Change("orders", {{"spec", {{"storage", {{"image", "new"}}}}}});
  ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(running("new"), 3);
  ExpectContent(clients);
}

TEST_F(OperatorTest, NoStorageRestartsWhileARouterHasTheOldImage) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  const auto pods = PodUids();
  const auto old = [&](const std::string& kind) {
    return std::ranges::count_if(kube.server.All(kube::kPods), [&](const auto& pod) {
      return pod.first.name.find(kind) != std::string::npos &&
             pods.contains(TextAt(*pod.second, {"metadata", "uid"})) &&
             (kind == "router" || !IsDeleting(*pod.second));
    });
  };
  kube.Change("orders",
              {{"spec", {{"storage", {{"image", "new"}}}, {"router", {{"image", "new"}}}}}});
  ASSERT_TRUE(world.RunUntil([&] { return old("shard") < 3; }, minutes(5)));
  EXPECT_EQ(old("router"), 0);
  EXPECT_TRUE(BecomesReady());
}

TEST_F(OperatorTest, RoutersThatCannotRollHoldBackStoragesOnlyForANewImage) {
  ASSERT_TRUE(Start(Spec(1, 1)));
  const auto image = [&] {
    const Json pod = Get(kube::kPods, "orders-shard-0-0");
    return pod.is_null() ? Json() : pod["spec"]["containers"][0]["image"];
  };
  kube.SetMissingImages({"bad"});
  kube.Change("orders",
              {{"spec", {{"storage", {{"image", "new"}}}, {"router", {{"image", "bad"}}}}}});
  world.RunFor(minutes(1));
  EXPECT_NE(image(), "new");
  const Json absent = {{{"name", "extra"}, {"configMap", {{"name", "absent"}}}}};
  Set("/router", {{"image", nullptr}, {"pod", {{"volumes", absent}}}});
  EXPECT_TRUE(
      world.RunUntil(Every(world, seconds(1), [&] { return image() == "new"; }), minutes(2)));
}

TEST_F(OperatorTest, StoragesWaitForANewRouterThatReachesNone) {
  ASSERT_TRUE(Start(Spec(1, 1)));
  const std::string storage = "orders-shard-0-0";
  const auto uid = [&] { return TextAt(Get(kube::kPods, storage), {"metadata", "uid"}); };
  const std::string old_uid = uid();
  const auto old_pods = kube.Pods();
  const Json revised = {{"pod", {{"annotations", {{"revision", "2"}}}}}};
  kube.Change("orders", {{"spec", {{"storage", revised}, {"router", revised}}}});
  // A new pod is listed for a second before its router starts.
  for (int step = 0; step < 400; ++step) {
    for (const auto& [key, pod] : kube.server.All(kube::kPods)) {
      const std::string name = TextAt(*pod, {"metadata", "name"});
      if (std::ranges::count(old_pods, name) == 0) world.net().Cut(name, storage);
    }
    world.RunFor(milliseconds(250));
  }
  EXPECT_THAT(kube.Condition("orders", "Stalled"), HasSubstr("runs but is not ready"));
  EXPECT_EQ(uid(), old_uid);
  world.net().HealAll();
  EXPECT_TRUE(BecomesReady());
  EXPECT_NE(uid(), old_uid);
}

TEST_F(OperatorTest, APodIsRemovedOnceHoweverLateTheNewsOfItComes) {
  Faults late;
  late.delayed = 1000;
  late.delay = seconds(1);
  kube.SetFaults(late);
  kube.StartOperator();
  kube.Make("orders", Spec(1, 3));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  kube.server.ForgetWrites();
  kube.Change("orders", {{"spec", {{"storage", {{"image", "new"}}}}}});
  ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
  std::vector<std::string> removed;  // with the UID
  for (const Write& write : kube.server.writes()) {
    if (write.method == kube::Method::kDelete && write.path.find("/pods/") != std::string::npos)
      removed.push_back(write.path + " " + write.body);
  }
  EXPECT_EQ(std::set<std::string>(removed.begin(), removed.end()).size(), 3u);
  EXPECT_THAT(removed, ::testing::SizeIs(3));
}

// Whoever waits for Ready after a change waits for the change, and not for a moment before it.
TEST_F(OperatorTest, ReadyIsSaidOfTheNewestSpecAndLasts) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 3));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  for (int i = 0; i < 10; ++i) {
    SCOPED_TRACE(i);
    const std::string image = "image-" + std::to_string(i);
    const char* const section = i % 2 == 0 ? "storage" : "router";
    world.RunFor(milliseconds(100 * i));  // at another moment of the operator's round
    kube.Change("orders", {{"spec", {{section, {{"image", image}}}}}});
    ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
    std::size_t changed = 0;
    for (const auto& [key, pod] : kube.server.All(kube::kPods))
      changed += !IsDeleting(*pod) && (*pod)["spec"]["containers"][0]["image"] == image;
    EXPECT_EQ(changed, i % 2 == 0 ? 3u : 2u);
    EXPECT_FALSE(world.RunUntil([&] { return !kube.IsReady("orders"); }, minutes(1)))
        << kube.Condition("orders", "Ready");
  }
}

TEST_F(OperatorTest, AnImageThatIsWrongFromTheBeginningCanBePutRight) {
  kube.StartOperator();
  kube.SetMissingImages({"bad"});
  Json spec = Spec(1, 3);
  spec["storage"]["image"] = "bad";
  kube.Make("orders", spec);
  world.RunFor(minutes(2));
  EXPECT_THAT(kube.Condition("orders", "Ready"), HasSubstr("ImagePullBackOff"));
  kube.Change("orders", {{"spec", {{"storage", {{"image", "good"}}}}}});
  EXPECT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
}

// One shard has gone before, and the spec that follows knows neither how many there were nor in
// what order spaces came.
TEST_F(OperatorTest, OldVolumesAreRefusedAndThenAdopted) {
  kube.StartOperator();
  kube.Make("orders", Spec(3, 1));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  kube.Change("orders", {{"spec", {{"shardNum", 2}}}});
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  Chains clients(collection, kPatient);
  clients.Start();
  world.RunFor(seconds(5));
  ASSERT_NO_FATAL_FAILURE(Stop(clients));
  const std::string id = kube.Object("orders")["status"]["collectionID"];
  (void)kube.server.Delete(kube::kCollections, {"shop", "orders"});
  world.RunFor(minutes(1));
  EXPECT_THAT(kube.Pods(), IsEmpty());

  Json again = Spec(1, 1);
  std::swap(again["spaces"][0], again["spaces"][1]);
  kube.Make("orders", again);
  world.RunFor(minutes(2));
  EXPECT_THAT(kube.Condition("orders", "Ready"),
              HasSubstr("belongs to another collection, shard or replica"));
  EXPECT_THAT(kube.Condition("orders", "Ready"), HasSubstr("etalon.dev/adopt=" + id));
  kube.Change("orders", {{"metadata", {{"annotations", {{"etalon.dev/adopt", id}}}}}});
  // The second shard is found by what the first one knows, and drained like any that is too many.
  ASSERT_TRUE(kube.UntilReady("orders", minutes(20))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(kube.Object("orders")["status"]["collectionID"], id);
  ExpectContent(clients);
  EXPECT_FALSE(kube.ends().empty()) << "storages said whose volumes they found";
  kube.ForgetEnds();
}

TEST_F(OperatorTest, TheReadyWatchNoticesAStatusThatIsNeverCorrected) {
  ASSERT_TRUE(Start(Spec(1, 1)));
  world.RunFor(minutes(1));
  ReadyWatch watch(kube, collection, seconds(5));
  const auto violated = [&] { return !watch.Check().empty(); };
  // Nothing is really cut, so the operator behaves like one that overlooks the defect.
  watch.SetRoutersCut(true);
  kube.KillOperator();
  EXPECT_FALSE(world.RunUntil(violated, minutes(1)));
  kube.StartOperator();
  EXPECT_TRUE(world.RunUntil(violated, minutes(1)));
  EXPECT_THAT(watch.Check(), HasSubstr("Ready stays true"));
}

TEST_F(OperatorTest, ARouterIsNotBlamedWhileNoStorageIsReady) {
  ASSERT_TRUE(Start(Spec(1, 1)));
  kube.SetMissingImages({"bad"});
  Set("/storage/image", "bad");
  ASSERT_TRUE(Says("Stalled", "ImagePullBackOff", minutes(1)));
  Set("/router/image", "next");
  EXPECT_FALSE(Says("Ready", "runs but is not ready", minutes(1)));
}

TEST_F(OperatorTest, VolumesGrowWithoutARestart) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 3));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  const auto before = PodUids();
  const Json size = {{"resources", {{"requests", {{"storage", "20Gi"}}}}}};
  kube.Change("orders", {{"spec", {{"storage", {{"dataVolumeClaim", size}}}}}});
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  world.RunFor(minutes(1));
  for (const auto& [key, claim] : kube.server.All(kube::kClaims))
    EXPECT_EQ((*claim)["status"]["capacity"]["storage"], "20Gi") << key.name;
  EXPECT_EQ(PodUids(), before);
  EXPECT_EQ(kube.server.All(kube::kStatefulSets).size(), 1u);
}

TEST_F(OperatorTest, ASizeThatVolumesCannotHaveIsTakenBack) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 1));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(kube.Object("orders")["status"]["volumeSize"], "10Gi");
  kube.server.SetVolumes(ApiServerOptions::Volumes::kStayAsTheyAre);
  const auto set = [&](const char* size) {
    const Json claim = {{"resources", {{"requests", {{"storage", size}}}}}};
    kube.Change("orders", {{"spec", {{"storage", {{"dataVolumeClaim", claim}}}}}});
  };
  set("20Gi");
  world.RunFor(minutes(2));
  EXPECT_THAT(kube.Condition("orders", "Stalled"), HasSubstr("set the volume size back to 10Gi"));
  set("10Gi");
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  EXPECT_THAT(kube.Condition("orders", "Stalled"), HasSubstr("False"));
}

TEST_F(OperatorTest, OldDeclarationsGo) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 1));
  Json spaces = Spec(1, 1)["spaces"];
  for (int i = 1; i <= 8; ++i) {
    spaces.push_back({{"name", "more-" + std::to_string(i)}});
    kube.Change("orders", {{"spec",
                            {{"shardNum", 1 + i % 2},
                             {"spaces", spaces},
                             {"rebalancing", {{"maxSendingPerShard", i}}}}}});
    ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  }
  std::map<std::string, int> records;
  for (const auto& [key, map] : kube.server.All(kube::kConfigMaps))
    ++records[(*map)["metadata"]["labels"]["etalon.dev/record"]];
  for (const char* what : {"topology", "settings"})
    EXPECT_THAT(records[what], AllOf(Ge(5), Le(7))) << what;
  EXPECT_EQ(records["form"], 1);
  // Routers that are made again find the topology that their template names.
  for (const std::string& pod : kube.Pods()) {
    if (kube.router(pod) != nullptr) (void)kube.server.Delete(kube::kPods, {"shop", pod});
  }
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
}

TEST_F(OperatorTest, FewerReplicasAndMoreAgain) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 3));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  Chains clients(collection, kPatient);
  clients.Start();
  for (const int replicas : {1, 3}) {
    kube.Change("orders", {{"spec", {{"replicasPerShard", replicas}}}});
    ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
    EXPECT_EQ(kube.Pods().size(), 2u + static_cast<std::size_t>(replicas));
  }
  ExpectContent(clients);
}

TEST_F(OperatorTest, OldVolumesStayWhileTheirShardHasNoLeader) {
  ASSERT_NO_FATAL_FAILURE(LeaveVolumesBehind());
  const auto volumes = Volumes();
  ASSERT_EQ(volumes.size(), 3u);
  const std::string node = NodeOf("orders-shard-0-0");
  kube.StopNode(node);
  kube.Change("orders", {{"spec", {{"replicasPerShard", 3}}}});
  world.RunFor(minutes(2));
  EXPECT_EQ(Volumes(), volumes);
  kube.StartNode(node);
  ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(kube.Pods().size(), 5u);
  EXPECT_EQ(Volumes(), volumes) << "the spec says Retain, so they are used again";
}

TEST_F(OperatorTest, OldVolumesOfAnotherCollectionStayUntilTheyAreAdopted) {
  ASSERT_NO_FATAL_FAILURE(LeaveVolumesBehind());
  const auto volumes = Volumes();
  const std::string id = kube.Object("orders")["status"]["collectionID"];
  (void)kube.server.Delete(kube::kCollections, {"shop", "orders"});
  world.RunFor(minutes(1));
  kube.Make("orders", Spec(1, 3));
  world.RunFor(minutes(2));
  EXPECT_THAT(kube.Condition("orders", "Ready"),
              HasSubstr("belongs to another collection, shard or replica"));
  EXPECT_EQ(Volumes(), volumes);
  // Then only the one that was in use counts.
  kube.Change("orders", {{"metadata", {{"annotations", {{"etalon.dev/adopt", id}}}}}});
  ASSERT_TRUE(kube.UntilReady("orders", minutes(20))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(kube.Pods().size(), 5u);
  EXPECT_EQ(Volumes()["data-orders-shard-0-0"], volumes.at("data-orders-shard-0-0"));
  kube.ForgetEnds();
}

TEST_F(OperatorTest, TheFormatIsRaisedWhenItIsAllowedAndEveryReplicaResponds) {
  kube.StartOperator();
  Json spec = Spec(2, 3);
  spec["maxFormat"] = 1;
  kube.Make("orders", spec);
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(kube.Object("orders")["status"]["format"], 1);
  EXPECT_EQ(kube.Object("orders")["status"]["supportedFormat"], kMaxFormat);
  // The released operator fails on a record with a field that it does not know.
  for (const auto& [key, map] : kube.server.All(kube::kConfigMaps))
    EXPECT_THAT((*map)["data"].dump(), ::testing::Not(HasSubstr("format"))) << key.name;
  const std::string node = NodeOf("orders-shard-1-2");
  kube.StopNode(node);
  kube.Change("orders", {{"spec", {{"maxFormat", nullptr}}}});
  world.RunFor(seconds(30));
  EXPECT_THAT(Formats(), ElementsAre(1u));
  EXPECT_THAT(kube.Condition("orders", "FormatUpToDate"), HasSubstr("does not respond"));
  kube.StartNode(node);
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(kube.Object("orders")["status"]["format"], kMaxFormat);
  world.RunFor(seconds(2));
  EXPECT_THAT(Formats(), ElementsAre(kMaxFormat));
}

TEST_F(OperatorTest, AnUpgradeRaisesTheFormatAfterTheLastOldPodHasEnded) {
  kube.StartOperator();
  Json spec = Spec(1, 3);
  spec["version"] = "0.1.0";
  kube.Make("orders", spec);
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  EXPECT_THAT(Formats(), ElementsAre(1u));
  kube.Change("orders", {{"spec", {{"version", "0.4.1"}}}});
  const auto recorded = [&] {
    return !Get(kube::kConfigMaps, controller::RecordName("orders", "format", kMaxFormat))
                .is_null();
  };
  ASSERT_TRUE(world.RunUntil(recorded, minutes(10))) << kube.Condition("orders", "Ready");
  for (const auto& [key, pod] : kube.server.All(kube::kPods))
    EXPECT_THAT((*pod)["spec"]["containers"][0]["image"].dump(), HasSubstr(":0.4.1")) << key.name;
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  EXPECT_EQ(kube.Object("orders")["status"]["format"], kMaxFormat);
}

TEST_F(OperatorTest, AVersionBelowTheFormatChangesNothing) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 1));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  EXPECT_THAT(Formats(), ElementsAre(kMaxFormat));
  const std::uint64_t deeds = kube.Deeds();
  // The planner never sees a spec with an error.
  kube.Change("orders", {{"spec", {{"version", "0.1.0"}, {"maxFormat", 0}}}});
  world.RunFor(seconds(20));
  EXPECT_THAT(kube.Condition("orders", "Stalled"), HasSubstr("True: spec.maxFormat"));
  // The next operator cannot ask any storage for the format.
  kube.KillOperator();
  kube.StopNode(NodeOf("orders-shard-0-0"));
  kube.Change("orders", {{"spec", {{"maxFormat", nullptr}}}});
  kube.StartOperator();
  world.RunFor(seconds(30));
  EXPECT_THAT(kube.Condition("orders", "Stalled"), HasSubstr("True: spec.version 0.1.0"));
  EXPECT_EQ(kube.Deeds(), deeds);
}

TEST_F(OperatorTest, ACollectionDoesNotTakeTheServiceOfAnother) {
  kube.StartOperator();
  for (const auto& [first, second] : {std::pair("a", "a-storages"), std::pair("b-storages", "b")}) {
    kube.Make(first, Spec(1, 1));
    ASSERT_TRUE(kube.UntilReady(first, minutes(5))) << kube.Condition(first, "Ready");
    const kube::ObjectKey service{"shop", first[0] + std::string("-storages")};
    const Json before = *kube.server.Find(kube::kServices, service);
    kube.Make(second, Spec(1, 1));
    world.RunFor(seconds(20));
    EXPECT_EQ(*kube.server.Find(kube::kServices, service), before);
    EXPECT_THAT(kube.Condition(second, "Stalled"), HasSubstr("belongs to the collection"));
    EXPECT_TRUE(kube.IsReady(first));
  }
}

// The API server is away while a leader dies: calls go on, the operator catches up.
TEST_F(OperatorTest, NobodyNeedsTheApiServerToServe) {
  kube.StartOperator();
  kube.Make("orders", Spec(1, 3));
  ASSERT_TRUE(kube.UntilReady("orders", minutes(5))) << kube.Condition("orders", "Ready");
  Chains clients(collection, kPatient);
  clients.Start();
  kube.server.Stop();
  world.RunFor(minutes(1));
  EXPECT_GT(clients.acknowledged(), 100u);
  kube.server.Start();
  kube.Change("orders", {{"spec", {{"shardNum", 2}}}});
  ASSERT_TRUE(kube.UntilReady("orders", minutes(10))) << kube.Condition("orders", "Ready");
  ExpectContent(clients);
}

}  // namespace
}  // namespace etalon::sim
