#include "storage/node/tables/copy_times.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>

namespace etalon::storage {
namespace {

class CopyTimesTest : public ::testing::Test {
 protected:
  // The next table becomes available `gap` after every replica has copied this one.
  void CopyTables(int tables, const std::map<NodeName, int>& millis, int gap = 0) {
    for (int i = 0; i < tables; ++i) {
      int longest = 0;
      for (const auto& [name, took] : millis) {
        times_.OnCopied(name, now_, now_ + std::chrono::milliseconds(took));
        longest = std::max(longest, took);
      }
      now_ += std::chrono::milliseconds(longest + gap);
    }
  }

  SteadyTime now_ = SteadyTime() + std::chrono::hours(1);
  CopyTimes times_;
};

TEST_F(CopyTimesTest, NamesAReplicaWhileItIsMuchSlowerThanAnother) {
  CopyTables(20, {{"a", 300}, {"b", 400}, {"c", 350}});
  EXPECT_EQ(times_.Slowest(now_), "");
  CopyTables(20, {{"a", 300}, {"b", 400}, {"c", 900}});
  EXPECT_EQ(times_.Slowest(now_), "c");
  EXPECT_EQ(times_.Slowest(now_ + std::chrono::minutes(1)), "");
  CopyTables(20, {{"a", 300}, {"b", 400}, {"c", 350}});
  EXPECT_EQ(times_.Slowest(now_), "");
}

TEST_F(CopyTimesTest, AReplicaThatMostlyWaitsForTablesIsNotTheLimit) {
  CopyTables(20, {{"a", 50}, {"b", 400}}, /*gap=*/1000);
  EXPECT_EQ(times_.Slowest(now_), "");
}

TEST_F(CopyTimesTest, OneDelayedTableAndAnOnlyReplicaAreNotNamed) {
  CopyTables(5, {{"a", 20}, {"b", 20}});
  CopyTables(1, {{"a", 20}, {"b", 500}});
  CopyTables(1, {{"a", 20}, {"b", 20}});
  EXPECT_EQ(times_.Slowest(now_), "");
  now_ += std::chrono::minutes(1);
  CopyTables(20, {{"a", 900}});
  EXPECT_EQ(times_.Slowest(now_), "");
}

TEST_F(CopyTimesTest, TheWaitBehindAnEarlierTableCountsOnce) {
  // Three tables arrive together each second, and each takes 150 ms on the slower replica.
  for (int round = 0; round < 10; ++round, now_ += std::chrono::seconds(1)) {
    for (int table = 1; table <= 3; ++table) {
      times_.OnCopied("a", now_, now_ + table * std::chrono::milliseconds(10));
      times_.OnCopied("b", now_, now_ + table * std::chrono::milliseconds(150));
    }
  }
  EXPECT_EQ(times_.Slowest(now_), "");
}

}  // namespace
}  // namespace etalon::storage
