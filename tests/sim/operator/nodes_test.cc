// What the operator does about nodes: those that are down, and the placement on the others.
#include <map>
#include <string>

#include "proto/format.h"
#include "sim/operator/testing.h"

namespace etalon::sim {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

// Two nodes in each of three zones.
class NodesTest : public OperatorTest {
 protected:
  NodesTest() : OperatorTest(SixNodes()) {}

  static KubeWorldOptions SixNodes() {
    KubeWorldOptions options;
    for (int i = 0; i < 3; ++i) {
      const std::string zone = options.kubelets.nodes[i].zone;
      options.kubelets.nodes.push_back({"node-" + std::to_string(i + 3), zone});
    }
    return options;
  }
  std::map<std::string, int> LeadersByNode() {
    std::map<std::string, int> leaders;
    for (const int shard : collection.shards())
      ++leaders[NodeOf(collection.LeaderOf(shard).value())];
    return leaders;
  }
  void Cordon(const std::string& node, bool cordoned = true) {
    (void)kube.server.Patch(kube::kNodes, {"", node}, {{"spec", {{"unschedulable", cordoned}}}});
  }
};

TEST_F(NodesTest, ADeadNodeStallsWithACommandThatRepairsTheShard) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  const auto volumes = Volumes();
  const std::string node = NodeOf("orders-shard-0-1");
  kube.StopNode(node);
  ASSERT_TRUE(Says("Ready", "its node " + node + " is not ready", minutes(2)));
  EXPECT_THAT(kube.Condition("orders", "Stalled"), ::testing::StartsWith("False"));
  ASSERT_TRUE(Says("Stalled", "`kubectl delete node " + node + "`", minutes(6)));
  world.RunFor(minutes(1));  // Kubernetes evicts the pod.
  EXPECT_THAT(kube.Condition("orders", "Ready"),
              ::testing::Not(::testing::HasSubstr("restart it with its existing volume")));
  ASSERT_TRUE(Says("Stalled", "`kubectl delete pvc data-orders-shard-0-1 --wait=false`"));
  EXPECT_EQ(Volumes(), volumes);

  (void)kube.server.Delete(kube::kClaims, {"shop", "data-orders-shard-0-1"});
  ASSERT_TRUE(BecomesReady());
  EXPECT_NE(NodeOf("orders-shard-0-1"), node);
}

TEST_F(NodesTest, APodThatCannotBeScheduledStillNamesItsDeadNode) {
  for (const char* spare : {"node-3", "node-4", "node-5"}) Cordon(spare);
  ASSERT_TRUE(Start(Spec(1, 3)));
  const std::string node = NodeOf("orders-shard-0-1");
  kube.StopNode(node);
  (void)kube.server.Delete(kube::kNodes, {"", node});
  (void)kube.server.Delete(kube::kPods, {"shop", "orders-shard-0-1"}, {{"gracePeriodSeconds", 0}});
  EXPECT_TRUE(Says("Stalled", "its node " + node + " no longer exists", minutes(1)));
}

TEST_F(NodesTest, ARouterOnADeadNodeHoldsUpNeitherANewFormatNorSecurity) {
  Json spec = Spec(1, 3);
  spec["maxFormat"] = kMaxFormat - 1;
  spec["storage"]["replaceLostReplicas"]["afterSeconds"] = 60;
  ASSERT_TRUE(Start(spec));
  const std::string router = AnyRouter();
  kube.StopNode(NodeOf(router));
  ASSERT_TRUE(Says("Ready", "False", minutes(2)));
  ASSERT_TRUE(BecomesReady());

  Set("/maxFormat", nullptr);
  EXPECT_TRUE(Says("FormatUpToDate", "True"));
  Set("/security", Json::object());
  EXPECT_TRUE(Says("Secure", "True", minutes(10)));
  EXPECT_EQ(kube.server.Find(kube::kPods, {"shop", router}), nullptr) << "it would block drains";
}

