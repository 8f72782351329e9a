#include "storage/node/reads/expiry_waits.h"

#include <gmock/gmock.h>

#include <cstddef>
#include <cstdint>

#include "storage/node/testing/expiry_world.h"

namespace etalon::storage {
namespace {

// The record "a" of bucket 1 expires at 100.
class ExpiryWaitsTest : public ::testing::Test {
 protected:
  ExpiryWaitsTest() { w_.Write({testing::PutUntil(1, "a", 100)}); }
  void TearDown() override { EXPECT_TRUE(w_.calls.idle()); }

  std::uint64_t Get(v1::Mode mode = v1::MODE_RW, std::uint64_t value = 1) {
    const std::uint64_t id = w_.Send(testing::GetCall(value, "a", mode));
    w_.Settle();
    return id;
  }
  bool Found(std::uint64_t id) { return w_.ResultOf<v1::GetResult>(id).found(); }
  // Returns the number of entries that an idle replica proposes in that many ticks of 50 ms.
  static std::size_t EntriesIn(testing::CallWorld& world, int ticks) {
    std::size_t entries = 0;
    for (int i = 0; i < ticks; ++i) {
      world.now += std::chrono::milliseconds(50);
      world.shard.now += 50;
      world.calls.OnTick();
      entries += world.proposed.size();
      world.ApplyAll();
    }
    return entries;
  }

  testing::ExpiryWorld w_;
};

TEST_F(ExpiryWaitsTest, ALiveRecordIsReadWithoutAnEntry) {
  w_.SetWall(99);
  const auto result = w_.ResultOf<v1::GetResult>(Get());
  EXPECT_EQ(result.value(), "v");
  EXPECT_EQ(result.expires_at_millis(), testing::kStartMillis + 100);
  EXPECT_TRUE(w_.proposed.empty());
}

TEST_F(ExpiryWaitsTest, LeaderReadsShareOneEntryEvenOnAFullDiskAndStaleReadsNeverWait) {
  w_.writes = ResourceExhausted("full", Reason::kDiskFull);
  w_.SetWall(100);
  const std::uint64_t first = Get();
  const std::uint64_t second = Get();
  EXPECT_FALSE(w_.Answered(first));
  EXPECT_EQ(w_.proposed.size(), 1U);
  EXPECT_TRUE(Found(Get(v1::MODE_RO)));
  w_.RunAll();
  EXPECT_FALSE(Found(first));
  EXPECT_FALSE(Found(second));
  EXPECT_FALSE(Found(Get(v1::MODE_RO)));
}

TEST_F(ExpiryWaitsTest, AColdReadWaitsToo) {
  w_.MakeCold();
  w_.SetWall(100);
  EXPECT_FALSE(w_.Fetch<v1::GetResult>(testing::GetCall(1, "a")).found());
  EXPECT_EQ(w_.stats.counters["cold_reads"], 1U);
  EXPECT_FALSE(IsStoreReplaced(bucket::ExpiryUnsettled()));
}

TEST_F(ExpiryWaitsTest, AReadSeesAnEarlierRenewalAndKeepsItsTime) {
  w_.SetWall(100);
  const std::uint64_t id = Get();
  w_.SetWall(99);
  w_.Write({testing::PutUntil(1, "a", 200)});
  w_.SetWall(100);
  w_.ApplyAll();
  w_.SetWall(200);
  w_.Settle();
  EXPECT_TRUE(Found(id));
}

TEST_F(ExpiryWaitsTest, AReadOnlyFunctionWaits) {
  const std::uint64_t value = testing::buckets::HashOf(testing::buckets::kPlumless);
  w_.Write({testing::PutUntil(value, "old", 100), testing::PutUntil(value, "new", 101)});
  w_.SetWall(100);
  EXPECT_THAT(
      w_.Ask(testing::Stored("list")),
      ::testing::AllOf(::testing::HasSubstr("new=v"), ::testing::Not(::testing::HasSubstr("old"))));
}

TEST_F(ExpiryWaitsTest, AFrozenBucketDelaysOnlyItsOwnReadsUntilItHasMoved) {
  w_.Write({testing::PutUntil(2, "a", 100)});
  const TransferId transfer = w_.Freeze(1);
  w_.SetWall(100);
  std::uint64_t id = 0;
  for (std::size_t i = 0; i < ExpiryWaits::kMaxWaiting / 2; ++i) id = Get();
  EXPECT_EQ(w_.StatusOf(Get()).reason(), Reason::kOverloaded);
  const std::uint64_t other = Get(v1::MODE_RW, 2);
  w_.RunAll();
  EXPECT_FALSE(Found(other));
  EXPECT_FALSE(w_.Answered(id));
  w_.Control(testing::buckets::StepCommand(v1::TransferStep::SENT, transfer));
  w_.Settle();
  EXPECT_EQ(w_.StatusOf(id).reason(), Reason::kWrongBucket);
}

TEST_F(ExpiryWaitsTest, TheWaitEndsWithTheLeadership) {
  w_.SetWall(100);
  const std::uint64_t id = Get();
  w_.leader = false;
  w_.calls.OnLeadershipLost();
  w_.Settle();
  EXPECT_EQ(w_.StatusOf(id).reason(), Reason::kNonMaster);
}

TEST_F(ExpiryWaitsTest, WithoutClocksAReadWaitsForThemOrForItsDeadline) {
  w_.shard.wall_millis = 0;
  const std::uint64_t late = Get();
  EXPECT_TRUE(w_.proposed.empty());
  w_.now += Calls::kDefaultTimeout;
  const std::uint64_t id = Get();
  w_.calls.OnTick();
  EXPECT_THAT(w_.StatusOf(late).message(), ::testing::HasSubstr("wall clocks"));
  w_.SetWall(50);
  w_.RunAll();
  EXPECT_TRUE(Found(id));
}

TEST_F(ExpiryWaitsTest, OnlyALeaderWithTtlSpacesLogsTheTimeWhileIdle) {
  EXPECT_EQ(EntriesIn(w_, 100), 5U);
  w_.leader = false;
  EXPECT_EQ(EntriesIn(w_, 100), 0U);
  testing::ExpiryWorld plain(testing::buckets::KeyedForm());
  EXPECT_EQ(EntriesIn(plain, 100), 0U);
}

}  // namespace
}  // namespace etalon::storage
