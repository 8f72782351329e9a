#include "storage/node/membership/freshness.h"

#include <gtest/gtest.h>

namespace etalon::storage {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

const SteadyTime kStart{seconds(100)};
LogIndex At(std::uint64_t index) { return LogIndex(index); }

// Was level at kStart.
class FreshnessTest : public ::testing::Test {
 protected:
  void SetUp() override { f.Heard(At(1), At(1), kStart); }
  Freshness f;
};

TEST(Freshness, NobodyKnowsHowOldAReplicaIsThatHasJustStarted) {
  Freshness f;
  EXPECT_EQ(f.level_at(), std::nullopt);
  f.Heard(At(20), At(10), kStart);
  f.Applied(At(19));
  EXPECT_EQ(f.level_at(), std::nullopt);
  f.Applied(At(20));
  EXPECT_EQ(f.level_at(), kStart);
}

TEST_F(FreshnessTest, AReplicaWithAllThatItsLeaderHadIsAsFreshAsTheMessage) {
  f.Heard(At(10), At(10), kStart + seconds(1));
  EXPECT_EQ(f.level_at(), kStart + seconds(1));
  f.Heard(At(10), At(10), kStart + seconds(2));
  EXPECT_EQ(f.level_at(), kStart + seconds(2)) << "nothing was committed meanwhile";
}

TEST_F(FreshnessTest, OneThatIsBehindIsAsOldAsWhatItHas) {
  f.Heard(At(20), At(10), kStart + seconds(1));
  f.Heard(At(30), At(10), kStart + seconds(2));
  EXPECT_EQ(f.level_at(), kStart);
  f.Applied(At(19));
  EXPECT_EQ(f.level_at(), kStart);
  f.Applied(At(20));
  EXPECT_EQ(f.level_at(), kStart + seconds(1));
  f.Applied(At(40));
  EXPECT_EQ(f.level_at(), kStart + seconds(2));
}

// Each message commits more than was applied when it came, for ever; the replica is level all the
// same.
TEST_F(FreshnessTest, ASteadyLoadDoesNotMakeItLookOld) {
  SteadyTime now = kStart;
  for (std::uint64_t i = 1; i <= 20'000; ++i) {
    now += milliseconds(1);
    f.Applied(At(i - 1));
    f.Heard(At(i), At(i - 1), now);
  }
  EXPECT_LE(now - *f.level_at(), 3 * Freshness::kResolution);
}

TEST_F(FreshnessTest, WhatIsRememberedIsBoundedAndErrsOnTheOldSide) {
  SteadyTime now = kStart;
  for (std::uint64_t i = 1; i <= 100'000; ++i) {
    now += milliseconds(10);
    f.Heard(At(i), At(0), now);
  }
  f.Applied(At(100'000));
  EXPECT_EQ(f.level_at(), kStart + Freshness::kMaxWaiting * milliseconds(10));
  f.Heard(At(100'000), At(100'000), now);
  EXPECT_EQ(f.level_at(), now);
}

TEST_F(FreshnessTest, AMessageThatWasOvertakenSaysNothing) {
  f.Heard(At(20), At(10), kStart + seconds(1));
  f.Heard(At(10), At(10), kStart + seconds(5));
  EXPECT_EQ(f.level_at(), kStart);
}

TEST_F(FreshnessTest, AnOldMomentMakesItNoOlder) {
  f.Heard(At(10), At(10), kStart + seconds(3));
  f.Heard(At(10), At(10), kStart + seconds(2));
  EXPECT_EQ(f.level_at(), kStart + seconds(3));
}

}  // namespace
}  // namespace etalon::storage
