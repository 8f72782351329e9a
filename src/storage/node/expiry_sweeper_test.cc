#include "storage/node/expiry_sweeper.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "storage/node/testing/expiry_world.h"

namespace etalon::storage {
namespace {

class ExpirySweeperTest : public ::testing::Test {
 protected:
  // Runs one search or round, and returns the number of its entries.
  std::size_t Step(Duration after = ExpirySweeper::kMaxPause) {
    w_.now += after;
    sweeper_.OnTick();
    searches_ += w_.pending_tasks() / 2;
    w_.Settle();
    const std::size_t count = w_.controls.size();
    for (auto& [control, done] : std::exchange(w_.controls, {})) {
      EXPECT_LE(static_cast<std::size_t>(control.remove_expired().keys_size()),
                ExpirySweeper::kEntryKeys);
      done(w_.shard.Do(control));
    }
    return count;
  }
  // Sweeps for a long time, and returns the number of records that are still stored.
  std::ptrdiff_t Sweep() {
    searches_ = 0;
    for (int i = 0; i < 100; ++i) Step();
    auto& stored = w_.shard.store.map;
    return std::distance(stored.lower_bound(store::DataRange().begin),
                         stored.lower_bound(store::DataRange().end));
  }
  static UnixTime At(std::uint64_t millis) {
    return FromUnixMillis(testing::kStartMillis + millis);
  }
  // Stores an expired record without an event, as a move does.
  void Plant(std::uint16_t space, const std::string& key) {
    w_.shard.store
        .map[store::DataKey(RoutingValue(1), testing::buckets::kBuckets, SpaceId(space), key)] =
        store::EncodeExpiringValue({"v", 1});
  }

