// What is special about tables in RocksDB; table_contract_test.cc has the rest.
#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/compaction/table_list.h"
#include "engine/store/testing/rocksdb_harness.h"
#include "engine/store/testing/table_owner.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

class RocksDbTableTest : public ::testing::Test {
 protected:
  ~RocksDbTableTest() override { harness_.fs().SetStuck(FaultyFs::Stuck::kNobody); }

  std::string PathOf(const std::string& name) const { return harness_.root() + '/' + name; }

  // No compaction may be running.
  std::unique_ptr<rocksdb::DB> OpenReadOnly() const {
    rocksdb::DB* opened = nullptr;
    EXPECT_TRUE(rocksdb::DB::OpenForReadOnly({}, PathOf(TableOwner::kStoreDir), &opened).ok());
    return std::unique_ptr<rocksdb::DB>(opened);
  }
  rocksdb::LiveFileMetaData FileEndingAt(const std::string& key) const {
    std::vector<rocksdb::LiveFileMetaData> files;
    OpenReadOnly()->GetLiveFilesMetaData(&files);
    std::erase_if(files, [&](const auto& file) { return file.largestkey != key; });
    EXPECT_EQ(files.size(), 1U);
    return files.at(0);
  }

  // The caller has made the disk full.
  void ExpectBlockedAndThenHealed() {
    owner_.Add(records_);
    owner_.Put(TableOwner::Key('b', 1), "before the failed checkpoint");
    bool visible = false;
    owner_.store().AwaitTables([&visible] { visible = true; });
    harness_.RunUntil([this] { return !owner_.store().Health().ok(); });
    EXPECT_EQ(owner_.store().Health().reason(), Reason::kDiskFull);
    EXPECT_EQ(owner_.Checkpoint().reason(), Reason::kDiskFull);
    owner_.Add(TableOwner::Records('c', 0, 10));
    owner_.Put(TableOwner::Key('c', 5), "after it");
    owner_.DeleteRange(TableOwner::Key('b', 90), TableOwner::Key('c', 2));
    EXPECT_EQ(owner_.Checkpoint().reason(), Reason::kDiskFull);
    EXPECT_FALSE(visible);

    harness_.fs().SetFull(false);
    harness_.fs().FailSyncs("", 0);
    EXPECT_TRUE(owner_.Checkpoint().ok());
    EXPECT_TRUE(visible);
    EXPECT_TRUE(owner_.store().Health().ok());
    owner_.ExpectModelAfterCheckpointAndCrash();
  }

  RocksDbHarness harness_{1};
  TableOwner owner_{harness_};
  const Model records_ = TableOwner::Records('b', 0, 100);
};

// RocksDB rewrites each table of the last level that has kept a sequence number.
TEST_F(RocksDbTableTest, TheCompactionThatACheckpointStartsIsNotRepeated) {
  const auto checkpoint = [this] {
    for (const auto& [key, value] : TableOwner::Records('b', 0, 1000)) owner_.Put(key, value);
    return owner_.Checkpoint();
  };
  ASSERT_TRUE(checkpoint().ok());
  for (int round = 0; round < 10; ++round) {
    for (std::uint64_t i = 0; i < kLevel0Trigger; ++i) ASSERT_TRUE(checkpoint().ok());
    ASSERT_TRUE(BecomesTrue([this] { return owner_.store().Gauges().at("level0_files") == 0; }));
    EXPECT_EQ(FileEndingAt(TableOwner::Key('b', 999)).largest_seqno, 0U) << "round " << round;
  }
}

TEST_F(RocksDbTableTest, ItIsLinkedIntoTheDeepestLevelWithASummary) {
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  owner_.DeleteRange("b", "c");
  ASSERT_TRUE(owner_.Checkpoint().ok());
  const TableRef table = owner_.Add(records_);
  owner_.AwaitTables();
  EXPECT_GT(owner_.store().ApproximateBytes("b", "c"), 0U);

  const rocksdb::LiveFileMetaData file = FileEndingAt(table.last_key);
  EXPECT_EQ(file.level, 6);
  EXPECT_EQ(file.largest_seqno, 0U);
  const std::string path = file.db_path + file.name;
  EXPECT_TRUE(std::filesystem::equivalent(path, PathOf(table.path)));
  rocksdb::TablePropertiesCollection properties;
  ASSERT_TRUE(OpenReadOnly()->GetPropertiesOfAllTables(&properties).ok());
  EXPECT_TRUE(properties.at(path)->user_collected_properties.contains("etalon.summary.1"));
}

