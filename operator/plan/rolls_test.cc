#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "operator/plan/testing/fixture.h"

namespace etalon::controller::testing {
namespace {

// All storages of two shards are outdated. Replica 0 of each leads.
class RollsTest : public ::testing::Test {
 protected:
  RollsTest() {
    for (std::uint32_t i = 0; i < 6; ++i) f_.Storage(i / 3, i % 3).process.outdated = true;
  }

  Process& StopFollower() {
    f_.Kill(0, 1);
    f_.Info(0).mutable_progress(1)->set_recent(false);
    f_.Storage(0, 1).process.restart_at = SteadyTime::max();
    return f_.Storage(0, 1).process;
  }
  static auto Restarts(const char* replica) {
    return ::testing::ElementsAre(std::string("restart storage orders-") + replica);
  }

  Fixture f_ = Fixture::AtRest(2, 3);
};

TEST_F(RollsTest, AReplicaThatFailsAfterItsRestartPausesAllShardsAlsoForTheNextTemplate) {
  Process& process = StopFollower();
  for (int attempt = 0; attempt < 2; ++attempt) {
    process.outdated = false;
    EXPECT_THAT(f_.Keys(), ::testing::IsEmpty());
    f_.seen.last = f_.Plan().report;
    process.outdated = true;
    EXPECT_THAT(f_.Keys(), Restarts("shard-0-1"));
    f_.seen.last = f_.Plan().report;
  }
}

TEST_F(RollsTest, AReplicaOnADeadNodePausesOnlyItsShard) {
  Process& process = StopFollower();
  process.host.down_for = std::chrono::seconds(1);
  process.host.has_pod = true;
  for (const bool outdated : {true, false}) {
    process.outdated = outdated;
    EXPECT_THAT(f_.Keys(), Restarts("shard-1-1"));
  }
  process.host.has_pod = false;
  EXPECT_THAT(f_.Keys(), ::testing::IsEmpty()) << "the new template may fit no node";
}

TEST_F(RollsTest, AReplicaThatWasDownBeforeTheUpdatePausesOnlyItsShard) {
  Fixture before = Fixture::AtRest(2, 3);
  before.Kill(0, 1);
  f_.seen.last = before.Plan().report;
  Process& process = StopFollower();
  ASSERT_THAT(f_.Keys(), Restarts("shard-0-1")) << "the old version may be what breaks it";
  f_.seen.last = f_.Plan().report;
  process.outdated = false;
  EXPECT_THAT(f_.Keys(), Restarts("shard-1-1"));
}

TEST_F(RollsTest, AShardThatLacksAMemberDoesNotHoldUpTheOthers) {
  f_.Info(0).mutable_members()->RemoveLast();
  f_.Kill(0, 2);
  f_.Storage(0, 2).process.restart_at = SteadyTime::max();
  f_.Storage(0, 2).process.outdated = false;
  EXPECT_THAT(f_.Keys(), Restarts("shard-1-1"));
}

TEST_F(RollsTest, APodThatMightNotComeBackIsSkipped) {
  f_.Storage(0, 1).process.host.cordoned = true;
  f_.Storage(0, 2).process.host.down_for = std::chrono::seconds(1);
  f_.Storage(0, 0).process.outdated = false;
  EXPECT_THAT(f_.Keys(), Restarts("shard-1-1"));
}

}  // namespace
}  // namespace etalon::controller::testing
