#include "storage/node/reads/cold_reads.h"

#include <string>
#include <vector>

#include "storage/node/reads/miss_predictor.h"
#include "storage/node/testing/call_world.h"

namespace etalon::storage {
namespace {

class ColdReadsTest : public ::testing::Test {
 protected:
  ColdReadsTest() {
    Put("a", "old");
    Put("b", "old");
    world_.MakeCold();
  }
  void Put(const std::string& key, const std::string& value) {
    EXPECT_TRUE(world_.shard.Do(testing::buckets::PutCall(1, key, value)).status.ok());
  }
  std::uint64_t Get(const std::string& key) { return world_.Send(testing::GetCall(1, key)); }
  std::string ValueOf(std::uint64_t id) {
    v1::GetResult result;
    EXPECT_TRUE(world_.StatusOf(id).ok()) << world_.StatusOf(id).ToString();
    EXPECT_TRUE(result.ParseFromString(world_.answers.at(id).result));
    return result.value();
  }
  void FillSlots() {
    for (std::size_t i = 0; i < ColdReads::kMaxRunning; ++i) Get("filler" + std::to_string(i));
  }
  // Reads keys that were never read before, one at a time.
  void Miss(int times) {
    for (int i = 0; i < times; ++i) {
      Get("missing" + std::to_string(++misses_));
      world_.Settle();
    }
  }
  // Returns whether a get of the key "a" was answered on the loop.
  bool GetOnLoop() {
    const std::uint64_t id = Get("a");
    const bool on_loop = world_.Answered(id);
    world_.Settle();
    EXPECT_EQ(ValueOf(id), "old");
    return on_loop;
  }
  void TearDown() override {
    world_.Settle();
    EXPECT_TRUE(world_.calls.idle());
    EXPECT_EQ(world_.view.cache->loop_reads(), 0U);
  }

