// A retired shard that stays for a consumer, with the real operator and storages.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "sim/operator/testing.h"

namespace etalon::sim {
namespace {

class RetiredShardOnKubernetes : public OperatorTest {
 protected:
  static constexpr std::chrono::minutes kLimit{10};

  // shard-1 has retired afterwards, and waits for a consumer that never reads.
  void SetUp() override {
    Json spec = Spec(2, 3);
    spec["changes"] = {{"consumers", {"index"}}, {"retiredShardSeconds", 0}};
    ASSERT_TRUE(Start(spec));
    Set("/shardNum", 1);
    ASSERT_TRUE(IsKept());
  }
  ::testing::AssertionResult IsKept() {
    if (auto ready = BecomesReady(); !ready) return ready;
    return Says("Ready", "shard-1 has retired, and waits at most 6 hours for index");
  }
  bool IsGone() {
    const auto gone = [&] { return kube.storage("orders-shard-1-0") == nullptr; };
    return world.RunUntil(gone, kLimit);
  }
};

TEST_F(RetiredShardOnKubernetes, StaysUntilItsConsumerIsUnlisted) {
  EXPECT_EQ(kube.Condition("orders", "Resharding"), "False: ");
  const Json status = kube.Object("orders").at("status");
  EXPECT_EQ(status.at("shardNum"), 1);
  EXPECT_EQ(
      status.at("changes").at("retiredShards"),
      Json::parse(R"([{"name": "shard-1", "awaited": ["index"], "remainingSeconds": 21600}])"));
  Set("/changes/consumers", Json::array());
  ASSERT_TRUE(IsGone());
  EXPECT_TRUE(BecomesReady());
}

TEST_F(RetiredShardOnKubernetes, CausesFewStatusWrites) {
  world.RunFor(std::chrono::minutes(11));
  kube.server.ForgetWrites();
  world.RunFor(std::chrono::minutes(10));
  // The span and the lag each grow by one step.
  EXPECT_LE(std::ranges::count(kube.Written(), '\n'), 2) << kube.Written();
}

TEST_F(RetiredShardOnKubernetes, GoesWhenTheFeedIsTurnedOff) {
  Set("/changes", nullptr);
  ASSERT_TRUE(IsGone());
  ASSERT_TRUE(BecomesReady());
  EXPECT_FALSE(kube.Object("orders").at("status").contains("changes"));
}

TEST_F(RetiredShardOnKubernetes, DoesNotHoldUpScalingOrADrop) {
  Set("/shardNum", 2);
  ASSERT_TRUE(IsKept());
  const Json shards = kube.Object("orders").at("status").at("shards");
  EXPECT_EQ(shards.at(2).at("name"), "shard-2");
  EXPECT_EQ(shards.at(2).at("buckets"), kBuckets / 2);

  Set("/dropGraceSeconds", 0);
  Set("/spaces", {{{"name", "rows"}}, {{"name", "other"}, {"state", "Dropped"}}});
  const auto gone = [&] { return kube.Object("orders")["status"]["spaces"][1]["state"] == "Gone"; };
  EXPECT_TRUE(world.RunUntil(Every(world, std::chrono::seconds(1), gone), kLimit));
}

TEST_F(RetiredShardOnKubernetes, GetsCertificatesAndNewReplicas) {
  const std::string pod = "orders-shard-1-1";
  const Json before = Get(kube::kPods, pod)["metadata"]["uid"];
  Set("/security", Json::object());
  ASSERT_TRUE(Says("Secure", "True", kLimit));
  ASSERT_TRUE(IsKept());
  EXPECT_NE(Get(kube::kPods, pod)["metadata"]["uid"], before);

  Set("/replicasPerShard", 1);
  ASSERT_TRUE(IsKept());
  EXPECT_EQ(kube.storage(pod), nullptr);
  Set("/replicasPerShard", 3);
  ASSERT_TRUE(IsKept());
  ASSERT_NE(kube.storage(pod), nullptr);
  EXPECT_TRUE(kube.storage(pod)->shard()->state().retired());
}

}  // namespace
}  // namespace etalon::sim
