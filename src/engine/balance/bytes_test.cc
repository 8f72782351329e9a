// Measuring buckets, the alerts about them, and balancing by bytes.
#include <gtest/gtest.h>

#include <algorithm>

#include "engine/balance/byte_plan.h"
#include "engine/balance/testing/balanced.h"
#include "engine/store/data_bytes.h"

namespace etalon::balance::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// Shards with equal ranges of buckets, whose meters tick.
class ByBytes : public ::testing::Test {
 protected:
  void Start(int shards, std::uint32_t each) {
    ClusterOptions options;
    options.shards = shards;
    options.bucket_count = shards * each;
    for (int i = 0; i < shards; ++i) options.ranges.emplace_back(i * each, (i + 1) * each - 1);
    b_.emplace(options);
    cluster().check_owners = false;
    calls_.resize(shards);
    Tick();
  }
  void Tick() {
    for (int i = 0; i < cluster().size(); ++i) {
      b_->shard(i).meter().OnTick(cluster().now(), true, calls_[i]);
    }
    cluster().After(milliseconds(200), [this] { Tick(); });
  }
  Cluster& cluster() { return b_->cluster(); }

  void Store(std::uint32_t bucket, int kib) {
    for (int i = 0; i < cluster().size(); ++i) {
      if (cluster().Owns(i, bucket)) cluster().Fill(i, bucket, kib / 32, 32 << 10);
    }
  }
  void Set(int shard, std::uint32_t weight, bool locked = false) {
    cluster().ChangeSettings([&](v1::Settings& s) {
      s.set_balance_by_bytes(true);
      s.mutable_shards(shard)->set_weight(weight);
      s.mutable_shards(shard)->set_locked(locked);
    });
  }
  // Waits for the verdict that the operator needs for Ready.
  bool Verdict() {
    return cluster().RunUntil([&] {
      return b_->State().settings_version() == cluster().settings().version();
    }) && b_->State().state() == "BALANCED";
  }
  // The highest ratio of bytes to share among the unlocked shards that have a weight.
  double Fullest() {
    double total = 0, weights = 0, most = 0;
    for (int i = 0; i < cluster().size(); ++i) {
      const v1::ShardSettings& shard = cluster().settings().shards(i);
      if (shard.locked() || shard.weight() == 0) continue;
      const auto bytes = static_cast<double>(store::LiveDataBytes(b_->shard(i).store()));
      total += bytes;
      weights += shard.weight();
      most = std::max(most, bytes / shard.weight());
    }
    return most * weights / total;
  }
  std::size_t MovesDuring(Duration time) {
    for (int i = 0; i < cluster().size(); ++i) b_->shard(i).begun.clear();
    cluster().RunFor(time);
    std::size_t moves = 0;
    for (int i = 0; i < cluster().size(); ++i) moves += b_->shard(i).begun.size();
    return moves;
  }
  // Shard 1 reports this instead of its own state.
  void Pretend(const v1::BalanceReport& report) {
    b_->shard(1).silent = true;
    v1::BalanceMessage message;
    message.set_from_shard(Cluster::Uid(1).value());
    message.set_from_term(b_->shard(1).term().value());
    *message.mutable_report() = report;
    b_->shard(0).Hear(message);
    cluster().RunFor(seconds(12));
  }
  // Shard 0 grows beyond the threshold after the verdict.
  void StartAndGrow() {
    Start(3, 20);
    Set(0, 100);
    ASSERT_TRUE(Verdict());
    for (std::uint32_t bucket = 0; bucket < 4; ++bucket) Store(bucket, 1024);
    cluster().RunFor(seconds(30));
  }
  // Shard 2 drains into the others, but its transfers with shard 1 stop at the commit point.
  void StartAStuckDrain() {
    Start(4, 24);
    for (std::uint32_t bucket = 0; bucket < 96; ++bucket) Store(bucket, 32);
    cluster().tap = [](transfer::testing::Shard& from, transfer::Send& send) {
      if (from.uid() != Cluster::Uid(2) || send.to != Cluster::Uid(1)) return true;
      const auto& outgoing = from.state().outgoing();
      return std::none_of(outgoing.begin(), outgoing.end(), [&](const auto& entry) {
        return entry.second.target == send.to &&
               from.state().FindRow(entry.second.set[0].bucket)->status == bucket::RowStatus::kSent;
      });
    };
    Set(2, 0);
    cluster().RunFor(seconds(30));
    ASSERT_GT(b_->shard(2).state().counts().sent(), 0u);
    ASSERT_GT(b_->shard(1).state().counts().receiving(), 0u);
  }
  std::uint64_t MeasuredBytes(int shard) {
    v1::BalanceReport report;
    b_->shard(shard).meter().Report(false, &report);
    return report.largest().total();
  }
  bool Raised(std::string_view code) {
    return b_->shard(0).balance_alerts.contains({std::string(code), "buckets"});
  }

