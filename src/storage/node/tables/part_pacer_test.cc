#include "storage/node/tables/part_pacer.h"

#include <gtest/gtest.h>

#include <chrono>

namespace etalon::storage {
namespace {

using std::chrono::milliseconds;

TEST(PartPacerTest, SlowPartsGetDisproportionatePauses) {
  PartPacer pacer;
  for (int i = 0; i < 500; ++i) ASSERT_EQ(pacer.PauseAfter(milliseconds(4)), milliseconds(8));
  EXPECT_EQ(std::chrono::round<milliseconds>(pacer.PauseAfter(milliseconds(8))), milliseconds(32));
  EXPECT_EQ(std::chrono::round<milliseconds>(pacer.PauseAfter(milliseconds(2))), milliseconds(2));
}

TEST(PartPacerTest, ASlowLinkIsNotTakenForCongestion) {
  PartPacer pacer;
  for (int i = 0; i < 500; ++i) ASSERT_EQ(pacer.PauseAfter(milliseconds(30)), milliseconds(10));
}

TEST(PartPacerTest, AStallHasABoundedEffect) {
  PartPacer pacer;
  EXPECT_LT(pacer.PauseAfter(Duration::zero()), milliseconds(1));
  for (int i = 0; i < 500; ++i) pacer.PauseAfter(milliseconds(4));
  EXPECT_EQ(pacer.PauseAfter(std::chrono::hours(1)), PartPacer::kLongestPause);
  EXPECT_GT(pacer.PauseAfter(milliseconds(4)), milliseconds(7));
}

}  // namespace
}  // namespace etalon::storage
