#include "storage/node/base/background_budget.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>

#include "common/random.h"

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
  EXPECT_EQ(RateOf(&BackgroundBudget::DrawForCompaction,
                   [this] { budget_.Spend(99, BackgroundBudget::Work::kRepair); }),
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
  budget_.Spend(1, BackgroundBudget::Work::kRepair);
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

class TableStepsTest : public BackgroundBudgetTest {
 protected:
  // With the headroom, a step is due every 10 ms.
  static constexpr std::uint64_t kBytes = 1150;
  static constexpr std::uint64_t kRate = 100'000;

  // The next probe is over 7 s away.
  TableStepsTest() {
    now_ = budget_.AfterProbe(now_);
    for (int i = 0; i < 50; ++i) Step(std::chrono::milliseconds(1));
  }

  // Returns the milliseconds from the start of this step to that of the next.
  double Step(Duration took, std::uint64_t rate = kRate) {
    const SteadyTime began = now_;
    due_ = budget_.NextStep(due_, kBytes, rate);
    now_ = std::max(now_ + took, due_);
    return std::chrono::duration<double, std::milli>(now_ - began).count();
  }

 private:
  SteadyTime due_;
};

TEST_F(TableStepsTest, EvenStepsHaveEvenIntervals) {
  EXPECT_NEAR(Step(std::chrono::milliseconds(1)), 10, 0.01);
}

TEST_F(TableStepsTest, UnevenStepsKeepTheAverageRateBetweenProbes) {
  Random random(1);
  double millis = 0;
  for (int i = 0; i < 2000; ++i) {
    millis += Step(random.Between(std::chrono::microseconds(100), std::chrono::milliseconds(3)));
  }
  EXPECT_NEAR(millis, 20'000 + 2 * 300, 30);
}

TEST_F(TableStepsTest, AStallCausesNoBurstAfterIt) {
  Step(std::chrono::seconds(5));
  EXPECT_GT(Step(std::chrono::milliseconds(1)), 3);
  EXPECT_GT(Step(std::chrono::milliseconds(1)), 8);
}

TEST_F(TableStepsTest, BuildsThatOverlapShareTheirRate) {
  const SteadyTime began = now_;
  std::array<SteadyTime, 2> due = {now_, now_};
  for (int i = 0; i < 200; ++i) {
    SteadyTime& next = *std::min_element(due.begin(), due.end());
    now_ = next;
    next = budget_.NextBuildStep(kBytes, kRate);
  }
  EXPECT_NEAR(std::chrono::duration<double>(now_ - began).count(), 2, 0.03);
}

TEST_F(TableStepsTest, StepsWithoutARateNeverWait) {
  EXPECT_EQ(Step(std::chrono::milliseconds(3), /*rate=*/0), 3);
}

TEST_F(TableStepsTest, AnAbsurdRateDoesNotStopATable) {
  EXPECT_LT(Step(std::chrono::milliseconds(1), /*rate=*/1), 1000);
}

}  // namespace
}  // namespace etalon::storage