TEST_F(RocksDbTableTest, ACompactionOpensTheGapInATableThatSpansIt) {
  const auto level0 = [this] { return owner_.store().Gauges().at("level0_files"); };
  // These checkpoints are too large to be merged with each other.
  std::string value;
  for (Random random(1); value.size() < 20'000;) value += static_cast<char>(random.Below(256));
  const auto checkpoint_around_the_gap = [&] {
    owner_.Put(kIndexKey, EncodeIndex(1));
    owner_.Put("z", value);
    return owner_.Checkpoint().ok();
  };
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  ASSERT_TRUE(checkpoint_around_the_gap());
  owner_.Add(records_);
  // The twelfth table in level 0 starts a compaction.
  while (level0() < 12) ASSERT_TRUE(checkpoint_around_the_gap());
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  ASSERT_TRUE(BecomesTrue([&] { return level0() < 12; }));
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  const TableRef table = owner_.Add(TableOwner::Records('b', 100, 200));
  owner_.AwaitTables();
  owner_.ExpectModel();
  EXPECT_EQ(FileEndingAt(table.last_key).level, 6);
}

TEST_F(RocksDbTableTest, TheCheckpointsOfManyTransfersDoNotCauseARewriteOfTheirTables) {
  std::vector<TableRef> tables;
  for (int i = 1; i <= 40; ++i) {
    owner_.Put(kIndexKey, EncodeIndex(i));
    owner_.Put(TableOwner::Key('z', i % 7), std::to_string(i));
    ASSERT_TRUE(owner_.Checkpoint().ok());
    tables.push_back(owner_.Add(TableOwner::Records('b', 10 * i, 10 * i + 10)));
    owner_.AwaitTables();
    ASSERT_TRUE(BecomesTrue([this] { return owner_.store().Gauges().at("level0_files") < 6; }));
    owner_.Put(TableOwner::Key('b', 10 * i), "forwarded");
  }
  // The store still has its hard link to each file.
  for (const TableRef& table : tables) {
    EXPECT_EQ(std::filesystem::hard_link_count(PathOf(table.path)), 2U) << table.path;
  }
  owner_.ExpectModelAfterCheckpointAndCrash();
}

TEST_F(RocksDbTableTest, MergesOfCheckpointsKeepTheOrderOfTablesWritesAndDeletions) {
  Random random(1);
  for (int i = 1; i <= 120; ++i) {
    const int first = 10 * static_cast<int>(random.Below(12));
    owner_.DeleteRange(TableOwner::Key('b', first), TableOwner::Key('b', first + 10));
    owner_.Put(kIndexKey, EncodeIndex(i));
    ASSERT_TRUE(owner_.Checkpoint().ok());
    owner_.Add(TableOwner::Records('b', first + i % 5, first + 10, std::to_string(i)));
    owner_.Put(TableOwner::Key('b', static_cast<int>(random.Below(120))), "written");
    owner_.AwaitTables();
    ASSERT_NO_FATAL_FAILURE(i % 17 == 0 ? owner_.ExpectModelAfterCheckpointAndCrash()
                                        : owner_.ExpectModel());
  }
}

// Other replicas copy the file later and compare its CRC.
TEST_F(RocksDbTableTest, TheOriginalFileNeverChanges) {
  owner_.Put(TableOwner::Key('b', 1) + "-between", "This overlap forces a sequence number.");
  ASSERT_TRUE(owner_.Checkpoint().ok());
  const TableRef table = owner_.Build(records_);
  const auto contents = [&] { return harness_.disk().Read(table.path, 0, 1U << 20U).value(); };
  const std::string original = contents();
  Batch batch;
  batch.AddTable(table);
  batch.DeleteRange("b", "c");
  owner_.Write(std::move(batch));
  owner_.ExpectModelAfterCheckpointAndCrash();
  EXPECT_EQ(contents(), original);
}

TEST_F(RocksDbTableTest, AFullDiskBlocksCheckpointsAndLosesNoLaterWrite) {
  harness_.fs().SetFull(true);
  ExpectBlockedAndThenHealed();
}

TEST_F(RocksDbTableTest, ADiskThatFillsUpDuringTheIngestionLosesNoLaterWrite) {
  // The first update of an ingestion only reserves file numbers.
  harness_.fs().FailSyncs("MANIFEST", /*skip=*/1);
  ExpectBlockedAndThenHealed();
}

TEST_F(RocksDbTableTest, AFullDiskNeverLeavesACheckpointWithoutItsTable) {
  Model expected = owner_.model();
  int failures = 0;
  for (int step = 1; step <= 20; ++step) {
    const Model records = TableOwner::Records('b', 10 * step, 10 * step + 10);
    Batch batch;
    batch.AddTable(owner_.Build(records));
    batch.Put(kIndexKey, EncodeIndex(step));
    harness_.fs().SetRoom(std::int64_t{150} * (step - 1));
    owner_.Write(std::move(batch));
    const bool written = owner_.Checkpoint().ok();
    failures += written ? 0 : 1;
    harness_.fs().SetFull(false);
    owner_.CrashAndOpen();
    const Model found = Dump(owner_.store());
    const bool complete = written || found.at(kIndexKey) == EncodeIndex(step);
    if (complete) expected[kIndexKey] = EncodeIndex(step);
    if (complete || found.contains(records.begin()->first)) {
      expected.insert(records.begin(), records.end());
    }
    ASSERT_EQ(found, expected) << step;
  }
  EXPECT_GT(failures, 5);
}

}  // namespace
}  // namespace etalon::store
