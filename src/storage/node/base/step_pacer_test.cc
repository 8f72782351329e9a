#include "storage/node/base/step_pacer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

#include "common/random.h"

namespace etalon::storage {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

class StepPacerTest : public ::testing::Test {
 protected:
  // With the headroom, a step is due every 10 ms.
  static constexpr std::uint64_t kBytes = 1300;
  static constexpr std::uint64_t kRate = 100'000;

  // Returns the milliseconds from the start of this step to that of the next.
  double Step(Duration took, std::uint64_t rate = kRate) {
    const SteadyTime began = now_;
    pacer_.OnStep(kBytes, rate, now_);
    now_ = std::max(now_ + took, pacer_.due());
    return std::chrono::duration<double, std::milli>(now_ - began).count();
  }
  void RunEvenSteps() {
    for (int i = 0; i < 50; ++i) Step(milliseconds(1));
  }

  SteadyTime now_ = SteadyTime() + std::chrono::hours(1);
  StepPacer pacer_;
};

TEST_F(StepPacerTest, EvenStepsHaveEvenIntervals) {
  RunEvenSteps();
  EXPECT_NEAR(Step(milliseconds(1)), 10, 0.01);
}

TEST_F(StepPacerTest, UnevenStepsKeepTheAverageRate) {
  Random random(1);
  double millis = 0;
  for (int i = 0; i < 2000; ++i) millis += Step(random.Between(microseconds(100), milliseconds(3)));
  EXPECT_NEAR(millis / 2000, 10, 0.3);
}

TEST_F(StepPacerTest, AStallCausesNoBurstAfterIt) {
  RunEvenSteps();
  Step(std::chrono::seconds(5));
  EXPECT_GT(Step(milliseconds(1)), 3);
  EXPECT_GT(Step(milliseconds(1)), 8);
}

TEST_F(StepPacerTest, StepsWithoutARateNeverWait) {
  RunEvenSteps();
  EXPECT_EQ(Step(milliseconds(3), /*rate=*/0), 3);
}

}  // namespace
}  // namespace etalon::storage
