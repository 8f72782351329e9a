#include "storage/node/pace/budget_controller.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <deque>

#include "common/random.h"
#include "storage/node/base/background_budget.h"

namespace etalon::storage {
namespace {

// The controller adds this to each call, for the network and the router.
constexpr std::chrono::microseconds kTravel(900);

// A host whose calls queue behind a move, which follows the budget with a delay.
class LoadedHost {
 public:
  static constexpr double kUnit = 1000;
  static constexpr int kTicksPerSecond = 20;
  static constexpr int kProbeSeconds = BackgroundBudget::kProbePeriod / std::chrono::seconds(1);

  struct Range {
    double lowest = 1e9;
    double highest = 0;
  };

  // Latencies vary by 30 % from tick to tick, unless the seed is 0.
  explicit LoadedHost(std::uint64_t seed, int delay_ticks = kTicksPerSecond / 2)
      : random_(seed), noisy_(seed != 0), delayed_(static_cast<std::size_t>(delay_ticks), 0) {}

  // Returns the range of the move's rate, in units.
  Range Run(int seconds) {
    Range range;
    for (int i = 0; i < seconds * kTicksPerSecond; ++i) {
      const double rate = Tick();
      range = {std::min(range.lowest, rate), std::max(range.highest, rate)};
    }
    return range;
  }
  // The calls of one tick take 100 times as long.
  void Stall() {
    service *= 100;
    Tick();
    service /= 100;
  }
  // The rate at which calls are delayed as much as the manual allows.
  double Ideal() const {
    const double light = 0.15 / (1 + std::pow(calls_per_second / 12, 2));
    const double baseline = service + round_trip + std::chrono::duration<double>(kTravel).count();
    double rate = 0;
    while (service * rate / (capacity - rate) <
           baseline * std::clamp(0.8 / (1 + rate / 12), 0.1, 0.45) + light) {
      rate += 0.01;
    }
    return rate;
  }

  double calls_per_second = 1000;
  double service = 0.002;  // The part of a call's seconds that waits for the move.
  double round_trip = 0;
  double capacity = 100;  // The move's rate at full speed, in units.
  bool moving = false;
  BudgetController controller{static_cast<std::uint64_t>(kUnit)};

 private:
  double Tick() {
    const double budget = static_cast<double>(controller.rate()) / kUnit;
    delayed_.push_back(budget == 0 ? capacity : std::min(budget, capacity));
    const double rate = moving ? delayed_.front() : 0;
    delayed_.pop_front();
    const int phase = tick_++ % (kProbeSeconds * kTicksPerSecond);
    const double work = budget != 0 && phase < 6 ? 0 : rate;
    const double noise = noisy_ ? static_cast<double>(random_.Below(61) + 70) / 100 : 1;
    const double latency = noise * (round_trip + service / std::max(1 - work / capacity, 0.1));
    owed_calls_ += calls_per_second / kTicksPerSecond;
    const auto calls = static_cast<std::uint64_t>(owed_calls_);
    owed_calls_ -= static_cast<double>(calls);
    const std::chrono::duration<double> time(static_cast<double>(calls) * latency);
    controller.OnSample({.elapsed = std::chrono::milliseconds(1000 / kTicksPerSecond),
                         .calls = calls,
                         .call_time = std::chrono::duration_cast<Duration>(time),
                         .work_bytes = static_cast<std::uint64_t>(work * kUnit / kTicksPerSecond),
                         .probe = phase >= 2 && phase < 6});
    return rate;
  }

  Random random_;
  bool noisy_;
  int tick_ = 0;
  double owed_calls_ = 0;
  std::deque<double> delayed_;
};

class BudgetControllerTest : public ::testing::TestWithParam<int> {
 protected:
  void StartMove() {
    host_.Run(30);
    host_.moving = true;
  }
  void ExpectSettled(int after_seconds) {
    host_.Run(after_seconds);
    const LoadedHost::Range range = host_.Run(120);
    const double tolerance = GetParam() == 0 ? 1.2 : 1.6;
    EXPECT_GT(range.lowest, host_.Ideal() / tolerance);
    EXPECT_LT(range.highest, host_.Ideal() * tolerance);
  }

