#include "engine/store/testing/layered_store.h"

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "common/check.h"
#include "engine/store/testing/tables.h"

namespace etalon::store {
namespace {

constexpr char kLayeredDir[] = "layered";
constexpr std::size_t kLayeredValueBytes = 200;
constexpr std::uint64_t kLayeredTableBytes = 14'000;
// Every block but the last one of a table is larger than this.
constexpr std::uint64_t kFaultSpacing = 3'500;

void MustSucceed(const rocksdb::Status& status) { ETALON_CHECK(status.ok(), status.ToString()); }

void WriteThrough(rocksdb::DB& db, Batch& batch, Model* model) {
  for (const Batch::Op& op : batch.ops()) {
    switch (op.kind) {
      case Batch::Kind::kPut:
        MustSucceed(db.Put({}, op.key, op.value));
        break;
      case Batch::Kind::kDelete:
        MustSucceed(db.Delete({}, op.key));
        break;
      case Batch::Kind::kDeleteRange:
        MustSucceed(db.DeleteRange({}, db.DefaultColumnFamily(), op.key, op.value));
        break;
    }
  }
  Apply(batch, model);
  batch.clear();
}

// Level 0 gets one more table; a deeper level gets all of level 0, cut into small tables.
void FlushToLevel(rocksdb::DB& db, int level) {
  MustSucceed(db.Flush({}));
  if (level == 0) return;
  rocksdb::ColumnFamilyMetaData all;
  db.GetColumnFamilyMetaData(&all);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kLZ4Compression;
  options.output_file_size_limit = kLayeredTableBytes;
  MustSucceed(db.CompactFiles(options, {all.levels.at(0).files.at(0).name}, level));
}

// Returns whether the reader failed.
bool ExpectCompleteOrLoss(const std::string& path, const LayeredStore::Reader& reader,
                          const LayeredStore::Output& whole) {
  LayeredStore::Output output;
  const Status status = reader(output);
  const auto wrong = std::mismatch(output.begin(), output.end(), whole.begin(), whole.end()).first;
  EXPECT_TRUE(wrong == output.end()) << "piece " << (wrong - output.begin()) << " is wrong";
  if (status.ok()) {
    EXPECT_EQ(output.size(), whole.size()) << "the status is OK";
    return false;
  }
  EXPECT_EQ(status.code(), Code::kDataLoss) << status.ToString();
  EXPECT_NE(status.message().find(path), std::string::npos) << status.ToString();
  return true;
}

}  // namespace

LayeredStore::LayeredStore(KeyOf key_of, bool copies) : key_of_(std::move(key_of)) {
  WriteTables();
  RocksDbOptions options = harness_.SmallOptions();
  options.block_cache_bytes = 0;
  options.auto_compactions = false;  // Newer releases of RocksDB would empty level 5.
  options.copy_table_metadata = copies;
  options.idle_after = Duration::zero();
  harness_.UseFactory(NewRocksDbFactory(harness_.executor(), std::move(options)));
  const Status opened = Reopen();
  ETALON_CHECK(opened.ok(), opened.ToString());
}

Status LayeredStore::Reopen() {
  Close();
  ETALON_ASSIGN_OR_RETURN(store_, harness_.factory().Open(kLayeredDir, OpenMode::kExisting));
  return OkStatus();
}

Status LayeredStore::Checkpoint() {
  std::optional<Status> result;
  store_->Checkpoint([&result](Status status) { result = std::move(status); });
  harness_.RunUntil([&result] { return result.has_value(); });
  return *result;
}

void LayeredStore::PutEvery(int step, int first, Batch& batch) {
  for (int i = first; i < kKeys; i += step) {
    std::string value;
    PutBe32(&value, kLayeredValueBytes - 4);
    while (value.size() < kLayeredValueBytes) PutBe64(&value, random_.Next());
    value.resize(kLayeredValueBytes);
    batch.Put(key_of_(i), std::move(value));
  }
}

// The store cuts tables at 64 MiB, so RocksDB is used directly to get small ones.
void LayeredStore::WriteTables() {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.disable_auto_compactions = true;
  options.compression = rocksdb::kLZ4Compression;
  rocksdb::BlockBasedTableOptions format;
  format.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  format.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  format.partition_filters = true;
  format.metadata_block_size = 32;  // Even these tables get several partitions.
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(format));
  rocksdb::DB* opened = nullptr;
  MustSucceed(rocksdb::DB::Open(options, harness_.root() + '/' + kLayeredDir, &opened));
  const std::unique_ptr<rocksdb::DB> db(opened);