  std::optional<Balanced> b_;
  std::vector<BusiestBuckets> calls_;
};

TEST_F(ByBytes, EvensOutZipfSizesAndRespectsWeightsPinsAndLocks) {
  Start(6, 50);
  for (int rank = 1; rank <= 250; ++rank) Store((rank - 1) * 23 % 300, 8500 / rank);
  EXPECT_EQ(MovesDuring(seconds(20)), 0u);
  EXPECT_GT(Fullest(), 1.7);
  Set(0, 100);
  ASSERT_TRUE(Verdict()) << b_->Counts();
  EXPECT_LT(Fullest(), 1.15);
  b_->shard(0).ChangeLeader(0);
  EXPECT_EQ(MovesDuring(minutes(11)), 0u);
  EXPECT_EQ(b_->shard(1).taker().etalon(), b_->Count(1));

  v1::Control pin;
  pin.mutable_pin()->add_buckets(b_->shard(5).state().rows().begin()->first);
  b_->shard(5).Shard::Propose(pin);
  const std::uint64_t locked = b_->Count(1);
  Set(1, 100, /*locked=*/true);
  Set(2, 200);
  Set(4, 0);
  Set(5, 0);
  ASSERT_TRUE(cluster().RunUntil([&] { return !b_->shard(4).state().outgoing().empty(); }));
  b_->shard(4).ChangeLeader(0);
  ASSERT_TRUE(Verdict()) << b_->Counts();
  EXPECT_LT(Fullest(), 1.15);
  EXPECT_EQ(b_->Count(1), locked);
  EXPECT_EQ(b_->Count(4), 0u);
  EXPECT_EQ(b_->Count(5), 1u);
  EXPECT_EQ(cluster().CheckAtRest(), "");
}

TEST_F(ByBytes, GrowthIsReportedAtOnceAndMovedOnlyIfItLasts) {
  Start(2, 20);
  Set(0, 100);
  ASSERT_TRUE(Verdict());
  for (std::uint32_t bucket = 0; bucket < 4; ++bucket) Store(bucket, 1024);
  EXPECT_EQ(MovesDuring(minutes(9)), 0u);
  EXPECT_GT(b_->shard(0).taker().disbalance(), 0.2);
  EXPECT_GT(MovesDuring(minutes(2)), 0u);
  EXPECT_LT(b_->shard(0).taker().disbalance(), 0.04);
}

TEST_F(ByBytes, OnlyNewSharesSkipTheWait) {
  StartAndGrow();
  cluster().ChangeSettings([](v1::Settings& s) { s.set_max_sending(2); });
  EXPECT_EQ(MovesDuring(minutes(1)), 0u);
  b_->shard(0).ChangeLeader(0);
  EXPECT_EQ(MovesDuring(minutes(1)), 0u);
  EXPECT_TRUE(Verdict());
  cluster().ChangeSettings([](v1::Settings& s) { s.set_rebalancer(Cluster::Uid(1).value()); });
  EXPECT_EQ(MovesDuring(minutes(1)), 0u);
  cluster().ChangeSettings([](v1::Settings& s) {
    s.set_rebalancer(Cluster::Uid(2).value());
    s.mutable_shards(1)->set_weight(101);
  });
  EXPECT_GT(MovesDuring(seconds(5)), 0u);
}

