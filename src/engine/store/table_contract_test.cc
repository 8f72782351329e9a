// What every kind of store promises about tables (store.h). Compiled into the tests of each kind.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "engine/store/testing/table_owner.h"

namespace etalon::store {
namespace {

class TableContract : public ::testing::Test {
 protected:
  static std::string Key(char range, int number) { return TableOwner::Key(range, number); }

  Code Check(const TableRef& table, const std::string& first, const std::string& last) {
    return owner_.format().Check(harness_->disk(), table.path, first, last).code();
  }

  const std::unique_ptr<Harness> harness_ = NewHarness(1);
  TableOwner owner_{*harness_};
  const Model records_ = TableOwner::Records('b', 0, 20);
};

TEST_F(TableContract, RecordsBecomeVisibleAmongOtherKeys) {
  owner_.Put(Key('b', 3) + "-durable", "1");
  ASSERT_TRUE(owner_.Checkpoint().ok());
  owner_.Put(Key('b', 4) + "-recent", "2");
  EXPECT_EQ(owner_.store().Get(Key('b', 0)).value(), std::nullopt);
  owner_.Add(records_);
  owner_.AwaitTables();
  owner_.ExpectModel();
  bool at_once = false;
  owner_.store().AwaitTables([&at_once] { at_once = true; });
  EXPECT_TRUE(at_once);
}

TEST_F(TableContract, ChangesOfTheSameAndOfLaterBatchesWin) {
  const auto changes = [](int from) {
    Batch batch;
    batch.Put(Key('b', from), "newer");
    batch.Delete(Key('b', from + 1));
    batch.DeleteRange(Key('b', from + 3), Key('b', from + 5));
    return batch;
  };
  owner_.Add(records_, changes(0));
  owner_.Write(changes(6));
  owner_.AwaitTables();
  owner_.ExpectModel();
  owner_.Write(changes(12));
  owner_.ExpectModelAfterCheckpointAndCrash();
}

TEST_F(TableContract, ACheckpointContainsItAndNeedsTheFileNoLonger) {
  const TableRef table = owner_.Add(records_);
  ASSERT_TRUE(owner_.Checkpoint().ok());
  owner_.Submit({DiskOp::Remove(table.path), DiskOp::SyncDir("")});
  owner_.CrashAndOpen();
  owner_.ExpectModel();
}

// A restore repeats a step whose table was ingested before a crash.
TEST_F(TableContract, ItMayRepeatRecords) {
  owner_.Add(TableOwner::Records('b', 0, 100));
  owner_.Add(TableOwner::Records('b', 50, 150));
  owner_.Put(TableOwner::Key('b', 70), "later");
  owner_.ExpectModelAfterCheckpointAndCrash();
}

TEST_F(TableContract, AnExportContainsIt) {
  const TableRef table = owner_.Add(records_);
  ASSERT_TRUE(owner_.Await([this](auto done) { owner_.store().Export("export", done); }).ok());
  owner_.Submit({DiskOp::Remove(table.path), DiskOp::SyncDir("")});
  owner_.CrashAndOpen("export");
  owner_.ExpectModel();
}

TEST_F(TableContract, ARangeLeavesAndReturns) {
  for (int visit = 0; visit < 6; ++visit) {
    owner_.DeleteRange("b", "c");
    ASSERT_TRUE(owner_.Checkpoint().ok());
    owner_.ExpectModel();
    owner_.Add(TableOwner::Records('b', visit, 1000 - visit, std::to_string(visit)));
    if (visit % 3 == 2) continue;  // It leaves before the table is visible.
    owner_.AwaitTables();
    owner_.ExpectModel();
  }
  owner_.ExpectModelAfterCheckpointAndCrash();
}

TEST_F(TableContract, ASnapshotFromBeforeTheCheckpointNeverSeesIt) {
  // The range is empty at first, and has older records the second time.
  for (int visit = 0; visit < 2; ++visit) {
    const Model before = owner_.model();
    const auto snapshot = owner_.store().NewSnapshot();
    owner_.DeleteRange("b", "c");
    ASSERT_TRUE(owner_.Checkpoint().ok());
    owner_.Add(TableOwner::Records('b', 0, 10 + visit, std::to_string(visit)));
    ASSERT_TRUE(owner_.Checkpoint().ok());
    EXPECT_EQ(Dump(*snapshot), before);
    EXPECT_EQ(snapshot->Get(Key('b', 9 + visit)).value(), std::nullopt);
    owner_.ExpectModel();
  }
}

TEST_F(TableContract, KeysAndValuesMayBeEmptyOrHuge) {
  const std::string huge(100'000, '\xff');
  const TableRef table =
      owner_.Add({{"", "1"}, {"a", ""}, {"b", std::string(1U << 20U, 0)}, {huge, ""}});
  EXPECT_EQ(Check(table, "", huge), Code::kOk);
  owner_.ExpectModelAfterCheckpointAndCrash();
}

TEST_F(TableContract, CheckRejectsWrongBoundsAndTruncatedFiles) {
  const TableRef table = owner_.Build(records_);
  const std::string first = Key('b', 0);
  EXPECT_EQ(Check(table, first, table.last_key), Code::kOk);
  for (const std::string& wrong : {Key('a', 0), Key('b', 1), Key('c', 0)}) {
    EXPECT_EQ(Check(table, wrong, table.last_key), Code::kDataLoss) << wrong;
    EXPECT_EQ(Check(table, first, wrong), Code::kDataLoss) << wrong;
  }
  const std::uint64_t size = harness_->disk().Size(table.path).value();
  for (const std::uint64_t left : {size - 1, size / 2, std::uint64_t{0}}) {
    owner_.Submit({DiskOp::Truncate(table.path, left)});
    EXPECT_EQ(Check(table, first, table.last_key), Code::kDataLoss) << left;
  }
}

TEST_F(TableContract, ReadReturnsAllRecordsOrFails) {
  const TableRef table = owner_.Add(records_);
  ASSERT_TRUE(owner_.Checkpoint().ok());
  Model read;
  for (const Batch::Op& op : owner_.format().Read(harness_->disk(), table.path).value().Take()) {
    read[op.key] = op.value;
  }
  EXPECT_EQ(read, records_);
  const TableRef cut = owner_.Build(records_);
  owner_.Submit({DiskOp::Truncate(cut.path, harness_->disk().Size(cut.path).value() / 2)});
  EXPECT_EQ(owner_.format().Read(harness_->disk(), cut.path).status().code(), Code::kDataLoss);
}

TEST_F(TableContract, AMissingFileIsDataLoss) {
  Batch batch;
  batch.AddTable({"missing", "b"});
  batch.Put(kIndexKey, EncodeIndex(1));
  owner_.Write(std::move(batch));
  owner_.store().AwaitTables([] { ADD_FAILURE() << "the table is reported as visible"; });
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_EQ(owner_.Checkpoint().code(), Code::kDataLoss);
    EXPECT_EQ(owner_.store().Health().code(), Code::kDataLoss);
    owner_.store().ForgetDamage();
    EXPECT_EQ(owner_.store().Damage().code(), Code::kDataLoss);
    EXPECT_EQ(owner_.store().Health().reason(), Reason::kCorrupt);
  }
  owner_.CrashAndOpen();
  EXPECT_EQ(IndexOf(Dump(owner_.store())), 0U);
}

struct TableLogEntry {
  Batch batch;
  std::uint64_t needs_durable = 0;  // The index that a checkpoint must cover first.
  Model after;
};

// The log of a target: ranges are cleared, filled with tables, and changed below their watermarks.
std::vector<TableLogEntry> RandomTableLog(TableOwner& owner, Random& random) {
  std::map<char, int> watermarks;
  std::map<char, std::uint64_t> cleared_at;
  std::vector<TableLogEntry> log;
  Model model;
  for (std::uint64_t index = 1; index <= 60; ++index) {
    TableLogEntry& entry = log.emplace_back();
    const char range = "abc"[random.Below(3)];
    int& watermark = watermarks[range];
    const auto copied_key = [&] {
      return TableOwner::Key(range,
                             static_cast<int>(random.Below(static_cast<unsigned>(watermark))));
    };
    if (watermark == 0 || random.Chance(1, 3)) {
      const int begin =
          std::exchange(watermark, watermark + static_cast<int>(random.Between(1, 9)));
      Model records = TableOwner::Records(range, begin, watermark, std::to_string(index));
      entry.batch.AddTable(owner.Build(records));
      entry.needs_durable = cleared_at[range];
      model.merge(records);
    } else if (random.Chance(1, 5)) {
      entry.batch.DeleteRange(TableOwner::Key(range, 0), TableOwner::Key(range, 9999));
      watermark = 0;
      cleared_at[range] = index;
    } else {
      const std::string begin = copied_key();
      entry.batch.DeleteRange(begin, copied_key());
      entry.batch.Delete(copied_key());
      entry.batch.Put(copied_key(), std::to_string(index));
    }
    entry.batch.Put(kIndexKey, EncodeIndex(index));
    Apply(entry.batch, &model);
    entry.after = model;
  }
  return log;
}

TEST(TableReplay, CrashesAndReplaysGiveTheStateOfTheModel) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const auto harness = NewHarness(seed);
    TableOwner owner(*harness);
    const std::vector<TableLogEntry> log = RandomTableLog(owner, random);
    std::uint64_t durable = 0;
    std::uint64_t highest = 0;  // Tables up to this index may have survived a crash.
    for (std::uint64_t applied = 0; applied < log.size();) {
      const TableLogEntry& entry = log[applied];
      if (durable < entry.needs_durable || random.Chance(1, 6)) {
        owner.store().Checkpoint([&durable, applied](const Status& status) {
          EXPECT_TRUE(status.ok()) << status.ToString();
          durable = applied;
        });
      }
      harness->RunUntil([&] { return durable >= entry.needs_durable; });
      MustWrite(*harness, owner.store(), entry.batch);
      highest = std::max(highest, ++applied);
      if (random.Chance(1, 2)) harness->Idle(random);
      if (applied == highest && (applied == log.size() || random.Chance(1, 4))) {
        owner.AwaitTables();
        ASSERT_EQ(Dump(owner.store()), entry.after) << "at index " << applied;
      }
      if (!random.Chance(1, 12)) continue;
      owner.CrashAndOpen();
      applied = IndexOf(Dump(owner.store()));
      ASSERT_GE(applied, durable);
      durable = applied;
    }
    ASSERT_TRUE(owner.Checkpoint().ok());
    owner.CrashAndOpen();
    ASSERT_EQ(Dump(owner.store()), log.back().after);
  }
}

