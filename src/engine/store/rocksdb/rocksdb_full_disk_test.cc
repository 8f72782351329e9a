// The failures of rocksdb_full_disk.h, in a database that is configured as the store's. The store
// itself meets them only when its background threads happen to run in this order.
#include <rocksdb/db.h>
#include <rocksdb/utilities/checkpoint.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/rocksdb/rocksdb_block_cache.h"
#include "engine/store/rocksdb/rocksdb_files.h"
#include "engine/store/rocksdb/rocksdb_options.h"
#include "engine/store/rocksdb/rocksdb_writer.h"
#include "engine/store/testing/rocksdb_fixture.h"
#include "env/posix/testing/becomes_true.h"
#include "gtest/gtest.h"

namespace etalon::store {
namespace {

class RocksDbFullDiskTest : public RocksDbStoreTest {
 protected:
  void SetUp() override {
    ASSERT_TRUE(Put("a", "1").ok());
    ASSERT_TRUE(Checkpoint().ok());
  }

  // Closes the store and opens its files.
  std::unique_ptr<rocksdb::DB> OpenDatabase() {
    store_.reset();
    const RocksDbOptions options = harness_.SmallOptions();
    env_ = NewTableEnv(*options.env, options.max_open_tables);
    rocksdb::Options rocks = ToRocksOptions(options, NewBlockCache(0), OpenMode::kExisting);
    rocks.env = env_.get();
    rocks.listeners.push_back(std::make_shared<BackgroundState>());
    rocks.disable_auto_compactions = true;
    rocksdb::DB* db = nullptr;
    EXPECT_TRUE(rocksdb::DB::Open(rocks, dir(), &db).ok());
    return std::unique_ptr<rocksdb::DB>(db);
  }

  void ExpectAfterRestart(const Model& expected) {
    harness_.fs().FailSyncs("", 0);
    harness_.fs().SetFull(false);
    const Status reopened = Reopen();
    ASSERT_TRUE(reopened.ok()) << reopened.ToString();
    EXPECT_EQ(Dump(*store_), expected);
    store_.reset();  // This waits for the deletion of obsolete files.
    EXPECT_EQ(FilesWith("MANIFEST").size(), 1U);
  }

  std::shared_ptr<rocksdb::Env> env_;
};

TEST_F(RocksDbFullDiskTest, TheCurrentManifestOutlivesOneThatWasNotInstalled) {
  std::unique_ptr<rocksdb::DB> db = OpenDatabase();
  ASSERT_NE(db, nullptr);
  // A background thread deletes the manifest of the previous run.
  ASSERT_TRUE(BecomesTrue([this] { return FilesWith("MANIFEST").size() == 1; }));
  // Each change of options updates the manifest. The second starts a new one.
  harness_.fs().SetFull(true);
  for (int i = 0; i < 2; ++i) {
#if ROCKSDB_MAJOR >= 10  // Here options no longer do that, but a new column family does.
    rocksdb::ColumnFamilyHandle* family = nullptr;
    ASSERT_FALSE(db->CreateColumnFamily({}, "unused", &family).ok());
#else
    db->SetOptions({{"disable_auto_compactions", "true"}}).PermitUncheckedError();
#endif
  }
#if ROCKSDB_MAJOR < 8  // Later releases may delete the new manifest at once.
  ASSERT_EQ(FilesWith("MANIFEST").size(), 2U);
#endif
  // An export, even a failed one, ends by deleting every file that RocksDB considers obsolete.
  rocksdb::Checkpoint* created = nullptr;
  ASSERT_TRUE(rocksdb::Checkpoint::Create(db.get(), &created).ok());
  EXPECT_FALSE(std::unique_ptr<rocksdb::Checkpoint>(created)
                   ->CreateCheckpoint(harness_.root() + "/export", UINT64_MAX)
                   .ok());
  db.reset();
  ExpectAfterRestart({{"a", "1"}});
}

TEST_F(RocksDbFullDiskTest, ACheckpointWhoseManifestIsNotSyncedLeavesNoTrace) {
  // The first update of an ingestion only reserves file numbers.
  harness_.fs().FailSyncs("MANIFEST", /*skip=*/1);
  ASSERT_TRUE(Put("b", "2").ok());
  EXPECT_EQ(Checkpoint().reason(), Reason::kDiskFull);
  store_.reset();
  ExpectAfterRestart({{"a", "1"}});
}

TEST_F(RocksDbFullDiskTest, AnOptionsFileThatDoesNotFitIsNoDiskFailure) {
  harness_.fs().FailSyncs("OPTIONS", /*skip=*/0);
  const Status reopened = Reopen();
  const bool needs_the_file = ROCKSDB_MAJOR >= 10 && reopened.reason() == Reason::kDiskFull;
  EXPECT_TRUE(reopened.ok() || needs_the_file) << reopened.ToString();
  ExpectAfterRestart({{"a", "1"}});
}

TEST_F(RocksDbFullDiskTest, ACompactionThatDropsEverythingFailsWithoutEndingTheProcess) {
  RocksDbOptions options = harness_.SmallOptions();
  options.auto_compactions = false;  // Newer releases of RocksDB would compact the range at once.
  ASSERT_TRUE(ReopenWith(options).ok());
  Batch batch;
  batch.DeleteRange("a", "b");
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  std::unique_ptr<rocksdb::DB> db = OpenDatabase();
  ASSERT_NE(db, nullptr);
  const std::vector<std::string> tables = FilesWith(".sst");
  ASSERT_FALSE(tables.empty());
  harness_.fs().SetFull(true);
  rocksdb::CompactRangeOptions everything;
  everything.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  EXPECT_TRUE(db->CompactRange(everything, nullptr, nullptr).IsNoSpace());
  EXPECT_EQ(FilesWith(".sst"), tables);
  db.reset();
  ExpectAfterRestart({});
}

}  // namespace
}  // namespace etalon::store