TEST_F(ByBytes, TheWaitAlsoHoldsWhileALockedShardHasNeverReported) {
  Start(3, 20);
  b_->shard(2).silent = true;
  b_->shard(0).ChangeLeader(0);
  cluster().RunFor(seconds(1));
  Set(2, 100, /*locked=*/true);
  cluster().RunFor(seconds(30));
  for (std::uint32_t bucket = 0; bucket < 4; ++bucket) Store(bucket, 1024);
  EXPECT_EQ(MovesDuring(minutes(9)), 0u);
  EXPECT_GT(MovesDuring(minutes(2)), 0u);
}

TEST_F(ByBytes, ANewLeaderContinuesMovesWithoutTheWait) {
  Start(2, 20);
  cluster().RunFor(seconds(1));
  Set(1, 300);
  ASSERT_TRUE(cluster().RunUntil([&] { return !b_->shard(0).state().outgoing().empty(); }));
  b_->shard(0).ChangeLeader(0);
  ASSERT_TRUE(Verdict());
  EXPECT_EQ(b_->Count(1), 30u);
}

TEST_F(ByBytes, ANewLeaderFillsAnEmptyShardWithoutTheWait) {
  Start(2, 20);
  Set(1, 0);
  ASSERT_TRUE(Verdict());
  Set(1, 100);
  b_->shard(0).ChangeLeader(b_->shard(0).unapplied());
  ASSERT_TRUE(Verdict());
  EXPECT_EQ(b_->Count(1), 20u);
}

TEST_F(ByBytes, ATransferToALockedShardBlocksNoOtherMove) {
  ASSERT_NO_FATAL_FAILURE(StartAStuckDrain());
  b_->shard(1).silent = true;
  Set(1, 100, /*locked=*/true);
  Set(3, 0);
  ASSERT_TRUE(Verdict()) << b_->Counts();
  EXPECT_EQ(b_->Count(2) + b_->Count(3), 0u);
  EXPECT_EQ(MeasuredBytes(2), 0u);
}

TEST_F(ByBytes, ATransferFromALockedShardBlocksNoOtherMove) {
  ASSERT_NO_FATAL_FAILURE(StartAStuckDrain());
  Set(2, 0, /*locked=*/true);
  Set(1, 0);
  ASSERT_TRUE(Verdict()) << b_->Counts();
  EXPECT_EQ(b_->Count(1), 0u);
  EXPECT_EQ(MeasuredBytes(1), 0u);
  // The drain also takes the buckets that arrive late.
  cluster().tap = nullptr;
  cluster().RunFor(minutes(1));
  EXPECT_TRUE(b_->shard(1).state().rows().empty());
}

TEST_F(ByBytes, EmptyBucketsAreSpreadByCountOnceEveryShardResponds) {
  Start(3, 20);
  cluster().RunFor(seconds(1));
  b_->shard(1).silent = true;
  Set(2, 0);
  EXPECT_FALSE(Verdict());
  EXPECT_EQ(b_->State().state(), "WAITING");
  b_->shard(1).silent = false;
  ASSERT_TRUE(Verdict()) << b_->Counts();
  EXPECT_EQ(b_->Count(0), 30u);
  EXPECT_EQ(b_->Count(1), 30u);
}

TEST_F(ByBytes, CountsDecideWhileALeaderCannotMeasure) {
  Start(3, 20);
  cluster().RunFor(seconds(1));
  Set(2, 0);
  v1::BalanceReport old;
  old.set_buckets(20);
  old.set_settings_version(cluster().settings().version());
  Pretend(old);
  EXPECT_EQ(b_->Count(0), 30u);
}

TEST_F(ByBytes, TheShownTotalOmitsBucketsThatLeftSinceTheSearch) {
  Start(2, 4);
  for (std::uint32_t bucket = 0; bucket < 8; ++bucket) Store(bucket, 64);
  BucketMeter meter(b_->shard(1).state(), b_->shard(1).store());
  meter.OnTick(cluster().now(), true, calls_[1]);
  v1::InfoResponse info;
  meter.Describe(&info);
  ASSERT_GT(info.largest_buckets().total(), 0u);
  Set(1, 0);
  cluster().RunFor(minutes(1));
  ASSERT_EQ(b_->Count(1), 0u);
  meter.Describe(&info);
  EXPECT_EQ(info.largest_buckets().total(), 0u);
}

