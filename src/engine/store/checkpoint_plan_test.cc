#include "engine/store/checkpoint_plan.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/store/testing/model.h"
#include "gmock/gmock.h"

namespace etalon::store {
namespace {

using ::testing::ElementsAre;

class CheckpointPlanTest : public ::testing::Test {
 protected:
  // Each record has 100 bytes.
  void PutRun(std::initializer_list<std::string> keys) {
    SortedRun run;
    for (const std::string& key : keys) run.Add(key, std::string(100 - key.size(), 'v'));
    batch_.PutRun(std::move(run));
  }

  // For each table its bounds, in brackets for a bulk table, and its deletions.
  std::vector<std::string> Plan(Iterator& existing, std::uint64_t min_bulk_bytes) {
    Delta delta;
    delta.Apply(batch_.ops());
    const auto range = [](const std::string& begin, const std::string& end) {
      std::string text = begin + ".." + end;
      std::replace(text.begin(), text.end(), '\0', '+');
      return text;
    };
    std::vector<std::string> out;
    for (const TablePlan& table : PlanCheckpoint(delta, existing, min_bulk_bytes)) {
      const std::string bounds = range(table.begin, table.end);
      out.push_back(table.bulk ? '[' + bounds + ']' : bounds);
      for (const KeyRange& part : table.deletions) out.back() += " -" + range(part.begin, part.end);
    }
    return out;
  }
  std::vector<std::string> Plan(const Model& database, std::uint64_t min_bulk_bytes = 200) {
    ModelIterator existing(database, "", "");
    return Plan(existing, min_bulk_bytes);
  }

  Batch batch_;
};

class FailedIterator final : public Iterator {
 public:
  bool Valid() const override { return false; }
  std::string_view key() const override { return {}; }
  std::string_view value() const override { return {}; }
  void Next() override {}
  void Seek(std::string_view /*key*/) override {}
  Status status() const override { return Internal("EIO"); }
};

TEST_F(CheckpointPlanTest, TheRunsOfEachGapShareATable) {
  batch_.Put("a", "");
  PutRun({"c", "d"});
  PutRun({"e"});
  batch_.Put("d", "forwarded");
  PutRun({"m", "n"});
  batch_.Put("z", "");
  EXPECT_THAT(Plan({{"b", ""}, {"k", ""}}), ElementsAre("..c", "[c..e+]", "[m..n+]", "n+.."));
  EXPECT_THAT(Plan({{"b", ""}}), ElementsAre("..c", "[c..n+]", "n+.."));
}

TEST_F(CheckpointPlanTest, SmallRunsAndRunsOverExistingKeysGetNoTable) {
  PutRun({"c", "e"});
  EXPECT_THAT(Plan({}, 201), ElementsAre(".."));
  for (const char* key : {"c", "d", "e"}) EXPECT_THAT(Plan({{key, ""}}), ElementsAre(".."));
}

TEST_F(CheckpointPlanTest, ARunMayBeginAtTheEmptyKey) {
  PutRun({"", "e"});
  EXPECT_THAT(Plan({}), ElementsAre("[..e+]"));
}

TEST_F(CheckpointPlanTest, DeletionsAreDividedAndThoseOfEmptyRangesDropped) {
  batch_.DeleteRange("a", "k");
  batch_.DeleteRange("p", "q");
  PutRun({"c", "e"});
  EXPECT_THAT(Plan({{"g", ""}, {"q", ""}}),
              ElementsAre("..c -a..c", "[c..e+] -c..e+", "e+.. -e+..k"));
}

TEST_F(CheckpointPlanTest, AFailedReadIsNotAGap) {
  batch_.DeleteRange("a", "k");
  PutRun({"c", "e"});
  FailedIterator existing;
  EXPECT_THAT(Plan(existing, 1), ElementsAre(".. -a..k"));
}

TEST_F(CheckpointPlanTest, ManySmallGapsGetNoTables) {
  Model database;
  for (int i = 100; i < 200; ++i) {
    PutRun({std::to_string(i) + "a"});
    database[std::to_string(i) + "b"];
  }
  EXPECT_THAT(Plan(database, 1), ElementsAre(".."));
}

}  // namespace
}  // namespace etalon::store
