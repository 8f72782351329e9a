#include "engine/store/compaction/reclaim_delay.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace etalon::store {
namespace {

class ReclaimDelayTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kTableBytes = 1000;

  bool WaitsAt(int seconds, std::uint64_t garbage_bytes, std::uint64_t free_bytes = kTableBytes) {
    return delay_.ShouldWait(
        SteadyTime(std::chrono::seconds(seconds)),
        {.garbage_bytes = garbage_bytes, .table_bytes = kTableBytes, .free_bytes = free_bytes});
  }

  ReclaimDelay delay_{std::chrono::seconds(10)};
};

TEST_F(ReclaimDelayTest, WaitsUntilTheGarbageStopsGrowing) {
  EXPECT_TRUE(WaitsAt(0, 100));
  EXPECT_TRUE(WaitsAt(9, 200));
  EXPECT_TRUE(WaitsAt(18, 200));
  EXPECT_FALSE(WaitsAt(19, 200));
}

TEST_F(ReclaimDelayTest, AVaryingEstimateDoesNotRestartTheDelay) {
  EXPECT_TRUE(WaitsAt(0, 200));
  EXPECT_FALSE(WaitsAt(10, 150));
  EXPECT_FALSE(WaitsAt(11, 190));
}

TEST_F(ReclaimDelayTest, ASmallerMoveAfterALargeOneWaitsToo) {
  EXPECT_TRUE(WaitsAt(0, 400));
  delay_.Reset();
  EXPECT_TRUE(WaitsAt(100, 100));
}

TEST_F(ReclaimDelayTest, MuchGarbageOrLittleFreeSpaceEndsTheWait) {
  EXPECT_TRUE(WaitsAt(0, kTableBytes / 2 - 1));
  EXPECT_FALSE(WaitsAt(0, kTableBytes / 2));
  EXPECT_FALSE(WaitsAt(0, 100, kTableBytes - 1));
}

}  // namespace
}  // namespace etalon::store
