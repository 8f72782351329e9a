#include "placement/bucket_digest.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <set>

namespace etalon::placement {
namespace {

TEST(BucketDigest, TheBucketsOfAnyLevelAddUpToTheWholeAndDiffer) {
  constexpr std::uint32_t kCount = 3;
  for (std::uint8_t level = 0; level < 6; ++level) {
    std::uint64_t sum = 0;
    std::set<std::uint64_t> digests;
    for (std::uint32_t number = 0; number < kCount << level; ++number) {
      sum += BucketDigest({level, number}, kCount);
      digests.insert(BucketDigest({level, number}, kCount));
    }
    EXPECT_EQ(sum, DigestOfAllBuckets(kCount));
    EXPECT_EQ(digests.size(), kCount << level);
  }
}

TEST(BucketDigest, ABucketIsTheSumOfItsHalves) {
  EXPECT_EQ(BucketDigest({1, 4}, 3), BucketDigest({2, 4}, 3) + BucketDigest({2, 10}, 3));
}

TEST(BucketDigest, ItNeverChanges) { EXPECT_EQ(BucketDigest({2, 4}, 3), 5693248627873091606U); }

}  // namespace
}  // namespace etalon::placement