TEST_F(ByBytes, MovesRemainWhileTheirTargetIsDown) {
  Start(2, 20);
  for (std::uint32_t bucket = 0; bucket < 40; ++bucket) Store(bucket, 32);
  Set(0, 0);
  ASSERT_TRUE(cluster().RunUntil([&] { return b_->State().remaining() > 0; }));
  b_->shard(1).silent = true;
  cluster().RunFor(minutes(2));
  EXPECT_GT(b_->State().remaining(), 0u) << b_->State().state();
}

TEST_F(ByBytes, TheSearchIsShortWithAMillionBuckets) {
  Start(1, 1024);
  for (const int bucket : {0, 700, 1023}) Store(bucket, 64 + bucket / 4);
  v1::Control rebase;
  rebase.mutable_rebase()->set_level(10);
  b_->shard(0).Shard::Propose(rebase);
  cluster().RunFor(seconds(12));
  v1::InfoResponse info;
  b_->shard(0).meter().Describe(&info);
  EXPECT_EQ(info.largest_buckets().level(), 10u);
  ASSERT_GE(info.largest_buckets().buckets_size(), 3);
  EXPECT_EQ(info.largest_buckets().buckets(0).bucket() % 1024, 1023u);
}

TEST_F(ByBytes, AlertsNeedBothAShareAndAnAmount) {
  Start(2, 100);
  // Returns whether these call rates of one bucket, and of 99 on the other shard, raise the alert.
  const auto hot = [&](int one, int others) {
    for (int second = 0; second < 40; ++second) {
      for (int i = 0; i < one; ++i) calls_[0].Count(RoutingValue(207));
      for (int i = 0; i < others; ++i) calls_[1].Count(RoutingValue(100 + i % 99));
      cluster().RunFor(seconds(1));
    }
    return Raised("BUCKET_TOO_HOT");
  };
  EXPECT_FALSE(hot(900, 0));
  EXPECT_TRUE(hot(1200, 500));
  EXPECT_FALSE(hot(1200, 1200));
  const auto large = [&](std::uint64_t mib, std::uint64_t total_mib) {
    v1::BalanceReport report;
    report.set_buckets(100);
    report.set_store_bytes(total_mib << 20);
    report.mutable_largest()->add_buckets()->set_amount(mib << 20);
    Pretend(report);
    return Raised("BUCKET_TOO_LARGE");
  };
  EXPECT_FALSE(large(200, 200));
  EXPECT_TRUE(large(300, 400));
  EXPECT_FALSE(large(300, 600));
}

TEST(BusiestBuckets, FindsAPeriodicBucketAmongMany) {
  BusiestBuckets busiest;
  busiest.Reset(1 << 20);
  for (int i = 0; i < 160000; ++i) busiest.Count(RoutingValue(i % 16 == 3 ? 5 : i));
  EXPECT_EQ(busiest.Sorted()[0].bucket, 5u);
  EXPECT_NEAR(static_cast<double>(busiest.Sorted()[0].calls), 10000, 500);
}

// Plans for shards of equal weight that hold buckets of these sizes, in GiB and descending.
BytePlan PlanForSizes(const std::vector<std::vector<std::uint64_t>>& sizes) {
  std::vector<v1::BalanceReport> reports(sizes.size());
  std::vector<SizedShard> shards(sizes.size());
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    v1::TopBuckets& top = *reports[i].mutable_largest();
    for (const std::uint64_t gib : sizes[i]) {
      top.add_buckets()->set_amount(gib << 30);
      top.set_total(top.total() + (gib << 30));
    }
    reports[i].set_buckets(sizes[i].size());
    shards[i] = {100, &reports[i]};
  }
  return PlanBytes(shards, 0);
}

TEST(BytePlan, MovesLargeBucketsOnlyForAGain) {
  EXPECT_TRUE(PlanForSizes({{55, 55}, {30, 30, 30}}).moves.empty());
  EXPECT_TRUE(PlanForSizes({{100}, {10}, {}}).moves.empty());
  const BytePlan plan = PlanForSizes({{100, 10, 10}, {10}, {10}});
  EXPECT_EQ(plan.moves.size(), 2u);
  EXPECT_EQ(plan.shards[0].buckets, 1u);
  EXPECT_EQ(plan.shards[1].buckets, 2u);
}

}  // namespace
}  // namespace etalon::balance::testing
