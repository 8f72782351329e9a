#include "engine/balance/key_order.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "engine/balance/testing/balanced.h"
#include "engine/store/keys.h"

namespace etalon::balance::testing {
namespace {

ClusterOptions AllOnTheFirstShard(int shards, std::uint32_t buckets) {
  ClusterOptions options;
  options.shards = shards;
  options.bucket_count = buckets;
  options.ranges = {{0, buckets - 1}};
  return options;
}

void RaiseLevel(Balanced& b, std::uint32_t level) {
  v1::Control control;
  control.mutable_rebase()->set_level(level);
  for (int i = 0; i < b.cluster().size(); ++i) b.shard(i).Shard::Propose(control);
  b.cluster().RunFor(std::chrono::milliseconds(50));
}

// The number of separate key ranges that a shard's buckets form.
std::size_t CountKeyRanges(const bucket::StateMachine& state) {
  std::set<std::string> edges;
  for (const auto& [number, row] : state.rows()) {
    if (!bucket::IsReadable(row.status)) continue;
    const store::KeyRange range = store::BucketRange({state.level(), number}, state.bucket_count());
    for (const std::string& edge : {range.begin, range.end}) {
      if (edges.erase(edge) == 0) edges.insert(edge);
    }
  }
  return edges.size() / 2;
}

TEST(KeyOrder, WrapsAroundAtEveryLevel) {
  Balanced b(AllOnTheFirstShard(1, 3), false);
  const auto from = [&](std::uint32_t first) {
    std::vector<std::uint32_t> visited;
    const bucket::StateMachine& state = b.shard(0).state();
    VisitInKeyOrder(state, PlaceOfBucket(state, first), [&](std::uint32_t bucket) {
      visited.push_back(bucket);
      return true;
    });
    return visited;
  };
  EXPECT_EQ(from(1), (std::vector<std::uint32_t>{1, 2, 0}));
  RaiseLevel(b, 2);
  EXPECT_EQ(from(7), (std::vector<std::uint32_t>{7, 4, 10, 2, 8, 5, 11, 0, 6, 3, 9, 1}));
}

TEST(KeyOrder, EachTargetGetsOneKeyRange) {
  for (const std::uint32_t level : {0U, 2U}) {
    Balanced b(AllOnTheFirstShard(4, 600), false);
    RaiseLevel(b, level);
    b.Begin();
    ASSERT_TRUE(b.cluster().RunUntil([&] { return b.AtEtalon(); })) << b.Counts();
    for (int i = 0; i < 4; ++i) {
      EXPECT_EQ(CountKeyRanges(b.shard(i).state()), 1U) << "shard " << i << " at level " << level;
    }
  }
}

TEST(KeyOrder, MoreBucketsNeedNoMoreTransfers) {
  const auto transfers = [](std::uint32_t buckets) {
    Balanced b(AllOnTheFirstShard(2, buckets));
    b.cluster().check_owners = false;  // It visits every bucket after every event.
    EXPECT_TRUE(b.cluster().RunUntil([&] { return b.AtEtalon(); })) << b.Counts();
    return b.shard(0).begun.size();
  };
  EXPECT_LT(transfers(16'000), transfers(3200) * 3 / 2);
}

TEST(KeyOrder, SetsDoNotShrinkTowardsTheEndOfAMove) {
  Balanced b(AllOnTheFirstShard(2, 640));
  ASSERT_TRUE(b.cluster().RunUntil([&] { return b.AtEtalon(); })) << b.Counts();
  EXPECT_EQ(b.shard(0).begun.size(), 320U / 32);
}

TEST(KeyOrder, BucketsArriveSteadilyUnderALowRateLimit) {
  ClusterOptions options = AllOnTheFirstShard(2, 160);
  options.settings.set_max_transfer_bytes_per_second(20'000);
  Balanced b(options, false);
  for (std::uint32_t n = 0; n < 160; ++n) b.cluster().Fill(0, n, 2, 5000);
  b.Begin();
  // The move takes 40 s.
  for (int quarter = 0; quarter < 3; ++quarter) {
    const auto before = b.Count(1);
    b.cluster().RunFor(std::chrono::seconds(10));
    EXPECT_GT(b.Count(1), before) << "in quarter " << quarter;
  }
}

TEST(KeyOrder, ASetHoldsAHundredthOf300000Buckets) {
  Balanced b(AllOnTheFirstShard(2, 300'000), false);
  b.cluster().check_owners = false;
  b.Begin();
  ASSERT_TRUE(b.cluster().RunUntil([&] { return !b.shard(0).begun.empty(); }));
  EXPECT_EQ(b.shard(0).begun.front().buckets.size(), 3000U);
}

TEST(KeyOrder, ASplitAboveLevelZeroMovesOneKeyRange) {
  Balanced b(AllOnTheFirstShard(2, 100), false);
  RaiseLevel(b, 2);
  v1::Control control;
  control.mutable_split()->set_task("task");
  control.mutable_split()->set_target(Cluster::Uid(1).value());
  b.shard(0).Shard::Propose(control);
  ASSERT_TRUE(b.cluster().RunUntil([&] { return b.Count(1) == 200; }));
  EXPECT_EQ(CountKeyRanges(b.shard(1).state()), 1U);
}

}  // namespace
}  // namespace etalon::balance::testing
