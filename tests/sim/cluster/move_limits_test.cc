// The source of a move names what limits it.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "sim/cluster/catch_up_fixture.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"

namespace etalon::sim {
namespace {

// The only bucket moves as tables from shard 0 to shard 1.
class MoveLimits : public CatchUpFixture {
 protected:
  void SetUp() override {
    options_.shards = 2;
    options_.bucket_count = 1;
    UseTinyTables(options_.node);
    options_.node.transfers.rate_unit = 500;
    Form();
    for (int i = 0; i < 200; ++i) ASSERT_TRUE(Put(std::to_string(i), 8000).ok());
    world_.net().options() = {.latency_min = std::chrono::milliseconds(2),
                              .latency_max = std::chrono::milliseconds(2),
                              .slow_permille = 0};
    for (const NodeName& name : cluster_->storages()) SetDiskMillis(name, 5);
    world_.RunFor(std::chrono::seconds(5));
  }
  void SetDiskMillis(const NodeName& name, int millis) {
    world_.disk(name).SetLatency(std::chrono::milliseconds(millis),
                                 std::chrono::milliseconds(millis));
  }
  void StartMove() { Order(*cluster_, PickMove(*cluster_, 0, 1).value()); }
  std::optional<v1::MoveStatus> Moves() { return ShardOf(Leader()).resharding().Moves(); }
  // Checks the status ten times a second for 2 s, starting after `settled`, and returns the last.
  v1::MoveStatus ExpectLimit(
      v1::MoveStatus::Limit limit, const std::string& name, Duration settled,
      const std::function<void()>& meanwhile = [] {}) {
    v1::MoveStatus status;
    const auto begin = world_.now();
    while (world_.now() < begin + settled + std::chrono::seconds(2) && !HasFailure()) {
      meanwhile();
      world_.RunFor(std::chrono::milliseconds(100));
      if (world_.now() < begin + settled) continue;
      EXPECT_TRUE(Moves());
      status = Moves().value_or(v1::MoveStatus());
      EXPECT_EQ(status.limit(), limit) << status.DebugString();
      EXPECT_EQ(status.name(), name);
    }
    return status;
  }
  NodeName TargetLeader() { return cluster_->LeaderOf(1).value(); }
  NodeName TargetFollower() {
    const auto& names = cluster_->StoragesOf(1);
    return names[names[0] == TargetLeader() ? 1 : 0];
  }
};

TEST_F(MoveLimits, NothingLimitsAMoveBetweenIdleShards) {
  EXPECT_FALSE(Moves());
  StartMove();
  const auto status = ExpectLimit(v1::MoveStatus::NOTHING, "", std::chrono::seconds(3));
  EXPECT_GT(status.bytes_per_second(), 0U);
  ASSERT_TRUE(world_.RunUntil([&] { return !Moves(); }, kPatience));
  EXPECT_FALSE(cluster_->LeaderState(0)->FindRow(0));
}

TEST_F(MoveLimits, NothingLimitsAMoveBesideAFewCalls) {
  StartMove();
  ExpectLimit(v1::MoveStatus::NOTHING, "", std::chrono::seconds(1),
              [this] { EXPECT_TRUE(Put("key", 10).ok()); });
}

TEST_F(MoveLimits, Calls) {
  const auto read = [this] {
    v1::GetArgs args;
    args.set_space("rows");
    args.set_key("0");
    for (int i = 0; i < 50; ++i) EXPECT_TRUE(Call("get", args.SerializeAsString()).ok());
  };
  read();
  StartMove();
  ExpectLimit(v1::MoveStatus::CALLS, "", std::chrono::seconds(1), read);
}

TEST_F(MoveLimits, TheRateLimit) {
  constexpr std::uint64_t kLimit = 20'000;
  cluster_->settings().set_max_transfer_bytes_per_second(kLimit);
  ASSERT_TRUE(cluster_->ApplySettings(kPatience));
  StartMove();
  const auto status = ExpectLimit(v1::MoveStatus::RATE_LIMIT, "", std::chrono::seconds(20));
  EXPECT_NEAR(static_cast<double>(status.bytes_per_second()), kLimit, 0.2 * kLimit);
}

TEST_F(MoveLimits, AFollowerOfTheTargetWithASlowDisk) {
  SetDiskMillis(TargetFollower(), 50);
  StartMove();
  ExpectLimit(v1::MoveStatus::REPLICA, TargetFollower(), std::chrono::seconds(5));
}

TEST_F(MoveLimits, TheLeaderOfTheTargetWithASlowDisk) {
  SetDiskMillis(TargetLeader(), 25);
  StartMove();
  ExpectLimit(v1::MoveStatus::REPLICA, TargetLeader(), std::chrono::seconds(5));
}

TEST_F(MoveLimits, ATargetThatDoesNotRespond) {
  StartMove();
  world_.RunFor(std::chrono::seconds(1));
  CutShards(*cluster_, 0, 1);
  ExpectLimit(v1::MoveStatus::TARGET, "shard-1", std::chrono::seconds(6));
}

TEST_F(MoveLimits, ATargetThatIsUnreachableBeforeTheMove) {
  CutShards(*cluster_, 0, 1);
  StartMove();
  ExpectLimit(v1::MoveStatus::TARGET, "shard-1", std::chrono::seconds(4));
}

}  // namespace
}  // namespace etalon::sim
