#include "storage/node/disk_policy.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "storage/node/testing/log_events.h"

namespace etalon::storage::testing {
namespace {

class DiskPolicyTest : public ::testing::Test {
 protected:
  void Measure(std::uint64_t free_bytes) { policy_.OnMeasured(free_bytes, now_); }
  void Report(std::uint64_t member, bool full) {
    v1::RaftMessage message;
    message.set_from(member);
    message.set_takes_no_writes(full);
    message.set_disk_full(full);
    peers_.OnMessage(message, now_);
  }
  // Member 1 leads three voters.
  bool MajorityTakesWrites(bool self_full) {
    policy_.UpdateMajority({MemberId(1), MemberId(2), MemberId(3)}, MemberId(1), self_full, now_);
    return policy_.CheckMajority().ok();
  }

  SteadyTime now_{std::chrono::seconds(100)};
  LogEvents log_;
  PeerLiveness peers_;
  NodeOptions options_ = [] {
    NodeOptions options;
    options.reserve_bytes = 100;
    return options;
  }();
  DiskPolicy policy_{options_, peers_, log_};
};

TEST_F(DiskPolicyTest, WritesStopBelowTheReserveAndResumeAtTwiceTheReserve) {
  Measure(100);
  EXPECT_TRUE(policy_.CheckLocal().ok());
  Measure(99);
  Measure(199);
  EXPECT_EQ(policy_.CheckLocal().reason(), Reason::kDiskFull);
  EXPECT_FALSE(policy_.AlertText().empty());
  Measure(200);
  EXPECT_TRUE(policy_.CheckLocal().ok());
  EXPECT_TRUE(policy_.AlertText().empty());
  EXPECT_EQ(log_.Take(), (LogEvents::Names{"disk_full", "disk_has_room"}));
}

TEST_F(DiskPolicyTest, AFailedMeasurementChangesNothingUntilTheNextOne) {
  Measure(1000);
  now_ += DiskPolicy::kMeasureEvery;
  ASSERT_TRUE(policy_.MeasurementDue(now_));
  policy_.OnMeasured(Internal("statvfs failed"), now_);
  EXPECT_FALSE(policy_.MeasurementDue(now_));
  EXPECT_EQ(policy_.SpareBytes(), 800u);
}

TEST_F(DiskPolicyTest, DeletesMayUseMostOfTheReserve) {
  Measure(25);
  EXPECT_FALSE(policy_.CheckLocal().ok());
  EXPECT_TRUE(policy_.CheckDeletes().ok());
  Measure(24);
  EXPECT_EQ(policy_.CheckDeletes().reason(), Reason::kDiskFull);
}

TEST_F(DiskPolicyTest, TheReserveGrowsWithTheVolumeUpToALimit) {
  constexpr std::uint64_t kGiB = 1 << 30;
  policy_.OnMeasured(5 * kGiB, now_, {0, 500 * kGiB});
  EXPECT_TRUE(policy_.CheckLocal().ok());
  policy_.OnMeasured(kGiB, now_, {0, 18 * kGiB});
  EXPECT_TRUE(policy_.CheckLocal().ok());
  policy_.OnMeasured(kGiB, now_, {0, 20 * kGiB});
  EXPECT_FALSE(policy_.CheckLocal().ok());
}

TEST_F(DiskPolicyTest, TheLogBudgetFollowsTheVolume) {
  const auto budget = [&](std::uint64_t free, std::uint64_t log, std::uint64_t store) {
    policy_.OnMeasured(free << 20, now_, {log << 20, store << 20});
    const consensus::LogBudget b = policy_.LogBudget();
    return std::vector{b.idle >> 20, b.lagging >> 20, b.snapshot >> 20};
  };
  using MiB = std::vector<std::uint64_t>;
  options_.reserve_bytes = 64 << 20;
  EXPECT_EQ(budget(240, 0, 0), (MiB{32, 32, 56}));
  EXPECT_EQ(budget(40, 200, 0), (MiB{32, 32, 56})) << "the log's own size makes no difference";
  EXPECT_EQ(budget(100'000, 0, 100'000), (MiB{256, 20'000, 32'768}));
  EXPECT_EQ(budget(200'000, 0, 10), (MiB{256, 4096, 32'768}));
  EXPECT_EQ(budget(1000, 0, 100'000), (MiB{32, 32, 32}));
  EXPECT_EQ(policy_.CheckpointBytes(), 16u << 20);
}

TEST_F(DiskPolicyTest, WritesNeedAMajorityOfResponsiveVotersWithFreeSpace) {
  EXPECT_TRUE(MajorityTakesWrites(false)) << "unresponsive members alone are no disk problem";
  Report(2, true);
  EXPECT_FALSE(MajorityTakesWrites(false));
  Report(3, false);
  EXPECT_TRUE(MajorityTakesWrites(false));
  EXPECT_FALSE(MajorityTakesWrites(true));
  EXPECT_FALSE(policy_.AlertText().empty());
  EXPECT_FALSE(policy_.MayStepDown(now_)) << "no other leader could take writes either";
  policy_.ResetMajority();
  EXPECT_TRUE(policy_.CheckMajority().ok());
}

TEST_F(DiskPolicyTest, AMemberMayLeadUnlessItReportedThatItTakesNoWrites) {
  EXPECT_TRUE(policy_.MayLead(MemberId(2)));
  Report(2, true);
  EXPECT_FALSE(policy_.MayLead(MemberId(2)));
  Report(2, false);
  EXPECT_TRUE(policy_.MayLead(MemberId(2)));
}

TEST_F(DiskPolicyTest, SteppingDownIsRateLimitedAndRetriedSoonerAfterAFailure) {
  ASSERT_TRUE(policy_.MayStepDown(now_));
  policy_.OnStepDownStarted(now_);
  EXPECT_FALSE(policy_.MayStepDown(now_ + DiskPolicy::kStepDownRetry));
  EXPECT_TRUE(policy_.MayStepDown(now_ + DiskPolicy::kStepDownEvery));
  policy_.OnStepDownFailed(now_);
  EXPECT_FALSE(policy_.MayStepDown(now_));
  EXPECT_TRUE(policy_.MayStepDown(now_ + DiskPolicy::kStepDownRetry));
}

}  // namespace
}  // namespace etalon::storage::testing
