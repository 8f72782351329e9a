#include "env/posix/duty_cycle.h"

#include <gtest/gtest.h>

#include <chrono>

namespace etalon {
namespace {

class DutyCycleTest : public ::testing::Test {
 protected:
  // Computes for that long, and returns the time that has passed as a multiple of it.
  double Slowdown(Duration work, bool contended) {
    constexpr Duration kStep = std::chrono::microseconds(50);
    const SteadyTime begin = now_;
    for (Duration done{}; done < work; done += kStep) {
      now_ += kStep;
      for (Duration pause = cycle_.EndSlice(now_); pause > Duration::zero();
           pause = cycle_.Resume(now_, contended)) {
        now_ += pause;
      }
    }
    return std::chrono::duration<double>(now_ - begin) / work;
  }

  DutyCycle cycle_;
  SteadyTime now_;
};

TEST_F(DutyCycleTest, ContentionSlowsTheThreadButNeverStopsIt) {
  EXPECT_NEAR(Slowdown(std::chrono::seconds(1), /*contended=*/false), 3, 0.2);
  EXPECT_NEAR(Slowdown(std::chrono::seconds(1), /*contended=*/true), 6, 0.2);
}

TEST_F(DutyCycleTest, ItWaitsOutABurstForABoundedTime) {
  Slowdown(std::chrono::seconds(10), /*contended=*/false);
  EXPECT_NEAR(Slowdown(std::chrono::milliseconds(1), /*contended=*/true), 105, 5);
}

}  // namespace
}  // namespace etalon
