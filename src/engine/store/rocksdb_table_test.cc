// What is special about tables in RocksDB; table_contract_test.cc has the rest.
#include <rocksdb/db.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "engine/store/testing/rocksdb_harness.h"
#include "engine/store/testing/table_owner.h"

namespace etalon::store {
namespace {

class RocksDbTableTest : public ::testing::Test {
 protected:
  ~RocksDbTableTest() override { harness_.fs().SetStuck(FaultyFs::Stuck::kNobody); }

  std::string PathOf(const std::string& name) const { return harness_.root() + '/' + name; }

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

TEST_F(RocksDbTableTest, ItIsLinkedIntoTheDeepestLevelWithASummary) {
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  owner_.DeleteRange("b", "c");
  ASSERT_TRUE(owner_.Checkpoint().ok());
  const TableRef table = owner_.Add(records_);
  owner_.AwaitTables();
  EXPECT_GT(owner_.store().ApproximateBytes("b", "c"), 0U);

  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::OpenForReadOnly({}, PathOf(TableOwner::kStoreDir), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  std::erase_if(files, [&](const auto& file) { return file.largestkey != table.last_key; });
  ASSERT_EQ(files.size(), 1U);
  EXPECT_EQ(files[0].level, 6);
  EXPECT_EQ(files[0].largest_seqno, 0U);
  const std::string path = files[0].db_path + files[0].name;
  EXPECT_TRUE(std::filesystem::equivalent(path, PathOf(table.path)));
  rocksdb::TablePropertiesCollection properties;
  ASSERT_TRUE(db->GetPropertiesOfAllTables(&properties).ok());
  EXPECT_TRUE(properties.at(path)->user_collected_properties.contains("etalon.summary.1"));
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

}  // namespace
}  // namespace etalon::store
