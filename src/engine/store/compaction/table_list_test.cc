#include "engine/store/compaction/table_list.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/keys.h"
#include "gmock/gmock.h"

namespace etalon::store {
namespace {

TableInfo TableOf(int level, const TableBounds& bounds, const std::vector<DeletedRange>& ranges) {
  TableSummary::Builder builder;
  builder.AddRecord(bounds.smallest, 1);
  builder.AddRecord(bounds.largest, 1);
  for (const DeletedRange& range : ranges) builder.AddDeletedRange(range);
  auto summary = TableSummary::Decode(builder.Encode(), bounds);
  return {bounds.smallest, level, 1000, bounds,
          summary ? std::make_shared<TableSummary>(std::move(*summary)) : nullptr};
}

TEST(TableSummaryTest, EstimatesBucketsOfUnequalSizeBesideMetadata) {
  constexpr std::uint32_t kBuckets = 100;
  TableSummary::Builder builder;
  TableBounds bounds{MetaKey("state/header"), "", 1};
  builder.AddRecord(bounds.smallest, 100);
  for (std::uint32_t bucket = 0; bucket < kBuckets; ++bucket) {
    bounds.largest = DataKey(RoutingValue(bucket), kBuckets, SpaceId(1), "k");
    for (int i = 0; i < 100; ++i) builder.AddRecord(bounds.largest, bucket < 50 ? 100 : 300);
  }
  const std::string encoded = builder.Encode();
  EXPECT_LT(encoded.size(), 1600U);
  const TableSummary summary = TableSummary::Decode(encoded, bounds).value_or(TableSummary());
  const auto from = [](std::uint32_t bucket) { return BucketRange({0, bucket}, kBuckets).begin; };
  EXPECT_NEAR(summary.ShareOf(DataRange().begin, DataRange().end), 1, 0.001);
  EXPECT_NEAR(summary.ShareOf(from(0), from(50)), 0.25, 0.03);
  EXPECT_NEAR(summary.ShareOf(from(60), from(80)), 0.3, 0.03);
  EXPECT_LT(summary.ShareOf(MetaKey("a"), MetaKey("z")), 0.001);
  EXPECT_NEAR(TableSummary::Uniform(bounds).ShareOf(from(0), from(50)), 0.5, 0.02);
  EXPECT_FALSE(TableSummary::Decode(encoded.substr(0, encoded.size() - 1), bounds));
}

// A rebalancer keeps the large buckets and moves those between them, whose size then counts as
// garbage.
TEST(TableSummaryTest, ALargeBucketDoesNotCountForItsNeighbors) {
  constexpr std::uint32_t kBuckets = 1009;
  constexpr std::uint32_t kLarge = 16;
  const auto rank_of = [](std::uint32_t bucket) { return (bucket + 500) * 389 % kBuckets + 1; };
  for (const std::uint32_t records_in_largest : {1U, 20'000U}) {
    TableSummary::Builder builder;
    double total = 0;
    for (std::uint32_t bucket = 0; bucket < kBuckets; ++bucket) {
      const std::uint32_t bytes = 20'000'000 / rank_of(bucket);
      const std::uint32_t records = std::max(1U, records_in_largest / rank_of(bucket));
      for (std::uint32_t i = 0; i < records; ++i) {
        const std::string key = std::to_string(100'000 + i);
        builder.AddRecord(DataKey(RoutingValue(bucket), kBuckets, SpaceId(1), key),
                          bytes / records);
      }
      total += bytes;
    }
    const TableSummary summary =
        TableSummary::Decode(builder.Encode(), {}).value_or(TableSummary());
    for (std::uint32_t bucket = 0; bucket < kBuckets; ++bucket) {
      if (rank_of(bucket) > kLarge) continue;
      const KeyRange range = BucketRange({0, bucket}, kBuckets);
      const double bytes = 20'000'000.0 / rank_of(bucket);
      EXPECT_NEAR(summary.ShareOf(range.begin, range.end) * total, bytes, total / 400)
          << rank_of(bucket) << " of " << records_in_largest;
    }
  }
}

TEST(TableSummaryTest, CountsAllBytesOfKeysThatHaveTheSamePosition) {
  for (const std::string& prefix : {std::string(), std::string(16, 'k'), std::string(16, '\xff')}) {
    TableSummary::Builder builder;
    builder.AddRecord("", 0);
    for (int i = 1000; i < 9000; ++i) builder.AddRecord(prefix + std::to_string(i), 100);
    const TableSummary summary =
        TableSummary::Decode(builder.Encode(), {}).value_or(TableSummary());
    EXPECT_EQ(summary.ShareOf("", ""), 1);
    EXPECT_LT(summary.ShareOf("", "0"), 0.001);
  }
}

TEST(TableSummaryTest, DeletionsAreMergedAndCountOnlyWithinTheTable) {
  const TableInfo table =
      TableOf(1, {"c", "x", 9}, {{"w", "z", 0}, {"a", "e", 3}, {"e", "f", 5}, {"a", "b", 7}});
  EXPECT_THAT(table.summary->deleted(),
              ::testing::ElementsAre(DeletedRange{std::string("c\0", 2), "f", 5},
                                     DeletedRange{"w", "x", 9}));
}

TEST(ReclaimPlanTest, OnlyOlderTablesAreGarbageAndOnlyTheLastLevelIsRemoved) {
  const TableList tables = {
      TableOf(0, {"d", "e", 9}, {}), TableOf(4, {"b", "p", 8}, {{"b", "p", 7}}),
      TableOf(5, {"f", "g", 3}, {}), TableOf(6, {"a", "c", 0}, {}),
      TableOf(6, {"d", "k", 0}, {}), TableOf(6, {"l", "p", 0}, {})};
  const ReclaimPlan plan = PlanReclaim(tables, 7);
  EXPECT_THAT(plan.dead, ::testing::ElementsAre(&tables[4]));
  ASSERT_EQ(plan.sources.size(), 1U);
  EXPECT_EQ(plan.sources.front().table, &tables[1]);
  EXPECT_EQ(plan.garbage_bytes, 500U + 1000 + 1000 + 500);
  EXPECT_EQ(plan.held_bytes, 0U);

  const ReclaimPlan held = PlanReclaim(tables, 6);
  EXPECT_TRUE(held.dead.empty() && held.sources.empty());
  EXPECT_EQ(held.held_bytes, plan.garbage_bytes);
}

TEST(ReclaimPlanTest, ARecordThatIsDeletedTwiceCountsOnce) {
  const TableList twice = {TableOf(4, {"b", "p", 9}, {{"b", "p", 9}}),
                           TableOf(5, {"a", "z", 7}, {{"a", "z", 7}}),
                           TableOf(6, {"d", "k", 0}, {})};
  const std::uint64_t between = twice[1].BytesIn("b", "p");

  const ReclaimPlan plan = PlanReclaim(twice, 9);
  EXPECT_EQ(plan.sources.size(), 2U);
  EXPECT_EQ(plan.garbage_bytes, between + 1000);

  const ReclaimPlan held = PlanReclaim(twice, 7);
  EXPECT_EQ(held.garbage_bytes, 1000U);
  EXPECT_EQ(held.held_bytes, between);
}

TEST(ReclaimPlanTest, TheOverlapOfTwoDeletionsCountsOnce) {
  const TableList tables = {TableOf(4, {"e", "z", 9}, {{"e", "z", 9}}),
                            TableOf(5, {"a", "l", 7}, {{"a", "l", 7}}),
                            TableOf(6, {"d", "p", 0}, {})};
  const std::uint64_t last = PlanReclaim(tables, 9).garbage_bytes - tables[1].BytesIn("e", "z");
  EXPECT_THAT(last, ::testing::AnyOf(999U, 1000U));  // Each part is rounded down.
}

TEST(PlanReclaimTest, TellsATrimmedJournalFromDeletedRecords) {
  const std::string data = DataRange().begin;
  const TableList tables = {
      TableOf(0, {MetaKey("j/0"), data + "z", 9},
              {{MetaKey("j/0"), MetaKey("j/5"), 9}, {data + "a", data + "f", 9}}),
      TableOf(6, {MetaKey("j/1"), MetaKey("j/2"), 1}, {}),
      TableOf(6, {data + "b", data + "c", 1}, {})};
  const ReclaimPlan plan = PlanReclaim(tables, 100);
  EXPECT_EQ(plan.garbage_bytes, 2000U);
  EXPECT_EQ(plan.metadata_bytes, 1000U);
}

}  // namespace
}  // namespace etalon::store
