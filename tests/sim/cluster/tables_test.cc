// A bucket moves as table files while a replica of the target cannot take them.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "sim/checkers/invariants.h"
#include "sim/cluster/catch_up_fixture.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"

namespace etalon::sim {
namespace {

// Counts the tables that each replica drops from the page cache.
class EvictionCounter final : public store::TableFormat {
 public:
  EvictionCounter(std::shared_ptr<const store::TableFormat> format, int& count)
      : format_(std::move(format)), count_(count) {}

  std::uint32_t id() const override { return format_->id(); }
  std::unique_ptr<store::TableBuilder> NewBuilder(std::size_t expected_bytes) const override {
    return format_->NewBuilder(expected_bytes);
  }
  Status Check(Disk& disk, const std::string& path, std::string_view first_key,
               std::string_view last_key) const override {
    return format_->Check(disk, path, first_key, last_key);
  }
  Result<store::Batch> Read(Disk& disk, const std::string& path) const override {
    return format_->Read(disk, path);
  }
  void Evict(const std::string& /*path*/) const override { ++count_; }

 private:
  const std::shared_ptr<const store::TableFormat> format_;
  int& count_;
};

// The only bucket starts on shard 1, and returns to shard 0, whose follower `away_` is down.
class TableMoves : public CatchUpFixture {
 protected:
  static constexpr unsigned kRecords = 100;

  void SetUp() override {
    options_.shards = 2;
    options_.bucket_count = 1;
    options_.node.raft.keep_log_for = 5 * kPatience;
    options_.node.transfers.rate_unit = 2000;
    options_.adjust = [this](const NodeName& name, storage::NodeOptions& options) {
      if (name != without_tables_) {
        UseTinyTables(options);
        auto& format = options.transfers.tables.format;
        format = std::make_shared<EvictionCounter>(format, evictions_[name]);
      }
      if (full_tables_) options.transfers.tables.min_bytes = options.transfers.tables.max_bytes / 8;
    };
    Form();
    for (unsigned i = 0; i < kRecords; ++i) ASSERT_TRUE(Put(std::to_string(i), 500).ok());
    MoveTo(1);
    away_ = Follower();
    ASSERT_TRUE(CatchesUp(away_));
    cluster_->Crash(away_);
  }
  void MoveTo(int target) {
    Order(*cluster_, PickMove(*cluster_, 1 - target, target).value());
    ASSERT_TRUE(
        world_.RunUntil([&] { return !cluster_->LeaderState(1 - target)->FindRow(0); }, kPatience));
  }
  void DamageTablesOf(const NodeName& name) {
    for (const std::string& path : world_.disk(name).Files()) {
      if (path.starts_with("tables/")) world_.disk(name).FlipBit(path, 50, 1);
    }
  }
  void ExpectRecovery(bool by_snapshot) {
    ASSERT_TRUE(CatchesUp(away_));
    EXPECT_EQ(CountFiles(away_, "g-files.") > 0, by_snapshot);
    world_.RunFor(2 * kPatience);
    EXPECT_EQ(ShardOf(away_).state().Checksum()->records(), kRecords);
    std::string why;
    EXPECT_TRUE(ReplicasEqual(*cluster_, &why)) << why;
    EXPECT_TRUE(cluster_->fatal().empty()) << cluster_->fatal()[0];
    for (const NodeName& name : cluster_->storages()) EXPECT_EQ(CountFiles(name, "tables/"), 0U);
  }

  // Moves the bucket to shard 0 while its source gets this many calls a second for the key "0".
  template <class Args>
  void MoveBesideCalls(const std::string& function, int per_second) {
    Args args;
    args.set_space("rows");
    args.set_key("0");
    v1::Call call;
    call.set_function(function);
    call.set_args(args.SerializeAsString());
    for (int i = 0; i < 60 * per_second && cluster_->LeaderState(1)->FindRow(0); ++i) {
      if (i == 3 * per_second) Order(*cluster_, PickMove(*cluster_, 1, 0).value());
      cluster_->client().Call(cluster_->LeaderOf(1).value(), cluster_->topology().version(), call,
                              [](const v1::CallReply& /*reply*/) {});
      world_.RunFor(Duration(std::chrono::seconds(1)) / per_second);
    }
    ASSERT_FALSE(cluster_->LeaderState(1)->FindRow(0));
    world_.RunFor(std::chrono::seconds(2));
  }