TEST_F(TableContract, RecordRangesAreDeletedWhileItIsIngested) {
  Model records;
  for (std::uint64_t i = 0; i < 1000; ++i) records[JobKey(i)] = std::string(200, 'v');
  Batch batch;
  batch.AddTable(owner_.Add(records));
  // The first attempt crashes after the ingestion, and the owner applies its log again.
  for (const bool crashes : {true, false}) {
    owner_.DeleteRange(JobKey(3), JobKey(9));
    owner_.DeleteRange(JobKey(100), JobKey(900));
    for (const std::uint64_t i : {5U, 500U}) owner_.Put(JobKey(i), "newer");
    if (!crashes) break;
    owner_.AwaitTables();
    owner_.ExpectModel();
    owner_.CrashAndOpen();
    owner_.Write(batch);
  }
  // Here the checkpoint begins while the ranges are still empty.
  owner_.Add({{JobKey(2000), "goes"}, {JobKey(2001), "stays"}});
  owner_.DeleteRange(JobKey(1500), JobKey(2001));
  owner_.ExpectModelAfterCheckpointAndCrash();
}

TEST_F(TableContract, ItAppearsWhereReadersHaveFoundOnlyDeletedKeys) {
  owner_.Put("c", "after the deleted keys");
  Batch batch;
  for (const auto& record : records_) batch.Delete(record.first);
  owner_.Write(std::move(batch));
  ASSERT_TRUE(owner_.Checkpoint().ok());
  const auto older = owner_.store().NewSnapshot();
  owner_.ExpectModel();
  owner_.Add(records_);
  owner_.AwaitTables();
  EXPECT_TRUE(Dump(*older).contains("c"));  // What it finds now must not mislead later readers.
  owner_.ExpectModel();
}

}  // namespace
}  // namespace etalon::store