TEST_F(NodesTest, AStrandedRouterIsDeletedAlthoughItsReplicaSetIsGone) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  const std::string router = AnyRouter();
  const std::string set = At(Get(kube::kPods, router), {"metadata", "ownerReferences"})[0]["name"];
  // A new template makes the set an old one, which the Deployment controller may prune.
  kube.StopNode(NodeOf(router));
  kube.KillOperator();
  const Json restarted = {{"metadata", {{"annotations", {{"restartedAt", "now"}}}}}};
  (void)kube.server.Patch(kube::kDeployments, {"shop", "orders-router"},
                          {{"spec", {{"template", restarted}}}});
  world.RunFor(minutes(7));
  ASSERT_EQ(kube.server.Delete(kube::kReplicaSets, {"shop", set}).status, 200);
  world.RunFor(minutes(1));
  ASSERT_EQ(kube.server.Find(kube::kReplicaSets, {"shop", set}), nullptr);
  ASSERT_NE(TextAt(Get(kube::kPods, router), {"metadata", "deletionTimestamp"}), "");

  kube.StartOperator();
  world.RunFor(minutes(7));
  EXPECT_EQ(kube.server.Find(kube::kPods, {"shop", router}), nullptr) << "it would block drains";
}

TEST_F(NodesTest, LeadersThatHavePiledUpAreEvenedOutWithoutAFailedCall) {
  for (const char* spare : {"node-3", "node-4", "node-5"}) Cordon(spare);
  Json spec = Spec(3, 3);
  spec["zones"]["leader"] = "zone-a";
  ASSERT_TRUE(Start(spec));
  ASSERT_THAT(LeadersByNode(), ::testing::SizeIs(1));
  Chains clients(collection, kPatient);
  clients.Start();
  Set("/zones/leader", nullptr);
  ASSERT_TRUE(BecomesReady());
  EXPECT_THAT(LeadersByNode(), ::testing::SizeIs(3));
  const std::uint64_t deeds = kube.Deeds();
  world.RunFor(seconds(45));
  EXPECT_EQ(kube.Deeds(), deeds);
  ExpectContent(clients);
}

TEST_F(NodesTest, LeadersAreEvenedOutWithinTheLeaderZone) {
  Json spec = Spec(4, 3);
  spec["zones"]["leader"] = "zone-a";
  ASSERT_TRUE(Start(spec));
  EXPECT_EQ(LeadersByNode(), (std::map<std::string, int>{{"node-0", 2}, {"node-3", 2}}));
}

TEST_F(NodesTest, AMajorityInOneZoneIsReportedOnceAThirdZoneHasRoom) {
  for (const char* node : {"node-2", "node-4", "node-5"}) Cordon(node);
  ASSERT_TRUE(Start(Spec(1, 3)));
  EXPECT_EQ(kube.Condition("orders", "ReplicasSpread"), "True: ");
  Cordon("node-2", false);
  ASSERT_TRUE(
      Says("ReplicasSpread", "False: shard-0 has most of its replicas in zone zone-a", minutes(1)));
  EXPECT_TRUE(kube.IsReady("orders"));
  for (const auto& [claim, uid] : Volumes()) {
    if (NodeOf(claim.substr(5)) == "node-3")
      (void)kube.server.Delete(kube::kClaims, {"shop", claim});
  }
  EXPECT_TRUE(Says("ReplicasSpread", "True", minutes(2)));
}

TEST_F(NodesTest, AMajorityOnOneNodeIsReportedUnlessTheClusterIsTooSmall) {
  for (int i = 1; i < 6; ++i) Cordon("node-" + std::to_string(i));
  Json spec = Spec(1, 3);
  spec["storage"]["antiAffinity"] = "Preferred";
  ASSERT_TRUE(Start(spec));
  Cordon("node-1", false);
  EXPECT_FALSE(Says("ReplicasSpread", "False", seconds(45)));
  Cordon("node-3", false);
  EXPECT_TRUE(Says("ReplicasSpread", "most of its replicas in node node-0", seconds(45)));
}

}  // namespace
}  // namespace etalon::sim