  testing::CallWorld world_;
  int misses_ = 0;
};

TEST_F(ColdReadsTest, AMissGoesToThePoolAndAHitIsAnsweredAtOnce) {
  const std::uint64_t miss = Get("a");
  EXPECT_FALSE(world_.Answered(miss));
  world_.EndTurn();
  EXPECT_EQ(ValueOf(miss), "old");
  EXPECT_EQ(ValueOf(Get("a")), "old");
  EXPECT_EQ(world_.stats.counters["cold_reads"], 1U);
}

TEST_F(ColdReadsTest, AMissReportsItsTimeAsDiskTime) {
  const std::uint64_t running = Get("a");
  FillSlots();
  const std::uint64_t waiting = Get("b");
  world_.now += std::chrono::milliseconds(40);
  world_.Settle();
  EXPECT_EQ(world_.answers.at(running).reply.timing().disk_micros(), 40'000U);
  EXPECT_EQ(world_.answers.at(waiting).reply.timing().disk_micros(), 40'000U);
}

TEST_F(ColdReadsTest, AfterManyMissesGetsSkipTheCacheUntilItIsWarmAgain) {
  ASSERT_FALSE(GetOnLoop());
  Miss(100 * MissPredictor::kThreshold);
  int skipped = 0;
  for (int i = 0; i < 3 * MissPredictor::kProbeInterval; ++i) skipped += GetOnLoop() ? 0 : 1;
  EXPECT_GE(skipped, 2 * (MissPredictor::kProbeInterval - 1));
  for (int i = 0; i < MissPredictor::kProbeInterval; ++i) EXPECT_TRUE(GetOnLoop());
}

TEST_F(ColdReadsTest, AModestHitRateKeepsHitsOnTheLoop) {
  ASSERT_FALSE(GetOnLoop());
  for (int i = 0; i < MissPredictor::kThreshold; ++i) {
    Miss(MissPredictor::kMissesPerHit);
    ASSERT_TRUE(GetOnLoop()) << i;
  }
}

TEST_F(ColdReadsTest, AHitNeverWaitsForASlot) {
  ASSERT_FALSE(GetOnLoop());
  Miss(2 * MissPredictor::kThreshold);
  FillSlots();
  for (int i = 0; i < MissPredictor::kProbeInterval; ++i) EXPECT_TRUE(world_.Answered(Get("a")));
}

TEST_F(ColdReadsTest, ARunningReadSeesTheMomentOfItsChecks) {
  const std::uint64_t id = Get("a");
  Put("a", "new");
  world_.MoveAway(1);
  world_.EndTurn();
  EXPECT_EQ(ValueOf(id), "old");
}

TEST_F(ColdReadsTest, AReadThatWaitedForASlotIsCheckedAgain) {
  FillSlots();
  const std::uint64_t id = Get("a");
  EXPECT_EQ(world_.stats.counters["cold_reads"], ColdReads::kMaxRunning);
  world_.MoveAway(1);
  world_.Settle();
  EXPECT_EQ(world_.StatusOf(id).reason(), Reason::kWrongBucket);
}

TEST_F(ColdReadsTest, WaitingReadsAreBounded) {
  FillSlots();
  std::uint64_t last = 0;
  for (std::size_t i = 0; i < ColdReads::kMaxWaiting; ++i) last = Get("a");
  EXPECT_EQ(world_.StatusOf(Get("a")).reason(), Reason::kOverloaded);
  world_.Settle();
  EXPECT_EQ(ValueOf(last), "old");
}

TEST_F(ColdReadsTest, LargeResultsReduceTheReadsInFlight) {
  Put("large", std::string(1U << 20, 'v'));
  Get("large");
  world_.EndTurn();
  FillSlots();
  EXPECT_EQ(world_.stats.counters["cold_reads"], 1 + (ColdReads::kResultBytes >> 20));
}

TEST_F(ColdReadsTest, TheDeadlineHoldsWhileTheDiskHangs) {
  const std::uint64_t running = Get("a");
  FillSlots();
  const std::uint64_t waiting = Get("b");
  world_.now += Calls::kDefaultTimeout;
  world_.calls.OnTick();
  EXPECT_EQ(world_.StatusOf(running).code(), Code::kDeadlineExceeded);
  EXPECT_EQ(world_.StatusOf(waiting).code(), Code::kDeadlineExceeded);
  EXPECT_TRUE(world_.calls.idle());
}

TEST_F(ColdReadsTest, NoResultIsKeptForACallerThatTakesNone) {
  const std::uint64_t id = Get("a");
  world_.replies_fit = false;
  world_.Settle();
  EXPECT_FALSE(world_.Answered(id));
  world_.replies_fit = true;
  world_.calls.Resume("router");
  EXPECT_EQ(ValueOf(id), "old");
}

TEST_F(ColdReadsTest, AReadOfAReplacedStoreIsRepeatedUnlessItNeedsItsSnapshot) {
  const auto run = [this](const v1::Call& call) {
    world_.view.cache->Clear();
    world_.view.cache->FailOnce(Aborted(Reason::kNone, "replaced"));
    const std::uint64_t id = world_.Send(call);
    world_.Settle();
    return id;
  };
  EXPECT_EQ(ValueOf(run(testing::GetCall(1, "a"))), "old");
  v1::ScanArgs args;
  args.set_limit(1);
  v1::ScanResult page;
  ASSERT_TRUE(page.ParseFromString(world_.answers.at(run(testing::ScanCall(1, args))).result));
  args.set_cursor(page.cursor());
  EXPECT_EQ(world_.StatusOf(run(testing::ScanCall(1, args))).reason(), Reason::kScanRestarted);
}

TEST_F(ColdReadsTest, AColdScanKeepsItsSnapshotForAllPages) {
  Put("c", "old");
  v1::ScanArgs args;
  args.set_limit(1);
  std::vector<std::string> values;
  do {
    const std::uint64_t id = world_.Send(testing::ScanCall(1, args));
    Put("c", "new");
    world_.view.cache->Clear();
    world_.Settle();
    world_.view.cache->Clear();
    v1::ScanResult page;
    ASSERT_TRUE(page.ParseFromString(world_.answers.at(id).result));
    values.push_back(page.records().at(0).value());
    args.set_cursor(page.cursor());
  } while (!args.cursor().empty());
  EXPECT_EQ(values, std::vector<std::string>(3, "old"));
  EXPECT_EQ(world_.stats.counters["cold_reads"], 3U);
}

TEST_F(ColdReadsTest, AScanWhoseBucketMovedDuringItsFirstPageIsNotOpened) {
  v1::ScanArgs args;
  args.set_limit(1);
  const std::uint64_t id = world_.Send(testing::ScanCall(1, args));
  world_.MoveAway(1);
  world_.Settle();
  EXPECT_TRUE(world_.StatusOf(id).ok());
  EXPECT_EQ(world_.calls.scans().refs(), 0U);
}

}  // namespace
}  // namespace etalon::storage