  std::map<NodeName, int> evictions_;
  NodeName away_;
  NodeName without_tables_;
  bool full_tables_ = false;  // The first table already has the largest size, 16 KiB.
};

TEST_F(TableMoves, TablesThatAreRarelyReadLeaveThePageCache) {
  MoveBesideCalls<v1::GetArgs>("get", 75);
  EXPECT_GT(evictions_[Leader()], 2);
  EXPECT_EQ(evictions_[Leader()], CountFiles(Leader(), "tables/"));
}

TEST_F(TableMoves, PutsDoNotKeepTablesInThePageCache) {
  MoveBesideCalls<v1::PutArgs>("put", 2500);
  EXPECT_GT(evictions_[Leader()], 2);
}

TEST_F(TableMoves, LargeResultsKeepTablesInThePageCache) {
  MoveTo(0);
  ASSERT_TRUE(Put("0", 50'000).ok());
  MoveTo(1);
  world_.RunFor(kPatience);
  evictions_[Leader()] = 0;
  MoveBesideCalls<v1::GetArgs>("get", 20);
  EXPECT_EQ(evictions_[Leader()], 0);
}

TEST_F(TableMoves, TablesThatAreOftenReadStayInThePageCacheOfTheLeader) {
  MoveBesideCalls<v1::GetArgs>("get", 125);
  for (const NodeName& name : cluster_->StoragesOf(0)) {
    if (name == away_) continue;
    EXPECT_EQ(evictions_[name] == 0, name == Leader()) << name;
  }
}

TEST_F(TableMoves, AFollowerGetsTheFilesFromALaterLeader) {
  MoveTo(0);
  world_.RunFor(2 * kPatience);
  const NodeName leader = Leader();
  cluster_->Crash(leader);
  cluster_->Restart(away_);
  ASSERT_TRUE(CatchesUp(away_));
  EXPECT_GT(CountFiles(away_, "tables/"), 2U);
  cluster_->Restart(leader);
  ExpectRecovery(/*by_snapshot=*/false);
}

TEST_F(TableMoves, AMoveResumesWithTablesUnderALeaderThatHasNotHeardFromAVoter) {
  Order(*cluster_, PickMove(*cluster_, 1, 0).value());
  const NodeName leader = Leader();
  ASSERT_TRUE(world_.RunUntil([&] { return CountFiles(leader, "tables/") > 3; }, kPatience));
  const auto members = ShardOf(leader).state().members();
  for (const v1::MemberInfo& member : members) {
    if (member.name() == away_) continue;
    cluster_->Crash(member.name());
    cluster_->Restart(member.name());
  }
  ASSERT_TRUE(world_.RunUntil([&] { return !cluster_->LeaderState(1)->FindRow(0); }, kPatience));
  // Tables that were already built arrive in any case.
  EXPECT_GT(CountFiles(leader, "tables/"), 4 + transfer::TableOutbox::kMaxTables);
  cluster_->Restart(away_);
  ExpectRecovery(/*by_snapshot=*/false);
}

TEST_F(TableMoves, WritersAreNotThrottledWhileTheLastTablesAreCopied) {
  MoveTo(0);
  // This makes the last table take much longer than the throttle's patience.
  ASSERT_TRUE(Put("last", 100'000).ok());
  for (const NodeName& name : cluster_->StoragesOf(1))
    world_.disk(name).SetLatency(std::chrono::milliseconds(2), std::chrono::milliseconds(2));
  Order(*cluster_, PickMove(*cluster_, 0, 1).value());
  Duration longest{};
  for (int i = 0; i < 100'000 && cluster_->LeaderState(0)->FindRow(0); ++i) {
    const auto begin = world_.now();
    const Status status = Put("new-" + std::to_string(i), 10);
    longest = std::max<Duration>(longest, world_.now() - begin);
    if (!status.ok()) break;
    world_.RunFor(std::chrono::milliseconds(20));
  }
  EXPECT_TRUE(world_.RunUntil([&] { return !cluster_->LeaderState(0)->FindRow(0); }, kPatience));
  EXPECT_LT(longest / std::chrono::milliseconds(1), 100);
}

TEST_F(TableMoves, ABusySourceBatchesAppendsOnlyDuringTheMove) {
  using std::chrono::milliseconds;
  cluster_->Restart(away_);
  MoveTo(0);
  // This makes the move outlast the writes.
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Put("last" + std::to_string(i), 5000).ok());
  world_.net().options() = {.latency_min = milliseconds(1), .slow_permille = 0, .reorder = false};
  for (const NodeName& name : cluster_->storages())
    world_.disk(name).SetLatency(milliseconds(1) / 4, milliseconds(1) / 4);
  world_.RunFor(kPatience);
  const auto largest_lag = [&] {
    std::uint64_t lag = 0;
    for (int i = 0; i < 100; ++i) {
      EXPECT_TRUE(Put("key", 10).ok());
      const LogIndex applied = ShardOf(Leader()).state().applied_index();
      for (const NodeName& name : cluster_->StoragesOf(0))
        lag = std::max(lag, applied.value() - ShardOf(name).state().applied_index().value());
    }
    return lag;
  };
  const std::uint64_t usual = largest_lag();
  Order(*cluster_, PickMove(*cluster_, 0, 1).value());
  EXPECT_GT(largest_lag(), usual + 1);
  ASSERT_TRUE(world_.RunUntil([&] { return !cluster_->LeaderState(0)->FindRow(0); }, kPatience));
  world_.RunFor(kPatience);
  MoveTo(0);
  EXPECT_LE(largest_lag(), usual);
}

TEST_F(TableMoves, AFollowerGetsASnapshotOnceTheFilesAreGone) {
  MoveTo(0);
  world_.RunFor(6 * kPatience);
  EXPECT_EQ(CountFiles(Leader(), "tables/"), 0U);
  cluster_->Restart(away_);
  ExpectRecovery(/*by_snapshot=*/true);
}

TEST_F(TableMoves, ADamagedFileDoesNotSpread) {
  MoveTo(0);
  world_.RunFor(2 * kPatience);
  DamageTablesOf(Leader());
  cluster_->Restart(away_);
  ExpectRecovery(/*by_snapshot=*/true);
}

TEST_F(TableMoves, ALeaderStopsIfItWouldNeedADamagedFile) {
  MoveTo(0);
  const NodeName leader = Leader();
  DamageTablesOf(leader);
  cluster_->Restart(away_);
  ASSERT_TRUE(world_.RunUntil([&] { return !cluster_->fatal().empty(); }, kPatience));
  EXPECT_TRUE(cluster_->fatal()[0].starts_with(leader + ": DATA_LOSS")) << cluster_->fatal()[0];
  cluster_->Crash(leader);
  ASSERT_TRUE(CatchesUp(away_));
  EXPECT_EQ(ShardOf(away_).state().Checksum()->records(), kRecords);
}

TEST_F(TableMoves, AFollowerWithAFullDiskCatchesUpLater) {
  cluster_->Restart(away_);
  world_.disk(away_).SetCapacity(1);
  MoveTo(0);
  world_.RunFor(kPatience);
  world_.disk(away_).SetCapacity(SimDisk::kAmple);
  ExpectRecovery(/*by_snapshot=*/false);
}

// The bucket has about 50 KiB.
class TableMovesOnASmallDisk : public TableMoves {
 protected:
  static constexpr std::uint64_t kReserve = 32U << 10U;

  void SetUp() override {
    options_.node.reserve_bytes = kReserve;
    options_.node.reserve_percent = 0;
    options_.node.log_segment_bytes = 8U << 10U;
    full_tables_ = true;
    TableMoves::SetUp();
    cluster_->Restart(away_);
    // The bucket's old records must leave the store, and the log, which a small disk shortens.
    LeaveFree(3 * kReserve);
    world_.RunFor(2 * kPatience);
  }
  void LeaveFree(std::uint64_t bytes) {
    world_.disk(away_).SetCapacity(world_.disk(away_).used() + bytes);
  }
  std::string AlertOf(const NodeName& name) {
    return ShardOf(name).Facts().TextOf(AlertCode::kSnapshotBlocked);
  }
  bool IsReported() {
    return (AlertOf(away_) + AlertOf(Leader())).find(away_) != std::string::npos;
  }
};

TEST_F(TableMovesOnASmallDisk, AFollowerTakesTheTablesThatFitAboveItsReserve) {
  LeaveFree(kReserve + (64U << 10U));
  MoveTo(0);
  EXPECT_TRUE(CatchesUp(away_));
  EXPECT_FALSE(IsReported());
  world_.disk(away_).SetCapacity(SimDisk::kAmple);
  ExpectRecovery(/*by_snapshot=*/false);
}

TEST_F(TableMovesOnASmallDisk, AFollowerSaysThatTablesDoNotFitAndContinuesWithMoreSpace) {
  LeaveFree(kReserve / 2);
  MoveTo(0);
  ASSERT_TRUE(world_.RunUntil([&] { return IsReported(); }, kPatience));
  world_.disk(away_).SetCapacity(SimDisk::kAmple);
  ExpectRecovery(/*by_snapshot=*/false);
  EXPECT_FALSE(IsReported());
}

TEST_F(TableMovesOnASmallDisk, AFollowerCatchesUpOnceTheBucketHasLeft) {
  LeaveFree(kReserve + (24U << 10U));
  MoveTo(0);
  world_.RunFor(3 * kPatience);
  ASSERT_TRUE(IsReported());
  ASSERT_EQ(ShardOf(away_).state().counts().active(), 0U);
  // The next leader has to learn it anew.
  const NodeName leader = Leader();
  cluster_->Crash(leader);
  cluster_->Restart(leader);
  world_.RunFor(kPatience);
  ASSERT_TRUE(IsReported());
  MoveTo(1);
  world_.RunFor(2 * kPatience);
  ASSERT_TRUE(CatchesUp(away_));
  EXPECT_FALSE(IsReported());
  std::string why;
  EXPECT_TRUE(ReplicasEqual(*cluster_, &why)) << why;
}

TEST_F(TableMoves, RecordsAheadOfTheLogDoNotOutlastARestart) {
  cluster_->Restart(away_);
  Order(*cluster_, PickMove(*cluster_, 1, 0).value());
  ASSERT_TRUE(
      world_.RunUntil([&] { return !ShardOf(away_).state().incoming().empty(); }, kPatience));
  CutShards(*cluster_, 0, 1);
  auto& replica = const_cast<storage::Shard&>(ShardOf(away_));
  store::Batch ahead;
  ahead.Put(store::DataKey(RoutingValue(0), 1, SpaceId(1), "deleted since"), "value");
  ASSERT_TRUE(const_cast<store::Store&>(replica.store()).Write(std::move(ahead)).ok());
  bool durable = false;
  replica.Checkpoint([&](const Status& status) { durable = status.ok(); });
  ASSERT_TRUE(world_.RunUntil([&] { return durable; }, kPatience));
  cluster_->Crash(away_);
  cluster_->Restart(away_);
  HealShards(*cluster_, 0, 1);
  ExpectRecovery(/*by_snapshot=*/false);
}

TEST_F(TableMoves, AFollowerOfAnotherKindGetsASnapshotAndThenRecords) {
  MoveTo(0);
  without_tables_ = away_;
  cluster_->Restart(away_);
  ExpectRecovery(/*by_snapshot=*/true);
  MoveTo(1);
  MoveTo(0);
  EXPECT_EQ(CountFiles(Leader(), "tables/"), 0U);
}

}  // namespace
}  // namespace etalon::sim
