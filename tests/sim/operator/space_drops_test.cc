// Dropping a space through the API server, with the real operator and storages.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "sim/operator/testing.h"

namespace etalon::sim {
namespace {

class SpaceDropsOnKubernetes : public OperatorTest {
 protected:
  static constexpr std::chrono::seconds kGrace{30};

  // The space "other" is in its grace period afterwards.
  void SetUp() override {
    kube.StartOperator();
    kube.Make("orders", Spec(2, 1));
    ASSERT_TRUE(kube.UntilReady("orders", std::chrono::minutes(5)));
    SetState("Dropped");
    ASSERT_TRUE(world.RunUntil([&] { return Other().contains("deleteTime"); }, kGrace));
  }
  void SetState(const std::string& state) {
    const Json spaces = {{{"name", "rows"}}, {{"name", "other"}, {"state", state}}};
    kube.Change("orders", {{"spec", {{"spaces", spaces}, {"dropGraceSeconds", kGrace.count()}}}});
  }
  Json Other() const { return kube.Object("orders").at("status").at("spaces").at(1); }
  bool Reaches(const std::string& state) {
    return world.RunUntil([&] { return Other().at("state") == state; }, 4 * kGrace);
  }
  int Drops() const {
    return kube.storage("orders-shard-0-0")->shard()->state().topology().dropped_spaces_size();
  }
};

TEST_F(SpaceDropsOnKubernetes, TheStatusFollowsADropToItsEnd) {
  EXPECT_EQ(Other().at("state"), "Dropping");
  EXPECT_TRUE(kube.UntilReady("orders", kGrace / 2)) << kube.Condition("orders", "Ready");
  ASSERT_TRUE(Reaches("Gone"));
  EXPECT_EQ(Drops(), 1);
  EXPECT_TRUE(kube.UntilReady("orders", kGrace)) << kube.Condition("orders", "Ready");
}

TEST_F(SpaceDropsOnKubernetes, AnOperatorThatWasCutOffDoesNotDeleteAReopenedSpace) {
  kube.SetLine(0, ApiTransport::Line::kDead);
  SetState("Open");
  world.RunFor(2 * kGrace);
  kube.SetLine(0, ApiTransport::Line::kOpen);
  ASSERT_TRUE(Reaches("Open"));
  ASSERT_TRUE(kube.UntilReady("orders", std::chrono::minutes(5)));
  EXPECT_EQ(Drops(), 0);
}

}  // namespace
}  // namespace etalon::sim
