#include "backup/create/packing.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/create/stripe_reader.h"
#include "backup/format/index.h"
#include "backup/testing/backups.h"
#include "common/random.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

TEST(PlaceSet, AgreesWithASetOfPlaces) {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    PlaceSet places;
    std::set<std::uint64_t> model;
    for (int i = 0; i < 12; ++i) {
      const std::uint64_t begin = random.Below(30);
      const PlaceRange range{begin, begin + 1 + random.Below(6)};
      const std::size_t before = model.size();
      for (std::uint64_t place = begin; place < range.end; ++place) model.insert(place);
      ASSERT_EQ(places.Covers(range), model.size() == before);
      ASSERT_EQ(places.Overlaps(range), model.size() - before < range.end - begin);
      places.Add(range);
    }
  }
}

TEST(Packing, RunsFollowTheSizeAndEndAtGaps) {
  EXPECT_EQ(RunWidth(2, 0, 64), 1U);
  EXPECT_EQ(RunWidth(300'000, 1'000'000, 64), 4096U);
  EXPECT_EQ(RunWidth(300'000, 1'000'000'000'000, 64), 16U);
  const std::vector<BucketId> halves = {{1, 0}, {1, 4}, {1, 1}, {1, 5}, {1, 2}, {1, 3}, {1, 7}};
  EXPECT_THAT(
      JoinBuckets(halves, 4, 2),
      ::testing::ElementsAre(BucketRun{{1, 0}, 4}, BucketRun{{1, 2}}, BucketRun{{1, 3}, 2}));
  EXPECT_EQ(JoinBuckets(halves, 4, 0).size(), halves.size());
}

TEST(Packing, AnIndexRejectsRunsAndFilesThatDoNotFit) {
  Index index(4);
  ASSERT_TRUE(index.Add({.bucket = {0, 1}, .count = 2}).ok());
  EXPECT_FALSE(index.Add({.bucket = {0, 0}, .count = 2}).ok());
  EXPECT_FALSE(index.Add({.bucket = {0, 3}, .count = 2}).ok());
  EXPECT_FALSE(index.Add({.bucket = {0, 3}, .count = 0}).ok());
  EXPECT_FALSE(index.Add({.bucket = {0, 3}, .files = {{.places = {0, 1}}}}).ok());
}

std::set<std::string> CutIntoFiles(const Records& records, std::size_t page_records) {
  std::set<std::string> files;
  FileCutter cutter(/*packed=*/true, 16'000,
                    [&](std::string_view content, std::uint64_t, PlaceRange) {
                      files.emplace(content);
                      return OkStatus();
                    });
  for (auto it = records.begin(); it != records.end();) {
    std::string page;
    std::size_t count = 0;
    for (; it != records.end() && count < page_records; ++it, ++count) {
      bucket::AppendChunkRecord({it->first, it->second}, &page);
    }
    EXPECT_TRUE(cutter.AddPage(page, count).ok());
  }
  EXPECT_TRUE(cutter.EndFile().ok());
  return files;
}

TEST(Packing, AnInsertChangesItsOwnFile) {
  const auto key = [](std::uint64_t n) {
    return store::DataKey(RoutingValue(0), 1, SpaceId(1), ToHex(n));
  };
  Records records;
  for (std::uint64_t n = 0; n < 20'000; n += 2) records[key(n)] = "1234567";
  const std::set<std::string> before = CutIntoFiles(records, 100);
  EXPECT_NEAR(static_cast<double>(before.size()), 100, 15);
  EXPECT_EQ(CutIntoFiles(records, 7), before);
  for (std::uint64_t n = 1; n < 20'000; n += 2000) records[key(n)] = "new";
  const auto is_new = [&before](const std::string& file) { return !before.contains(file); };
  EXPECT_EQ(std::ranges::count_if(CutIntoFiles(records, 100), is_new), 10);
}

TEST(Stripes, JoinOnlyShardsThatTakeTurnsWithinOneWidth) {
  // Each character is the shard of one bucket.
  const auto sizes = [](const std::string& owners) {
    std::vector<ShardRun> runs;
    for (std::uint32_t i = 0; i < owners.size(); ++i) {
      if (owners[i] != '-') runs.push_back({{{0, i}}, static_cast<std::size_t>(owners[i])});
    }
    std::string out;
    for (const Stripe& stripe : JoinRuns(runs, 8, 4)) out += std::to_string(stripe.size());
    return out;
  };
  EXPECT_EQ(sizes("abababab"), "44");
  EXPECT_EQ(sizes("abcdaba-"), "11113");
  EXPECT_EQ(sizes("ab-a"), "111");
}

TEST(Stripes, TakeNoRecordFromAShardThatDoesNotOwnIt) {
  const auto record = [](std::uint32_t number, std::size_t shard) {
    std::string payload;
    bucket::AppendChunkRecord(
        {store::DataKey(RoutingValue(number), 4, SpaceId(1), "k"), std::to_string(shard)},
        &payload);
    return payload;
  };
  // Both shards have a record in every bucket.
  const auto pages = [&record](std::size_t shard, const v1::ReadBucketRequest& request) {
    v1::ReadBucketResponse page;
    page.set_payload(
        record(request.bucket().number() + static_cast<std::uint32_t>(request.page()), shard));
    page.set_records(1);
    page.set_more_buckets(request.more_buckets());
    page.set_last(request.page() == request.more_buckets());
    return Result<v1::ReadBucketResponse>(page);
  };
  Stripe stripe;
  std::string expected;
  for (std::uint32_t number = 0; number < 4; ++number) {
    stripe.push_back({{{0, number}}, number % 2});
    expected += record(number, number % 2);
  }
  std::string content;
  FileCutter cutter(/*packed=*/true, 1, [&](std::string_view file, std::uint64_t, PlaceRange) {
    content += file;
    return OkStatus();
  });
  ASSERT_TRUE(ReadStripe(stripe, 4, pages, cutter).ok());
  EXPECT_EQ(content, expected);
}

}  // namespace
}  // namespace etalon::backup