  Batch batch;
  PutEvery(1, 0, batch);
  WriteThrough(*db, batch, &model_);
  FlushToLevel(*db, 6);
  {
    PutEvery(2, 0, batch);
    WriteThrough(*db, batch, &model_);
    // The snapshot keeps several blocks of deleted records in the level of their range deletion.
    const rocksdb::ManagedSnapshot snapshot(db.get());
    batch.DeleteRange(key_of_(20), key_of_(110));
    for (int i = 201; i < kKeys; i += 14) batch.Delete(key_of_(i));
    WriteThrough(*db, batch, &model_);
    FlushToLevel(*db, 5);
  }
  // Newer records lie inside the range deletions of their own table and of the level below.
  batch.DeleteRange(key_of_(165), key_of_(200));
  PutEvery(3, 0, batch);
  WriteThrough(*db, batch, &model_);
  FlushToLevel(*db, 0);
  // A range deletion follows each of these records, so RocksDB seeks right after a block ends.
  for (int i = 202; i < kKeys; i += 4) batch.DeleteRange(key_of_(i), key_of_(i + 1));
  PutEvery(4, 1, batch);
  WriteThrough(*db, batch, &model_);
  FlushToLevel(*db, 0);

  rocksdb::TablePropertiesCollection properties;
  MustSucceed(db->GetPropertiesOfAllTables(&properties));
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  for (const rocksdb::LiveFileMetaData& file : files) {
    const std::string path = file.db_path + file.name;
    tables_.push_back({path, file.level, properties.at(path)->data_size});
  }
}

void LayeredStore::WriteWithoutCheckpoint() {
  Batch batch;
  batch.DeleteRange(key_of_(100), key_of_(125));
  batch.DeleteRange(key_of_(350), key_of_(360));
  PutEvery(7, 2, batch);
  for (int i = 5; i < kKeys; i += 11) batch.Delete(key_of_(i));
  Apply(batch, &model_);
  MustWrite(harness_, *store_, std::move(batch));
}

LayeredStore::Output LayeredStore::ExpectCompleteOrError(const Reader& reader) {
  Output whole;
  const Status healthy = reader(whole);
  EXPECT_TRUE(healthy.ok()) << healthy.ToString();
  int failures = 0;
  for (const Table& table : tables_) {
    for (std::uint64_t next = 0; next < table.data_bytes + kFaultSpacing; next += kFaultSpacing) {
      const std::uint64_t offset = std::min(next, table.data_bytes - 1);
      SCOPED_TRACE(::testing::Message()
                   << table.path << " in level " << table.level << ", offset " << offset);
      store_->ForgetDamage();  // A damaged store does not read ahead.
      FlipBit(table.path, offset);
      failures += ExpectCompleteOrLoss(table.path, reader, whole) ? 1 : 0;
      FlipBit(table.path, offset);
      for (const int times : {1, std::numeric_limits<int>::max()}) {
        if (times == 1) store_->ForgetDamage();
        harness_.fs().FailReads(table.path, offset, times);
        failures += ExpectCompleteOrLoss(table.path, reader, whole) ? 1 : 0;
        harness_.fs().FailReads(table.path, offset, 0);
      }
    }
  }
  EXPECT_GT(failures, 0) << "the reader met none of the faults";
  return whole;
}

}  // namespace etalon::store
