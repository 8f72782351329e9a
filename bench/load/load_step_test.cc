#include "bench/load/load_step.h"

#include <gtest/gtest.h>

#include <cmath>

namespace etalon::bench {
namespace {

std::optional<double> Settles(const std::vector<double>& each_second) {
  std::vector<BudgetSample> samples;
  samples.reserve(each_second.size());
  for (const double rate : each_second)
    samples.push_back({static_cast<double>(samples.size()), rate});
  return SecondsToSettle(samples);
}

TEST(LoadStep, ABudgetHasSettledOnceItStaysNearItsLaterMedian) {
  EXPECT_EQ(Settles({HUGE_VAL, 50, 12, 9, 10, 11, 10}), 2);
}

TEST(LoadStep, ABudgetThatPassesItsLaterValueHasNotSettledYet) {
  EXPECT_EQ(Settles({HUGE_VAL, 10, 2, 4, 8, 10, 10, 10, 10}), 4);
}

TEST(LoadStep, AnOscillatingBudgetOrAShortRunNeverSettles) {
  EXPECT_EQ(Settles({40, 4, 40, 4, 40, 4, 40, 4}), std::nullopt);
  EXPECT_EQ(Settles({10, 10}), std::nullopt);
}

}  // namespace
}  // namespace etalon::bench
