#include "engine/transfer/rate.h"

#include <gtest/gtest.h>

namespace etalon::transfer {
namespace {

using std::chrono::milliseconds;

constexpr SteadyTime At(int millis) { return SteadyTime(milliseconds(millis)); }

TEST(RateMeter, ABurstOfAcknowledgementsIsNotTakenForSpeed) {
  RateMeter meter(1e6);
  // Four chunks of 256 KiB leave at once and come back after 100 ms, 1 ms apart: 10 MiB a second,
  // not 256.
  RateMeter::Mark marks[4];
  for (auto& mark : marks) mark = meter.OnSent(At(0));
  for (int i = 0; i < 4; ++i) meter.OnAcknowledged(256 << 10, marks[i], At(100 + i));
  EXPECT_GT(meter.bytes_per_second(), 9e6);
  EXPECT_LT(meter.bytes_per_second(), 11e6);
}

TEST(RateMeter, LittleDataTellsNothing) {
  RateMeter meter(16 << 20);
  const RateMeter::Mark mark = meter.OnSent(At(0));
  meter.OnAcknowledged(1000, mark, At(50));
  EXPECT_EQ(meter.bytes_per_second(), 16 << 20);
}

TEST(RateMeter, FollowsALinkThatSlowsDown) {
  RateMeter meter(1e6);
  int now = 0;
  const auto send = [&](int millis) {
    const RateMeter::Mark mark = meter.OnSent(At(now));
    now += millis;
    meter.OnAcknowledged(1'000'000, mark, At(now));
  };
  for (int i = 0; i < 5; ++i) send(10);
  EXPECT_NEAR(meter.bytes_per_second(), 1e8, 1e6);
  for (int i = 0; i < 20; ++i) send(1000);
  EXPECT_LT(meter.bytes_per_second(), 2e6);
}

}  // namespace
}  // namespace etalon::transfer