  LoadedHost host_{static_cast<std::uint64_t>(GetParam())};
};

TEST_P(BudgetControllerTest, AMoveUnderLoadStartsSlowlyAndSettles) {
  StartMove();
  EXPECT_LT(host_.Run(1).highest, 12);  // It starts at 10.
  ExpectSettled(15);
}

TEST_P(BudgetControllerTest, AFewCallsLeaveTheBudgetUnlimitedUnlessTheySufferBadly) {
  host_.calls_per_second = 10;
  host_.service = 0.005;  // A move at full speed adds 45 ms.
  StartMove();
  EXPECT_EQ(host_.Run(60).lowest, host_.capacity);
  host_.service = 0.03;
  host_.Run(30);
  EXPECT_LT(host_.Run(60).highest, 0.9 * host_.capacity);
}

TEST_P(BudgetControllerTest, ItFollowsAStepInLoadWithinThreeSeconds) {
  host_.calls_per_second = 10;
  StartMove();
  host_.Run(10 + GetParam());
  host_.calls_per_second = 1000;
  host_.Run(3);
  const LoadedHost::Range range = host_.Run(20);
  EXPECT_GT(range.lowest, host_.Ideal() / 2);
  EXPECT_LT(range.highest, host_.Ideal() * 1.6);
  host_.calls_per_second = 0;
  host_.Run(5);
  EXPECT_EQ(host_.controller.rate(), 0U);
}

TEST_P(BudgetControllerTest, ItSettlesAfterStepsInTheSpeedOfTheDisk) {
  StartMove();
  ExpectSettled(15);
  host_.service *= 3;
  host_.capacity /= 3;
  ExpectSettled(60);
  host_.service /= 3;
  host_.capacity *= 3;
  ExpectSettled(60);
}

TEST_P(BudgetControllerTest, ItSettlesAfterStepsInTheRoundTrip) {
  StartMove();
  ExpectSettled(15);
  host_.round_trip = 0.004;
  ExpectSettled(60);
  host_.round_trip = 0;
  ExpectSettled(60);
}

TEST_P(BudgetControllerTest, AStallBeforeAMoveDoesNotLetItOvershoot) {
  host_.Run(30);
  host_.service *= 10;
  host_.Run(1);
  host_.service /= 10;
  host_.moving = true;
  EXPECT_LT(host_.Run(30).highest, host_.Ideal() * 1.6);
}

TEST_P(BudgetControllerTest, AnImportBeforeAMoveDoesNotLetItOvershoot) {
  host_.service *= 20;
  host_.Run(30);
  host_.service /= 20;
  host_.Run(3);
  host_.moving = true;
  EXPECT_LT(host_.Run(30).highest, host_.Ideal() * 1.6);
}

TEST_P(BudgetControllerTest, AStallBeforeAMoveDoesNotSlowItsStart) {
  host_.Run(30);
  host_.Stall();
  host_.moving = true;
  EXPECT_GE(host_.Run(2).lowest, 10);
}

TEST_P(BudgetControllerTest, AQuietMomentBeforeAMoveHardlySlowsIt) {
  const auto rate_after = [](double factor) {
    LoadedHost host(static_cast<std::uint64_t>(GetParam()));
    host.Run(4 * LoadedHost::kProbeSeconds);  // No probe corrects the baseline in the next 7 s.
    host.service *= factor;
    host.Run(1);
    host.service /= factor;
    host.moving = true;
    host.Run(6);
    return host.Run(1).highest;
  };
  EXPECT_GT(rate_after(0.85), 0.85 * rate_after(1));
}

TEST_P(BudgetControllerTest, OneStallDuringAMoveCostsLittle) {
  StartMove();
  host_.Run(30);
  host_.Stall();
  EXPECT_GT(host_.Run(10).lowest, host_.Ideal() / 2);
}

TEST(BudgetControllers, AMoveThatFollowsTwoSecondsLateDoesNotOscillate) {
  LoadedHost host(/*seed=*/0, 2 * LoadedHost::kTicksPerSecond);
  host.service = 0.0005;
  host.capacity = 25;
  host.Run(30);
  host.moving = true;
  host.Run(30);
  const LoadedHost::Range range = host.Run(60);
  EXPECT_LT(range.highest, 1.1 * range.lowest);
}

TEST(BudgetControllers, HundredsOfCallsASecondAreNoLightLoad) {
  const auto settled_rate = [](double calls_per_second) {
    LoadedHost host(/*seed=*/0);
    host.calls_per_second = calls_per_second;
    host.service = 0.0005;
    host.Run(30);
    host.moving = true;
    host.Run(60);
    return host.Run(10).highest;
  };
  EXPECT_LT(settled_rate(400), 1.2 * settled_rate(4000));
}

TEST(BudgetControllers, TwoShardsOnOneHostGetSimilarBudgets) {
  // The second one has measured a higher baseline, as noise can cause.
  BudgetController first(1000);
  BudgetController second(1000);
  for (int tick = 0; tick < 2000; ++tick) {
    const bool moving = tick >= 600;
    const auto total = static_cast<double>(first.rate() + second.rate());
    for (BudgetController* controller : {&first, &second}) {
      const double idle = controller == &first ? 1 : 1.1;
      const std::chrono::duration<double, std::milli> latency(moving ? 1 + total / 80'000 : idle);
      controller->OnSample(
          {.elapsed = std::chrono::milliseconds(50),
           .calls = 100,
           .call_time = 100 * std::chrono::duration_cast<Duration>(latency - kTravel),
           .work_bytes = moving ? controller->rate() / 20 : 0});
    }
  }
  EXPECT_LT(second.rate(), 2 * first.rate());
}

TEST_P(BudgetControllerTest, TheBaselineSurvivesHoursWithoutCalls) {
  host_.Run(30);
  host_.calls_per_second = 0;
  host_.Run(7200);
  host_.moving = true;
  host_.Run(10);
  host_.calls_per_second = 1000;
  ExpectSettled(15);
}

TEST_P(BudgetControllerTest, ANewShardDoesNotCountAllLatencyAsHarm) {
  host_.calls_per_second = 0;
  host_.moving = true;
  host_.Run(LoadedHost::kProbeSeconds);
  for (int tick = 0; tick < 6; ++tick) host_.Stall();  // This passes the probe, without calls.
  host_.calls_per_second = 1000;
  EXPECT_GT(host_.Run(3).lowest, host_.Ideal());
  EXPECT_NE(host_.controller.rate(), 0U);
  ExpectSettled(15);
}

TEST(BudgetControllers, AGapBetweenTablesDoesNotTurnASmallCutIntoALargeOne) {
  BudgetController controller(1000);
  const auto run = [&](int ticks, std::chrono::microseconds latency, std::uint64_t work_rate) {
    for (int tick = 0; tick < ticks; ++tick) {
      controller.OnSample({.elapsed = std::chrono::milliseconds(50),
                           .calls = 1000,
                           .call_time = 1000 * (latency - kTravel),
                           .work_bytes = work_rate / 20});
    }
  };
  run(600, std::chrono::microseconds(1000), 0);
  run(80, std::chrono::microseconds(1350), 20'000);
  const std::uint64_t before = controller.rate();
  run(20, std::chrono::microseconds(1400), 1000);
  EXPECT_LT(controller.rate(), before);
  EXPECT_GT(controller.rate(), before * 3 / 4);
}

// Returns the budget after 20 s of work beside calls whose own latency is constant.
std::uint64_t BudgetWithTimerLag(std::chrono::microseconds before,
                                 std::chrono::microseconds during) {
  BudgetController controller(1000);
  for (int tick = 0; tick < 1000; ++tick) {
    const bool moving = tick >= 600;
    controller.OnSample({.elapsed = std::chrono::milliseconds(50),
                         .calls = 100,
                         .call_time = std::chrono::milliseconds(3),
                         .timer_lag = moving ? during : before,
                         .work_bytes = moving ? 1000U : 0U});
  }
  return controller.rate();
}

TEST(BudgetControllers, TheRoundingOfTimersIsNoHarm) {
  const std::chrono::microseconds rounded(1900);
  EXPECT_EQ(BudgetWithTimerLag({}, rounded), BudgetWithTimerLag({}, {}));
}

TEST(BudgetControllers, ALateEventLoopIsHarmEvenIfCallsAreServedAtOnce) {
  const std::chrono::microseconds rounded(1900);
  EXPECT_LT(BudgetWithTimerLag(rounded, std::chrono::microseconds(2500)),
            BudgetWithTimerLag(rounded, rounded) / 2);
}

TEST(BudgetControllers, EvenASmallBudgetMayNotAddHalfOfTheLatency) {
  BudgetController controller(1000);
  for (int tick = 0; tick < 6000; ++tick) {
    const bool moving = tick >= 600;
    controller.OnSample({.elapsed = std::chrono::milliseconds(50),
                         .calls = 1000,
                         .call_time = std::chrono::milliseconds(moving ? 15'000 : 10'000),
                         .work_bytes = moving ? controller.rate() / 20 : 0});
  }
  EXPECT_EQ(controller.rate(), 4000U);
}

TEST_P(BudgetControllerTest, ItNeverStarvesAMove) {
  host_.capacity = 5;
  StartMove();
  host_.Run(1);
  EXPECT_EQ(host_.Run(120).lowest, 4);
}

INSTANTIATE_TEST_SUITE_P(Seeds, BudgetControllerTest, ::testing::Range(0, 9));

}  // namespace
}  // namespace etalon::storage
