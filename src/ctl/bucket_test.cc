#include "ctl/bucket.h"

#include <gtest/gtest.h>

namespace etalon::ctl {
namespace {

constexpr Levels kFlat{8, 0};
constexpr Levels kDivided{2, 2};  // 2, 4 or 8 buckets

BucketId Parse(const std::string& text, const Levels& levels) {
  const auto bucket = ParseBucket(text, levels);
  EXPECT_TRUE(bucket.ok()) << bucket.status().ToString();
  return bucket.ok() ? *bucket : BucketId{99, 99};
}

TEST(Bucket, ANumberAloneIsOfTheHighestLevel) {
  EXPECT_EQ(Parse("7", kFlat), (BucketId{0, 7}));
  EXPECT_EQ(Parse("7/0", kFlat), (BucketId{0, 7}));
  EXPECT_EQ(Parse("7", kDivided), (BucketId{2, 7}));
  EXPECT_EQ(Parse("3/1", kDivided), (BucketId{1, 3}));
}

TEST(Bucket, WhatIsNoneIsRefused) {
  for (const char* text : {"", "x", "7x", "-1", "/", "1/", "/1", "1/x", "1/2/3", "1/999"})
    EXPECT_EQ(ParseBucket(text, kDivided).status().code(), Code::kInvalidArgument) << text;
  EXPECT_EQ(ParseBucket("1/3", kDivided).status().reason(), Reason::kBucketOutOfRange);
  EXPECT_EQ(ParseBucket("8", kFlat).status().code(), Code::kOutOfRange);
  EXPECT_EQ(ParseBucket("2/0", kDivided).status().code(), Code::kOutOfRange);
}

TEST(Bucket, EveryNameIsReadAsWhatItNames) {
  for (const Levels& levels : {kFlat, kDivided}) {
    for (std::uint8_t level = 0; level <= levels.highest; ++level) {
      const BucketId bucket{level, 1};
      EXPECT_EQ(Parse(BucketName(bucket, levels), levels), bucket);
    }
  }
}

TEST(Bucket, OneThatTheShardCountsOtherwiseIsNamed) {
  EXPECT_TRUE(CheckWhole({1, 3}, "shard-1", 1, kDivided).ok());
  EXPECT_EQ(CheckWhole({2, 7}, "shard-1", 1, kDivided).message(),
            "on shard-1 bucket 7/2 is part of 3/1; use that bucket");
  EXPECT_EQ(CheckWhole({0, 1}, "shard-1", 1, kDivided).message(),
            "on shard-1 bucket 1/0 is split into 1/1, 3/1; use one of them");
}

}  // namespace
}  // namespace etalon::ctl
