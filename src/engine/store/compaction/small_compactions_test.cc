#include "engine/store/compaction/small_compactions.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "gmock/gmock.h"

namespace etalon::store {
namespace {

using ::testing::ElementsAre;

// The name of a table is its two bounds, such as "ac".
TableInfo Spanning(const std::string& name, int level, std::uint64_t bytes,
                   std::uint64_t deletions = 0) {
  const TableBounds bounds{name.substr(0, 1), name.substr(1), 5};
  return {
      name, level,    bytes, bounds, std::make_shared<TableSummary>(TableSummary::Uniform(bounds)),
      100,  deletions};
}

// Pieces overlap at most 200 bytes, and the base level has 8,000.
CompactionSpace SpaceOf(std::uint64_t free_bytes) {
  return {.free_bytes = free_bytes,
          .reserve_bytes = 800,
          .write_buffer_bytes = 1000,
          .table_bytes = 800};
}

std::optional<SmallCompaction> PlanWith(const TableList& tables, std::uint64_t free_bytes,
                                        const std::set<std::string>& settled = {},
                                        std::uint64_t oldest_snapshot = 5) {
  return PlanSmallCompaction(tables, SpaceOf(free_bytes), oldest_snapshot, settled,
                             [](const TableInfo& table) { return table.deletions > 0; });
}

TableList OverThreeTables(const TableInfo& upper) {
  return {upper, Spanning("ac", 6, 200), Spanning("df", 6, 200), Spanning("gi", 6, 200)};
}

TEST(SmallCompactionsTest, SpaceIsLowBeforeACompactionCouldReachTheReserve) {
  const TableList tables = {Spanning("az", 0, 3000), Spanning("ay", 6, 5000)};
  EXPECT_FALSE(SpaceOf(10'800).IsLow(tables));
  EXPECT_TRUE(SpaceOf(10'799).IsLow(tables));
  EXPECT_FALSE(SpaceOf(1600).IsFull());
  EXPECT_TRUE(SpaceOf(1599).IsFull());
  EXPECT_FALSE(SpaceOf(100'000).IsLow({Spanning("az", 6, 1'000'000)}));
}

TEST(SmallCompactionsTest, ALevelAboveASmallOneIsSurplus) {
  const TableInfo upper = Spanning("ab", 4, 1);
  EXPECT_TRUE(SpaceOf(0).HasSurplusLevel({upper, Spanning("az", 6, 7999)}));
  EXPECT_FALSE(SpaceOf(0).HasSurplusLevel({upper, Spanning("az", 6, 8000)}));
  EXPECT_FALSE(SpaceOf(0).HasSurplusLevel({Spanning("ab", 0, 1), Spanning("az", 6, 1)}));
}

TEST(SmallCompactionsTest, TheOldestTablesOfLevel0AreCutIntoAnEmptyLevel) {
  TableList tables = OverThreeTables(Spanning("ai", 0, 300));
  tables.insert(tables.begin(), Spanning("bh", 0, 300));
  const SmallCompaction plan = PlanWith(tables, 800).value_or(SmallCompaction());
  EXPECT_THAT(plan.inputs, ElementsAre("ai"));
  EXPECT_EQ(plan.output_level, 5);
  EXPECT_THAT(plan.cuts, ElementsAre("d", "g"));
}

TEST(SmallCompactionsTest, AWideTableIsCutOnceAndThenMergedIfItFits) {
  const TableList tables = OverThreeTables(Spanning("bh", 5, 100));
  const SmallCompaction cut = PlanWith(tables, 1000).value_or(SmallCompaction());
  EXPECT_TRUE(cut.in_place);
  EXPECT_THAT(cut.cuts, ElementsAre("d", "g"));
  EXPECT_THAT(PlanWith(tables, 1000, {"bh"}).value_or(SmallCompaction()).inputs,
              ElementsAre("bh", "ac", "df", "gi"));
  EXPECT_FALSE(PlanWith(tables, 900, {"bh"}));
}

TEST(SmallCompactionsTest, TablesThatTouchCountTogether) {
  const TableList tables = {Spanning("ab", 5, 100), Spanning("ac", 6, 300), Spanning("cf", 6, 300)};
  EXPECT_THAT(PlanWith(tables, 1000).value_or(SmallCompaction()).inputs,
              ElementsAre("ab", "ac", "cf"));
  EXPECT_FALSE(PlanWith(tables, 900));
}

TEST(SmallCompactionsTest, OnlyWantedTablesMoveAndOnlyAfterOlderSnapshots) {
  EXPECT_FALSE(PlanWith(OverThreeTables(Spanning("ai", 0, 10)), 800));
  const TableList tables = OverThreeTables(Spanning("ai", 0, 10, /*deletions=*/1));
  EXPECT_TRUE(PlanWith(tables, 800));
  EXPECT_FALSE(PlanWith(tables, 800, {}, /*oldest_snapshot=*/4));
}

}  // namespace
}  // namespace etalon::store
