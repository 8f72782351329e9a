#include "engine/consensus/append_batches.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/consensus/testing/replica_sim.h"

namespace etalon::consensus {
namespace {

using std::chrono::milliseconds;

// Ranks the followers 1, 2, ... and returns the spare ones.
std::string SpareFollowers(AppendBatches& batches, const std::vector<std::uint64_t>& indexes) {
  std::map<MemberId, LogIndex> matched;
  for (const std::uint64_t index : indexes) matched.emplace(matched.size() + 1, index);
  batches.Rank(matched);
  std::string spare;
  for (std::uint64_t id = 1; id <= 4; ++id) {
    if (batches.IsSpare(MemberId(id))) spare += std::to_string(id);
  }
  return spare;
}

TEST(AppendBatchesTest, TheFastestMajorityIsNeverSpare) {
  AppendBatches batches;
  EXPECT_EQ(SpareFollowers(batches, {5}), "");
  EXPECT_EQ(SpareFollowers(batches, {6, 5}), "2");
  EXPECT_EQ(SpareFollowers(batches, {6, 6}), "2");
  EXPECT_EQ(SpareFollowers(batches, {6, 7}), "1");
  EXPECT_EQ(SpareFollowers(batches, {7, 7}), "1");
  EXPECT_EQ(SpareFollowers(batches, {9, 8, 7}), "3");
  EXPECT_EQ(SpareFollowers(batches, {9, 8, 9, 0}), "24");
  EXPECT_EQ(SpareFollowers(batches, {}), "");
}

TEST(AppendBatchesTest, ABatchIsBoundedAndOrdered) {
  AppendBatches batches;
  ASSERT_EQ(SpareFollowers(batches, {1, 2}), "1");
  const MemberId spare(1);
  EXPECT_FALSE(batches.Hold(MemberId(2), "append"));
  std::vector<std::string> held;
  while (held.size() < AppendBatches::kMaxMessages)
    ASSERT_TRUE(batches.Hold(spare, held.emplace_back(std::to_string(held.size()))));
  EXPECT_FALSE(batches.Hold(spare, "append"));
  EXPECT_EQ(batches.Take(spare), held);

  EXPECT_FALSE(batches.Hold(spare, std::string(AppendBatches::kMaxBytes + 1, 'x')));
  EXPECT_TRUE(batches.Waiting().empty());
  EXPECT_TRUE(batches.Hold(spare, std::string(AppendBatches::kMaxBytes, 'x')));
  EXPECT_FALSE(batches.Hold(spare, "x"));
}

class BatchingLeaderTest : public ::testing::Test {
 protected:
  struct Lag {  // In entries.
    std::uint64_t commit = 0;
    std::uint64_t slowest_log = 0;
  };

  void SetUp() override {
    shard_.options.inflight_messages = Replica::Options().inflight_messages;
    shard_.world.net().options() = {
        .latency_min = milliseconds(1), .slow_permille = 0, .reorder = false};
    shard_.Form(3);
    for (const auto& [id, node] : shard_.nodes)
      shard_.world.disk(node->name()).SetLatency(milliseconds(1) / 4, milliseconds(1) / 4);
    leader_ = &shard_.WaitForLeader();
    leader_->replica().BatchAppends(true);
  }

  SimNode& Slowest() {
    SimNode* slowest = &shard_.Other(*leader_);
    for (const auto& [id, node] : shard_.nodes) {
      if (node->log().Last() < slowest->log().Last()) slowest = node.get();
    }
    return *slowest;
  }

  // Returns the largest lags just before a write.
  Lag WriteSteadily(int writes) {
    Lag most;
    for (int i = 0; i < writes; ++i) {
      EXPECT_TRUE(leader_->Write());
      shard_.world.RunFor(kInterval);
      const std::uint64_t last = leader_->log().Last().value();
      most.commit = std::max(most.commit, last - leader_->replica().status().commit.value());
      most.slowest_log = std::max(most.slowest_log, last - Slowest().log().Last().value());
    }
    return most;
  }

  static constexpr Duration kInterval = milliseconds(8);
  static constexpr std::uint64_t kLongestBatch = AppendBatches::kDelay / kInterval;
  SimShard shard_{1};
  SimNode* leader_ = nullptr;
};

TEST_F(BatchingLeaderTest, OneFollowerLagsAndNoCommitWaits) {
  const Lag lag = WriteSteadily(100);
  EXPECT_EQ(lag.commit, 0U);
  EXPECT_GE(lag.slowest_log, 2U);
  EXPECT_LE(lag.slowest_log, kLongestBatch);
  shard_.world.RunFor(AppendBatches::kDelay);
  EXPECT_EQ(Slowest().log().Last(), leader_->log().Last());

  leader_->replica().BatchAppends(false);
  EXPECT_EQ(WriteSteadily(100).slowest_log, 0U);
}

TEST_F(BatchingLeaderTest, TheSpareFollowerReplacesOneThatStops) {
  for (const auto& [id, node] : shard_.nodes) {
    if (node.get() == leader_) continue;
    WriteSteadily(100);
    shard_.world.net().Isolate(node->name());
    EXPECT_LE(WriteSteadily(10).commit, kLongestBatch);
    EXPECT_EQ(WriteSteadily(20).commit, 0U);
    shard_.world.net().Join(node->name());
  }
  shard_.Settle();
}

TEST_F(BatchingLeaderTest, TheSpareFollowerCanTakeTheLeadership) {
  WriteSteadily(100);
  ASSERT_TRUE(shard_.Every([this] { return WriteSteadily(1).slowest_log > 0; }));
  EXPECT_TRUE(shard_.Transfer(Slowest().id().value()).ok());
  shard_.Settle();
}

}  // namespace
}  // namespace etalon::consensus
