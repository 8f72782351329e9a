#include "storage/node/base/background_budget.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>

namespace etalon::storage {
namespace {

class BackgroundBudgetTest : public ::testing::Test, private Clock {
 protected:
  static constexpr std::uint64_t kLeast = 1000;
  // The share of the time that lies outside the probes.
  static constexpr double kUnpaused = 0.9625;

  SteadyTime Now() const override { return now_; }

  // Returns the rate of work that waits for `draw` after each piece, for 40 s. `other` is called
  // every millisecond.
  double RateOf(
      SteadyTime (BackgroundBudget::*draw)(std::uint64_t),
      const std::function<void()>& other = [] {}) {
    constexpr std::uint64_t kPiece = 50;
    constexpr int kSeconds = 40;
    double bytes = 0;
    SteadyTime due = now_;
    for (int millis = 0; millis < 1000 * kSeconds; ++millis) {
      now_ += std::chrono::milliseconds(1);
      other();
      if (due > now_) continue;
      bytes += kPiece;
      due = (budget_.*draw)(kPiece);
    }
    return bytes / kSeconds;
  }

  SteadyTime now_ = SteadyTime() + std::chrono::hours(1);
  BackgroundBudget budget_{*this, kLeast};
};

TEST_F(BackgroundBudgetTest, UnlimitedWorkNeverWaits) {
  budget_.OnMoving();
  EXPECT_EQ(RateOf(&BackgroundBudget::DrawForCompaction, [this] { budget_.SpendOnRepair(99); }),
            50'000);
}

TEST_F(BackgroundBudgetTest, WorkThatDrawsGetsWhatOtherWorkLeavesButAtLeastTheLeastRate) {
  budget_.SetRate(10'000);
  EXPECT_NEAR(RateOf(&BackgroundBudget::Draw), 10'000 * kUnpaused, 200);
  EXPECT_NEAR(RateOf(&BackgroundBudget::Draw, [this] { budget_.Spend(6); }), 4000, 400);
  EXPECT_NEAR(RateOf(&BackgroundBudget::Draw, [this] { budget_.Spend(1000); }), kLeast, 100);
  // The excess is not held against later work.
  EXPECT_GT(RateOf(&BackgroundBudget::Draw), 8800);
}

TEST_F(BackgroundBudgetTest, CompactionsWaitMostDuringAMoveAndNotAtAllLongAfterIt) {
  const auto move = [this] { budget_.OnMoving(); };
  budget_.SetRate(10'000);
  EXPECT_NEAR(RateOf(&BackgroundBudget::DrawForCompaction, move), kLeast, 100);
  EXPECT_GT(RateOf(&BackgroundBudget::Draw, move), 9000);
  EXPECT_NEAR(RateOf(&BackgroundBudget::DrawForCompaction), 10'000 * kUnpaused, 500);
  now_ += std::chrono::minutes(10);
  EXPECT_EQ(RateOf(&BackgroundBudget::DrawForCompaction), 50'000);
}

TEST_F(BackgroundBudgetTest, ARepairTakesALimitedBudgetWhileItRuns) {
  budget_.SetRate(10'000);
  budget_.SpendOnRepair(1);
  EXPECT_EQ(budget_.rate(), kLeast);
  now_ += std::chrono::seconds(1);
  EXPECT_EQ(budget_.rate(), 10'000U);
}

TEST_F(BackgroundBudgetTest, ProbesStartAtMultiplesOfTheWallClock) {
  budget_.AlignProbes(FromUnixMillis(4'000'000 - 700));
  const SteadyTime start = now_ + std::chrono::milliseconds(700);
  EXPECT_EQ(budget_.AfterProbe(now_), now_);
  EXPECT_EQ(budget_.AfterProbe(start), start + BackgroundBudget::kProbeLength);
}

TEST_F(BackgroundBudgetTest, AWallClockThatStandsStillDoesNotStopTheWork) {
  budget_.SetRate(10'000);
  EXPECT_GT(RateOf(&BackgroundBudget::Draw, [this] { budget_.AlignProbes(UnixTime()); }), 9000);
}

}  // namespace
}  // namespace etalon::storage
