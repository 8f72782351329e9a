// Sorted runs go straight into the deepest level.
#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table_properties.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/testing/rocksdb_fixture.h"
#include "env/posix/becomes_true.h"

namespace etalon::store {
namespace {

class BulkTest : public RocksDbStoreTest {
 protected:
  static constexpr int kRecordsPerRun = 100;

  static std::string KeyAt(int number) { return "k" + std::to_string(100'000 + number); }

  // As the target of a transfer does: a run, a forwarded write below it, and the applied index.
  void WriteRun() {
    SortedRun run;
    for (int i = 0; i < kRecordsPerRun; ++i) run.Add(KeyAt(next_++), Noise(200));
    Batch batch;
    batch.PutRun(std::move(run));
    batch.Put(KeyAt(0), Noise(10));
    Write(std::move(batch));
  }
  void Write(Batch batch) {
    batch.Put(kIndexKey, Noise(8));
    Apply(batch, &model_);
    MustWrite(harness_, *store_, std::move(batch));
  }

  // The store must be closed, or its compactions stuck.
  rocksdb::LiveFileMetaData TableOfLatestRun() const {
    rocksdb::DB* opened = nullptr;
    EXPECT_TRUE(rocksdb::DB::OpenForReadOnly({}, dir(), &opened).ok());
    const std::unique_ptr<rocksdb::DB> db(opened);
    std::vector<rocksdb::LiveFileMetaData> files;
    db->GetLiveFilesMetaData(&files);
    for (const rocksdb::LiveFileMetaData& file : files) {
      if (file.smallestkey == KeyAt(next_ - kRecordsPerRun)) return file;
    }
    return {};
  }

  // Writes a bulk table of 1,000 values. Those in [from, to) end in `text_bytes` of text.
  rocksdb::TableProperties BulkTableWithTextIn(int from, int to, std::size_t text_bytes = 1000,
                                               std::size_t bytes = 1000) {
    harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
    SortedRun run;
    for (int i = 0; i < 1000; ++i) {
      run.Add(KeyAt(i), from <= i && i < to
                            ? Noise(bytes - text_bytes) + std::string(text_bytes, 't')
                            : Noise(bytes));
    }
    Batch batch;
    batch.PutRun(std::move(run));
    Write(std::move(batch));
    EXPECT_TRUE(Checkpoint().ok());
    EXPECT_TRUE(Dump(*store_) == model_);
    rocksdb::TableProperties largest;
    for (const auto& path : FilesWith(".sst")) {
      rocksdb::SstFileReader reader({});
      if (!reader.Open(path).ok()) continue;  // The output of the stuck compaction is empty.
      const auto table = reader.GetTableProperties();
      if (table->num_entries > largest.num_entries) largest = *table;
    }
    harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
    return largest;
  }

  Model model_;
  int next_ = 0;
};

TEST_F(BulkTest, ARunIntoADeletedRangeNeedsNoCompaction) {
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  Batch batch;
  batch.DeleteRange("k", "l");
  Write(std::move(batch));
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(Checkpoint().ok());
    WriteRun();
  }
  ASSERT_TRUE(Checkpoint().ok());
  const rocksdb::LiveFileMetaData table = TableOfLatestRun();
  EXPECT_EQ(table.level, 6);
  EXPECT_EQ(table.largest_seqno, 0U);
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(Dump(*store_) == model_);
}

TEST_F(BulkTest, RandomValuesAreNotCompressed) {
  EXPECT_EQ(BulkTableWithTextIn(0, 0).compression_name, "NoCompression");
}

TEST_F(BulkTest, ACompressibleTenthNearTheEndIsCompressed) {
  const rocksdb::TableProperties table = BulkTableWithTextIn(800, 900);
  EXPECT_EQ(table.compression_name, "LZ4");
  EXPECT_LT(table.data_size, table.raw_value_size / 100 * 95);
}

TEST_F(BulkTest, LargeValuesWithARandomStartAreCompressed) {
  EXPECT_EQ(BulkTableWithTextIn(0, 1000, 8000, 20'000).compression_name, "LZ4");
}

TEST_F(BulkTest, RangeDeletionsAlwaysGetASequenceNumber) {
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  Write(One("j", "a record that is deleted"));
  ASSERT_TRUE(Checkpoint().ok());
  Batch batch;
  batch.DeleteRange("j", "l");
  Write(std::move(batch));
  WriteRun();
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_GT(TableOfLatestRun().smallest_seqno, 0U);
}

TEST_F(BulkTest, OlderSnapshotsDoNotSeeARun) {
  WriteRun();
  ASSERT_TRUE(Checkpoint().ok());
  const Model before = model_;
  const std::unique_ptr<Snapshot> snapshot = store_->NewSnapshot();
  for (int i = 0; i < 2; ++i) {
    WriteRun();
    ASSERT_TRUE(Checkpoint().ok());
    EXPECT_TRUE(Dump(*snapshot) == before);
  }
}

TEST_F(BulkTest, ACompactionOpensTheGapInATableThatSpansIt) {
  Write(One("z", "the key of another bucket"));
  ASSERT_TRUE(Checkpoint().ok());
  // Each of these puts two tables into level 0, where the twelfth one starts a compaction.
  for (int i = 0; i < 6; ++i) {
    WriteRun();
    ASSERT_TRUE(Checkpoint().ok());
  }
  ASSERT_TRUE(BecomesTrue([this] { return Gauge("level0_files") < 12; }));
  WriteRun();
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_TRUE(Dump(*store_) == model_);
  store_.reset();
  EXPECT_EQ(TableOfLatestRun().level, 6);
}

TEST_F(BulkTest, AFullDiskLeavesAllTablesOfACheckpointOrNone) {
  WriteRun();
  ASSERT_TRUE(Checkpoint().ok());
  Model durable = model_;
  int failures = 0;
  for (std::int64_t room = 0; room < 28'000; room += 700) {
    WriteRun();
    harness_.fs().SetRoom(room);
    const bool written = Checkpoint().ok();
    store_.reset();
    harness_.fs().SetFull(false);
    harness_.Crash();
    ASSERT_TRUE(Reopen().ok());
    EXPECT_TRUE(FilesWith("CHECKPOINT").empty());
    const Model found = Dump(*store_);
    ASSERT_TRUE(found == model_ || (!written && found == durable)) << room;
    failures += written ? 0 : 1;
    durable = model_ = found;
  }
  EXPECT_GT(failures, 5);
}

}  // namespace
}  // namespace etalon::store
