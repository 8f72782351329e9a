// The budget of a shard follows what its calls suffer from a move into it.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "sim/cluster/catch_up_fixture.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"

namespace etalon::sim {
namespace {

// Bucket 0 moves to shard 1, which takes writes to bucket 1. They queue with the parts of the
// tables for the same simulated disks.
class BackgroundWork : public CatchUpFixture {
 protected:
  static constexpr std::uint64_t kUnit = 20'000;
  static constexpr double kMinRate = 4 * kUnit;

  // Calls per second.
  static constexpr int kLight = 10;
  static constexpr int kHeavy = 200;

  struct Phase {
    double latency = 0;  // The mean of the writes, in milliseconds.
    double rate = 0;     // Of the move.
    std::uint64_t lowest_budget = UINT64_MAX;
    std::uint64_t highest_budget = 0;
  };

  void SetUp() override {
    options_.shards = options_.shards_with_buckets = 2;
    options_.bucket_count = 2;
    UseTinyTables(options_.node);
    options_.node.transfers.tables.part_bytes = 4000;
    options_.node.transfers.tables.max_bytes = table_bytes_;
    options_.node.transfers.rate_unit = kUnit;
    Form();
    for (int i = 0; i < 3000; ++i) ASSERT_TRUE(Put(std::to_string(i), 10'000).ok());
    SetRoundTripMillis(1);
    for (const NodeName& name : cluster_->StoragesOf(1)) SetDiskMillis(name, 2);
    world_.RunFor(kPatience);
  }
  void SetDiskMillis(const NodeName& name, int millis) {
    world_.disk(name).SetLatency(std::chrono::milliseconds(millis) / 2,
                                 3 * std::chrono::milliseconds(millis) / 2);
  }
  void SetRoundTripMillis(int millis) {
    const Duration one_way = Duration(std::chrono::milliseconds(millis)) / 2;
    world_.net().options() = {.latency_min = one_way, .latency_max = one_way, .slow_permille = 0};
  }
  NodeName Target() { return cluster_->LeaderOf(1).value(); }
  NodeName TargetFollower() {
    const auto& names = cluster_->StoragesOf(1);
    return names[names[0] == Target() ? 1 : 0];
  }
  void StartMove() { Order(*cluster_, PickMove(*cluster_, 0, 1).value()); }

  // Writes this many times a second, without waiting for the responses.
  Phase Run(int seconds, int calls_per_second) {
    const auto& budget = ShardOf(Target()).background_budget();
    const std::uint64_t spent = budget.spent_bytes();
    Phase phase;
    calls_ = 0;
    waited_ = {};
    for (int i = 0; i < seconds * calls_per_second; ++i) {
      Write(/*shard=*/1, "key", 0);
      world_.RunFor(Duration(std::chrono::seconds(1)) / calls_per_second);
      phase.lowest_budget = std::min(phase.lowest_budget, budget.rate());
      phase.highest_budget = std::max(phase.highest_budget, budget.rate());
    }
    phase.latency = std::chrono::duration<double, std::milli>(waited_).count() / calls_;
    phase.rate = static_cast<double>(budget.spent_bytes() - spent) / seconds;
    return phase;
  }
  void Write(int shard, const std::string& key, std::size_t bytes) {
    v1::PutArgs args;
    args.set_space("rows");
    args.set_key(key);
    args.set_value(std::string(bytes, 'v'));
    Send(shard, "put", args.SerializeAsString());
  }
  void Send(int shard, const std::string& function, const std::string& args) {
    v1::Call call;
    call.set_function(function);
    call.set_routing_value(shard);
    call.set_args(args);
    cluster_->client().Call(cluster_->LeaderOf(shard).value(), cluster_->topology().version(), call,
                            [this, began = world_.now()](const v1::CallReply& reply) {
                              EXPECT_TRUE(FromProto(reply.status()).ok());
                              ++calls_;
                              waited_ += world_.now() - began;
                            });
  }

  // Returns the next 12 s under load, in which the budget must be steady and the move must go on.
  Phase Settled() {
    const Phase phase = Run(12, kHeavy);
    EXPECT_GT(phase.lowest_budget, 0U);
    EXPECT_LT(phase.highest_budget, phase.lowest_budget * 3 / 2);
    EXPECT_GT(phase.rate, 0.95 * kMinRate);
    return phase;
  }

  std::uint64_t table_bytes_ = 100'000;
  int calls_ = 0;
  Duration waited_{};
};

TEST_F(BackgroundWork, AMoveRunsAtFullSpeedUntilTheLoadRises) {
  const Phase undisturbed = Run(10, kHeavy);
  Run(20, kLight);
  StartMove();
  const Phase light = Run(3, kLight);
  EXPECT_EQ(light.highest_budget, 0U);
  Run(3, kHeavy);
  const Phase heavy = Settled();
  EXPECT_LT(heavy.rate, light.rate / 4);
  EXPECT_LT(heavy.latency, 2 * undisturbed.latency);
  Run(5, 1);
  EXPECT_EQ(Run(1, 1).highest_budget, 0U);
}

TEST_F(BackgroundWork, FollowersWithSlowerDisksSlowTheMoveButDoNotStarveIt) {
  Run(10, kHeavy);
  StartMove();
  Run(10, kHeavy);
  const Phase before = Settled();
  for (const NodeName& name : cluster_->StoragesOf(1)) {
    if (name != Target()) SetDiskMillis(name, 6);
  }
  Run(3, kHeavy);
  EXPECT_LT(Settled().rate, 0.7 * before.rate);
  Run(30, kHeavy);
  EXPECT_LT(Settled().rate, 0.8 * before.rate);
}

TEST_F(BackgroundWork, ALongerRoundTripSlowsTheMoveOnlyUntilProbesHaveMeasuredIt) {
  Run(10, kHeavy);
  StartMove();
  Run(10, kHeavy);
  const Phase before = Settled();
  SetRoundTripMillis(10);
  Run(3, kHeavy);
  EXPECT_LT(Run(3, kHeavy).rate, 0.7 * before.rate);
  Run(40, kHeavy);
  EXPECT_GT(Settled().rate, before.rate);
}

// These gets are served at once, so only the lag of the leader's timer shows that they have waited.
TEST_F(BackgroundWork, ALeaderThatWaitsForACoreCutsTheBudget) {
  Write(/*shard=*/1, "key", 0);
  world_.RunFor(std::chrono::seconds(1));
  v1::GetArgs args;
  args.set_space("rows");
  args.set_key("key");
  const auto budget_after = [&](int seconds, Duration pause) {
    for (int i = 0; i < seconds * kHeavy; ++i) {
      if (i % 7 == 0) world_.Pause(Target(), pause);
      Send(/*shard=*/1, "get", args.SerializeAsString());
      world_.RunFor(Duration(std::chrono::seconds(1)) / kHeavy);
    }
    return static_cast<double>(ShardOf(Target()).background_budget().rate());
  };
  budget_after(10, Duration::zero());
  StartMove();
  const double before = budget_after(2, Duration::zero());
  EXPECT_GT(before, 3 * kMinRate);
  EXPECT_LT(budget_after(4, std::chrono::milliseconds(25)), before / 2);
}

TEST_F(BackgroundWork, BuildsYieldToBusyCoresOnlyDownToTheMinimumRate) {
  world_.disk(cluster_->LeaderOf(0).value()).SetLowPriorityDelay(std::chrono::seconds(3));
  Run(10, kHeavy);
  StartMove();
  Run(15, kHeavy);
  const Phase phase = Run(60, kHeavy);
  EXPECT_GT(phase.rate, 0.95 * kMinRate);
  EXPECT_LT(phase.rate, 1.1 * kMinRate);
}

TEST_F(BackgroundWork, TheFullPaceIgnoresTheBudget) {
  cluster_->settings().set_full_speed(true);
  ASSERT_TRUE(cluster_->ApplySettings(kPatience));
  Run(10, kHeavy);
  StartMove();
  const Phase phase = Run(4, kHeavy);
  EXPECT_GT(phase.lowest_budget, 0U);
  EXPECT_GT(phase.rate, 5 * kMinRate);
}

TEST_F(BackgroundWork, ABackupThatYieldsWaitsForTheBudgetOnAFollower) {
  Write(/*shard=*/1, "large", 500'000);
  const NodeName follower = TargetFollower();
  const auto read_millis = [&](std::uint64_t id, bool yields) {
    v1::AdminRequest request;
    v1::ReadBucketRequest& read = *request.mutable_read_bucket();
    read.set_shard(Cluster::Uid(1).value());
    read.mutable_bucket()->set_number(1);
    read.set_read(id);
    read.set_yields(yields);
    const SteadyTime began = world_.now();
    EXPECT_GT(cluster_->AskReplica(follower, request, kPatience).value().ByteSizeLong(), 500'000U);
    return (world_.now() - began) / std::chrono::milliseconds(1);
  };
  Run(5, 1);
  const auto& budget = ShardOf(follower).background_budget();
  const std::uint64_t spent = budget.spent_bytes();
  EXPECT_LT(read_millis(1, /*yields=*/true), 50);
  EXPECT_EQ((budget.spent_bytes() - spent) / 500'000, 3U);
  Run(5, 2 * kHeavy);
  EXPECT_GT(read_millis(2, /*yields=*/true), 500);
  Run(5, 2 * kHeavy);
  EXPECT_LT(read_millis(3, /*yields=*/false), 50);
}

class BackgroundWorkWithSmallTables : public BackgroundWork {
 protected:
  BackgroundWorkWithSmallTables() { table_bytes_ = 15'000; }
};

TEST_F(BackgroundWorkWithSmallTables, AStragglerDoesNotCostTheMoveItsMinimumRate) {
  SetDiskMillis(TargetFollower(), 100);
  Run(10, 2 * kHeavy);
  StartMove();
  Run(3, 2 * kHeavy);
  const Phase phase = Run(20, 2 * kHeavy);
  EXPECT_GT(phase.rate, 0.95 * kMinRate);
}

}  // namespace
}  // namespace etalon::sim