  testing::ExpiryWorld w_;
  BackgroundBudget budget_{w_.clock(), 1};
  ExpirySweeper sweeper_{ExpirySweeper::Goal::kExpiredRecords, w_.parts(),
                         [this](RoutingValue value) {
                           return std::min(w_.State().SettledTime(value), function_time_);
                         },
                         w_.stats, budget_};
  UnixTime function_time_ = UnixTime::max();
  std::size_t searches_ = 0;
};

TEST_F(ExpirySweeperTest, ItRemovesOnlyExpiredRecordsAndReadsNothingWhileNoneIsDue) {
  w_.Fill(0, ExpirySearch::kMaxFound + 1, 100);
  w_.Write({testing::buckets::By("key", testing::PutUntil(0, "", 300)),
            testing::buckets::PutCall(3, "forever", "v")});
  w_.MakeCold();
  w_.LogWall(100);
  EXPECT_EQ(Sweep(), 2);
  EXPECT_EQ(searches_, 2U);
  EXPECT_EQ(w_.stats.counters["expired_records_removed"], ExpirySearch::kMaxFound + 1);

  w_.Fill(2, 1, 200);
  sweeper_.OnExpiringRecord(2, At(200));
  w_.LogWall(199);
  EXPECT_EQ(Sweep(), 3);
  EXPECT_EQ(searches_, 0U);
  w_.LogWall(200);
  EXPECT_EQ(Sweep(), 2);
  w_.LogWall(300);
  EXPECT_EQ(Sweep(), 1);
  EXPECT_EQ(w_.view.cache->loop_reads(), 0U);
}

TEST_F(ExpirySweeperTest, ItSeeksOverOtherSpacesAndSearchesAgainForANewOne) {
  constexpr auto kOthers = static_cast<std::ptrdiff_t>(ExpirySearch::kMaxSteps);
  for (std::ptrdiff_t i = 0; i < kOthers; ++i) Plant(2, std::to_string(i));
  Plant(3, "early");
  w_.LogWall(0);
  EXPECT_EQ(Sweep(), kOthers + 1);
  EXPECT_EQ(searches_, 1U);
  v1::Topology topology = w_.State().topology();
  topology.set_version(2);
  *topology.add_spaces() = topology.spaces(0);
  topology.mutable_spaces(2)->set_name("logins");
  topology.mutable_spaces(2)->set_number(3);
  w_.Control(testing::buckets::TopologyCommand(topology));
  EXPECT_EQ(Sweep(), kOthers);
  EXPECT_EQ(searches_, 1U);
}

TEST_F(ExpirySweeperTest, AMovingHalfOfABucketWaitsForTheEndOfItsTransfer) {
  w_.Control(testing::buckets::RebaseCommand(1));
  w_.Fill(1, 2, 100);
  w_.Fill(5, 3, 100);
  const TransferId id = w_.Open(5);
  w_.LogWall(100);
  EXPECT_EQ(Sweep(), 3);
  EXPECT_EQ(searches_, 1U);
  w_.Control(testing::buckets::StepCommand(v1::TransferStep::ABORT, id));
  sweeper_.OnRow(5, w_.State().FindRow(5));
  EXPECT_EQ(Sweep(), 0);
}

TEST_F(ExpirySweeperTest, ARecordThatAFunctionMaySeeOrThatWasRenewedStays) {
  w_.Fill(1, 2, 100);
  w_.LogWall(100);
  function_time_ = At(99);
  EXPECT_EQ(Sweep(), 2);
  function_time_ = UnixTime::max();
  ASSERT_EQ(Step(), 0U);
  w_.Fill(1, 1, 200);
  EXPECT_EQ(Sweep(), 1);
}

TEST_F(ExpirySweeperTest, ItFollowsTheRulesOfDeletesAndRecoversFromFailures) {
  w_.Fill(1, 1, 100);
  w_.LogWall(100);
  w_.writes = ResourceExhausted("full", Reason::kDiskFull);
  EXPECT_EQ(Sweep(), 1);
  w_.deletes = OkStatus();
  w_.propose = w_.NotLeader();
  EXPECT_EQ(Sweep(), 1);
  w_.propose = OkStatus();
  EXPECT_EQ(Sweep(), 0);
}

TEST_F(ExpirySweeperTest, ANewLeadershipStartsOver) {
  w_.LogWall(0);
  sweeper_.OnTick();
  w_.leader = false;
  sweeper_.OnLeadershipLost();
  Plant(1, "a");
  EXPECT_EQ(Sweep(), 1);
  w_.leader = true;
  EXPECT_EQ(Sweep(), 0);
}

TEST_F(ExpirySweeperTest, RoundsGrowWithTheWritesAndPauseUnderPressure) {
  w_.Fill(1, 10 * ExpirySweeper::kEntryKeys, 100);
  w_.LogWall(100);
  Step();
  EXPECT_EQ(Step(Duration::zero()), 1U);
  for (std::size_t i = 0; i < ExpirySweeper::kEntryKeys; ++i) sweeper_.OnExpiringRecord(1, At(200));
  w_.view.pressure = 1;
  EXPECT_EQ(Step(Duration::zero()), 5U);
  EXPECT_EQ(Step(Duration::zero()), 0U);
  EXPECT_EQ(Step(), 1U);
}

TEST_F(ExpirySweeperTest, ThePauseShrinksAsTheYieldRises) {
  constexpr Duration kSearch = std::chrono::milliseconds(4);
  EXPECT_EQ(ExpirySweeper::PauseAfter(kSearch, 0), 49 * kSearch);
  EXPECT_EQ(ExpirySweeper::PauseAfter(kSearch, 0.25), kSearch);
  EXPECT_EQ(ExpirySweeper::PauseAfter(kSearch, 1), kSearch / 4);
  EXPECT_EQ(ExpirySweeper::PauseAfter(std::chrono::minutes(1), 0), ExpirySweeper::kMaxPause);
}

TEST_F(ExpirySweeperTest, WithoutTtlSpacesItReadsNothing) {
  testing::ExpiryWorld plain(testing::buckets::KeyedForm());
  ExpirySweeper sweeper(
      ExpirySweeper::Goal::kExpiredRecords, plain.parts(),
      [&](RoutingValue value) { return plain.State().SettledTime(value); }, plain.stats, budget_);
  sweeper.OnTick();
  EXPECT_EQ(plain.pending_tasks(), 0U);
}

}  // namespace
}  // namespace etalon::storage
