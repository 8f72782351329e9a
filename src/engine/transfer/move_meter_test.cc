#include "engine/transfer/move_meter.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

namespace etalon::transfer {
namespace {

class MoveMeterTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kMebibyte = 1U << 20U;

  MoveMeterTest() { meter_.SetActive(true, now_); }

  void Deliver(std::uint64_t bytes_per_second, int seconds) {
    for (int i = 0; i < 10 * seconds; ++i) {
      now_ += std::chrono::milliseconds(100);
      meter_.OnDelivered(bytes_per_second / 10, now_);
    }
  }
  void SetLimit(std::uint64_t rate) {
    v1::Settings settings;
    settings.set_max_transfer_bytes_per_second(rate);
    pace_.Update(settings, 3, now_);
  }
  v1::MoveStatus Shown(const std::string& stalled = "") const {
    const auto status = meter_.Describe(now_, pace_, stalled);
    EXPECT_TRUE(status);
    return status.value_or(v1::MoveStatus());
  }
  double ShownMebibytes() const {
    return static_cast<double>(Shown().bytes_per_second()) / kMebibyte;
  }

  SteadyTime now_ = SteadyTime() + std::chrono::hours(1);
  MovePace pace_;
  MoveMeter meter_;
};

TEST_F(MoveMeterTest, TheRateIsRightFromTheFirstSecondAndFollowsAChange) {
  Deliver(20 * kMebibyte, 1);
  EXPECT_NEAR(ShownMebibytes(), 20, 0.5);
  Deliver(20 * kMebibyte, 60);
  EXPECT_NEAR(ShownMebibytes(), 20, 0.5);
  Deliver(5 * kMebibyte, 40);
  EXPECT_NEAR(ShownMebibytes(), 5, 0.5);
  now_ += std::chrono::minutes(1);
  EXPECT_NEAR(ShownMebibytes(), 0, 0.1);
}

TEST_F(MoveMeterTest, AShortGapContinuesAMoveAndALongOneEndsIt) {
  Deliver(20 * kMebibyte, 30);
  meter_.OnYield(now_);
  meter_.SetActive(false, now_);
  now_ += std::chrono::seconds(1);
  meter_.SetActive(true, now_);
  EXPECT_NEAR(ShownMebibytes(), 18, 0.5);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::CALLS);

  meter_.SetActive(false, now_);
  now_ += std::chrono::seconds(2);
  EXPECT_FALSE(meter_.Describe(now_, pace_, ""));
  meter_.SetActive(true, now_);
  Deliver(kMebibyte, 1);
  EXPECT_NEAR(ShownMebibytes(), 1, 0.1);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::NOTHING);
}

TEST_F(MoveMeterTest, NamesTheCauseThatWouldRemainWithoutTheOthers) {
  SetLimit(200 * kMebibyte);
  Deliver(10 * kMebibyte, 10);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::NOTHING);
  meter_.OnYield(now_);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::CALLS);
  meter_.OnSlowReplica("b-2", now_);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::REPLICA);
  EXPECT_EQ(Shown().name(), "b-2");
  SetLimit(11 * kMebibyte);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::RATE_LIMIT);
  EXPECT_EQ(Shown().name(), "");
  EXPECT_EQ(Shown("b").limit(), v1::MoveStatus::TARGET);
  EXPECT_EQ(Shown("b").name(), "b");

  SetLimit(0);
  Deliver(10 * kMebibyte, 5);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::NOTHING);
}

TEST_F(MoveMeterTest, AnUnresponsiveTargetIsNamedUntilItRespondsOrTheAttemptsCease) {
  meter_.SetActive(false, now_);
  meter_.OnUnresponsive("b", now_);
  now_ += std::chrono::seconds(13);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::TARGET);
  meter_.OnOpened("c");
  meter_.SetActive(true, now_);
  EXPECT_EQ(Shown().name(), "b");
  meter_.OnOpened("b");
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::NOTHING);

  meter_.SetActive(false, now_);
  meter_.OnUnresponsive("b", now_);
  now_ += std::chrono::seconds(15);
  EXPECT_FALSE(meter_.Describe(now_, pace_, ""));
}

TEST_F(MoveMeterTest, ALowRateLimitIsTheCauseThroughoutALongWait) {
  SetLimit(1);
  pace_.bucket().Spend(kMebibyte, now_);
  meter_.OnDelivered(kMebibyte, now_);
  now_ += std::chrono::hours(1);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::RATE_LIMIT);
}

TEST_F(MoveMeterTest, ABriefWaitForAHighRateLimitIsNotTheCause) {
  SetLimit(200 * kMebibyte);
  Deliver(10 * kMebibyte, 10);
  pace_.bucket().Spend(32 * kMebibyte, now_);
  EXPECT_EQ(Shown().limit(), v1::MoveStatus::NOTHING);
}

}  // namespace
}  // namespace etalon::transfer
