#include "engine/transfer/move_pace.h"

#include <gtest/gtest.h>

#include <chrono>

namespace etalon::transfer {
namespace {

class MovePaceTest : public ::testing::Test {
 protected:
  std::uint64_t Rate(std::size_t replicas = 3) {
    pace_.Update(settings_, replicas, now_);
    return pace_.rate();
  }
  void Report(std::uint64_t target, std::uint64_t budget) {
    v1::Progress progress;
    progress.set_budget(budget);
    pace_.OnProgress(ShardUid(target), progress, now_);
  }

  // Copies `bytes` in each of these seconds. Returns the rate afterwards.
  std::uint64_t Copy(int seconds, std::uint64_t bytes) {
    for (int i = 0; i < seconds; ++i) {
      Rate();
      pace_.SetActive(true, now_);
      now_ += std::chrono::seconds(1);
      pace_.OnCopied(bytes, now_);
    }
    return Rate();
  }

  SteadyTime now_;
  v1::Settings settings_;
  MovePace pace_{/*unit=*/1};
};

TEST_F(MovePaceTest, TheLowestBudgetCountsUntilItsTargetRaisesItOrFallsSilent) {
  EXPECT_EQ(Rate(), 0U);
  pace_.SetBudget(50, SteadyTime::min());
  Report(1, 30);
  Report(2, 40);
  Report(3, 0);
  EXPECT_EQ(Rate(), 30U);
  Report(1, 0);
  EXPECT_EQ(Rate(), 50U);
  Report(2, 40);
  EXPECT_EQ(Rate(), 40U);
  now_ += std::chrono::seconds(5);
  EXPECT_EQ(Rate(), 50U);
}

TEST_F(MovePaceTest, TheMinimumDependsOnTheReplicasAndYieldsToTheLimit) {
  pace_.SetBudget(1, SteadyTime::min());
  EXPECT_EQ(Rate(1), 21U);
  EXPECT_EQ(Rate(2), 10U);
  EXPECT_EQ(Rate(5), 4U);
  EXPECT_TRUE(pace_.yields());
  settings_.set_max_transfer_bytes_per_second(3);
  Rate();
  EXPECT_EQ(pace_.bucket().rate(), 3U);
  EXPECT_FALSE(pace_.yields());
}

TEST_F(MovePaceTest, AMoveThatFallsBehindTheMinimumCatchesUpAtTwiceTheRate) {
  pace_.SetBudget(1, SteadyTime::min());
  EXPECT_EQ(Copy(100, 40), 4U);
  EXPECT_EQ(Copy(9, 2), 4U);
  EXPECT_FALSE(pace_.behind());
  EXPECT_EQ(Copy(2, 2), 8U);
  EXPECT_TRUE(pace_.behind());
  EXPECT_EQ(Copy(1000, 0), 8U);
  EXPECT_EQ(Copy(4, 8), 8U);
  EXPECT_EQ(Copy(1, 8), 4U);
}

TEST_F(MovePaceTest, OnlyALongGapBetweenTransfersEndsTheDelayOfAMove) {
  pace_.SetBudget(1, SteadyTime::min());
  EXPECT_EQ(Copy(10, 0), 8U);
  pace_.SetActive(false, now_);
  now_ += std::chrono::seconds(2);
  EXPECT_EQ(Copy(1, 4), 8U);
  pace_.SetActive(false, now_);
  now_ += std::chrono::seconds(6);
  EXPECT_EQ(Copy(1, 0), 4U);
}

TEST_F(MovePaceTest, AMoveDoesNotFallBehindThroughItsRateLimit) {
  pace_.SetBudget(1, SteadyTime::min());
  settings_.set_max_transfer_bytes_per_second(3);
  EXPECT_EQ(Copy(100, 3), 4U);
  EXPECT_FALSE(pace_.behind());
  settings_.clear_max_transfer_bytes_per_second();
  EXPECT_EQ(Rate(), 4U);
}

TEST_F(MovePaceTest, FullSpeedIgnoresBudgetsAndProbes) {
  pace_.SetBudget(10, now_ + std::chrono::seconds(1));
  Report(1, 10);
  Rate();
  EXPECT_GT(pace_.probe_end(), now_);
  settings_.set_full_speed(true);
  EXPECT_EQ(Rate(), 0U);
  EXPECT_LT(pace_.probe_end(), now_);
}

TEST_F(MovePaceTest, ABusyTargetOfThePreviousReleaseGetsTheMinimum) {
  v1::Progress progress;
  progress.set_serves_calls(true);
  pace_.OnProgress(ShardUid(1), progress, now_);
  EXPECT_EQ(Rate(), 4U);
}

}  // namespace
}  // namespace etalon::transfer
