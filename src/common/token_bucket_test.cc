#include "common/token_bucket.h"

#include <gtest/gtest.h>

#include <chrono>

namespace etalon {
namespace {

constexpr SteadyTime AtMillis(int millis) { return SteadyTime(std::chrono::milliseconds(millis)); }

TEST(TokenBucket, NoLimitNeverWaits) {
  TokenBucket bucket;
  EXPECT_LE(bucket.due(), AtMillis(0));
  bucket.Spend(1U << 30U, AtMillis(0));
  EXPECT_LE(bucket.due(), AtMillis(0));
}

TEST(TokenBucket, APieceOfAnySizePassesAndIsPaidForLater) {
  TokenBucket bucket;
  bucket.SetRate(1000, AtMillis(0));
  EXPECT_EQ(bucket.due(), AtMillis(0));
  bucket.Spend(5000, AtMillis(0));
  EXPECT_EQ(bucket.due(), AtMillis(5000));
  bucket.Refund(3000);
  EXPECT_EQ(bucket.due(), AtMillis(2000));
  bucket.ForgiveAfter(AtMillis(1000));
  EXPECT_EQ(bucket.due(), AtMillis(1000));
}

TEST(TokenBucket, IdleTimeIsSavedForATenthOfASecondOnly) {
  TokenBucket bucket;
  bucket.SetRate(1000, AtMillis(0));
  bucket.Spend(1000, AtMillis(60'000));
  EXPECT_EQ(bucket.due(), AtMillis(60'900));
}

TEST(TokenBucket, ANewRateAppliesToTheUnpaidBytes) {
  TokenBucket bucket;
  bucket.SetRate(1, AtMillis(0));
  bucket.Spend(4001, AtMillis(0));
  bucket.SetRate(1000, AtMillis(1000));
  EXPECT_EQ(bucket.due(), AtMillis(5000));
  bucket.SetRate(0, AtMillis(2000));
  EXPECT_EQ(bucket.due(), AtMillis(2000));
}

}  // namespace
}  // namespace etalon
