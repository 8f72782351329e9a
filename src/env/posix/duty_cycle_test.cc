#include "env/posix/duty_cycle.h"

#include <gtest/gtest.h>

#include <chrono>

namespace etalon {
namespace {

TEST(DutyCycleTest, AThreadRunsForASixthOfTheTime) {
  constexpr Duration kStep = std::chrono::microseconds(50);
  DutyCycle cycle;
  SteadyTime now;
  for (Duration done{}; done < std::chrono::seconds(1); done += kStep) {
    now += kStep;
    const Duration pause = cycle.Pause(now);
    now += pause;
    if (pause > Duration::zero()) cycle.Resume(now);
  }
  EXPECT_EQ(now - SteadyTime(), std::chrono::seconds(6));
}

TEST(DutyCycleTest, IdleTimeCausesNoLongPause) {
  EXPECT_EQ(DutyCycle().Pause(SteadyTime() + std::chrono::hours(1)),
            std::chrono::microseconds(3000));
}

TEST(DutyCycleTest, OnlyAnUnusualWaitForACoreExtendsThePause) {
  using std::chrono::milliseconds;
  DutyCycle cycle;
  EXPECT_EQ(cycle.Extension(std::chrono::microseconds(60)), Duration::zero());
  EXPECT_EQ(std::chrono::round<milliseconds>(cycle.Extension(milliseconds(3))), milliseconds(18));
  for (int i = 0; i < 1000; ++i) cycle.Extension(milliseconds(3));
  EXPECT_EQ(cycle.Extension(milliseconds(3)), Duration::zero());
  EXPECT_EQ(cycle.Extension(std::chrono::hours(1)), milliseconds(50));
}

}  // namespace
}  // namespace etalon
