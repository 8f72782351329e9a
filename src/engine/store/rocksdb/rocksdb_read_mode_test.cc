// What each read mode may do with the disk, the block cache and file descriptors.
#include <chrono>
#include <filesystem>
#include <iterator>
#include <string>
#include <thread>
#include <utility>

#include "engine/store/delta/delta.h"
#include "engine/store/rocksdb/rocksdb_block_cache.h"
#include "engine/store/testing/rocksdb_fixture.h"
#include "engine/store/testing/tables.h"

namespace etalon::store {
namespace {

class ReadModeTest : public RocksDbStoreTest {
 protected:
  static constexpr int kRecords = 4000;

  static std::string KeyAt(std::uint64_t number) { return "k" + std::to_string(10'000 + number); }

  // Writes every `step`-th record.
  void Fill(int step, std::size_t value_bytes = 1000) {
    Batch batch;
    for (int i = 0; i < kRecords; i += step) batch.Put(KeyAt(i), Noise(value_bytes));
    Apply(batch, &model_);
    MustWrite(harness_, *store_, std::move(batch));
    ASSERT_TRUE(Checkpoint().ok());
  }
  // Gives the tables of the first Fill a size of 128 KiB. They have no summary.
  void CutIntoTables() {
    store_.reset();
    ASSERT_TRUE(CompactIntoTables(dir(), 128U << 10).ok());
    ASSERT_TRUE(Reopen().ok());
  }
  // A compaction would drop tombstones, and replace cached blocks with ones that are not.
  void KeepTables() {
    RocksDbOptions options = harness_.SmallOptions();
    options.auto_compactions = false;
    options.idle_after = Duration::zero();
    ASSERT_TRUE(ReopenWith(options).ok());
  }
  // Reads up to 20 records, and returns whether it could. What it reads must be right.
  bool ScanFrom(const std::string& key, ReadMode mode) {
    const auto it = store_->NewSnapshot()->Iterate(key, "", mode);
    auto expected = model_.lower_bound(key);
    for (int i = 0; i < 20 && expected != model_.end(); ++i, ++expected, it->Next()) {
      if (!it->Valid()) {
        EXPECT_TRUE(IsWouldBlock(it->status())) << it->status().ToString();
        return false;
      }
      EXPECT_TRUE(it->key() == expected->first && it->value() == expected->second) << key;
    }
    return true;
  }

  Model model_;
};

TEST_F(ReadModeTest, ACachedReadIsRightOrWouldBlockAndTouchesNoFile) {
  Fill(1);
  CutIntoTables();
  Fill(2);
  Fill(3);
  // A stale record would come from a deeper level whose block is cached.
  KeepTables();
  Random random(3);
  int served = 0;
  int blocked = 0;
  for (int i = 0; i < 1000; ++i) {
    const std::string key = KeyAt(random.Below(kRecords));
    if (random.Chance(1, 2)) {
      ASSERT_TRUE(ScanFrom(key, ReadMode::kBlocking));
    }
    const std::uint64_t accesses = FaultyFs::TableAccesses();
    ++(ScanFrom(key, ReadMode::kCached) ? served : blocked);
    const Walk back{"", key + '5', ReadMode::kCached, /*reverse=*/true};
    ExpectRecords(*Iterate(*store_->NewSnapshot(), back), model_, back, 20);
    const auto value = store_->Read(key, ReadMode::kCached);
    ASSERT_TRUE(value.ok() ? *value == model_.at(key) : IsWouldBlock(value.status()));
    EXPECT_GT(store_->ApproximateBytes(key, ""), 0U);
    ASSERT_EQ(FaultyFs::TableAccesses(), accesses);
  }
  EXPECT_GT(served, 100);
  EXPECT_GT(blocked, 100);
  EXPECT_TRUE(store_->Health().ok());
  EXPECT_GT(Gauge("cache_hits"), 0);
  EXPECT_GT(Gauge("cache_misses"), 0);
}

TEST_F(ReadModeTest, ACachedScanDoesNotStepOverVeryManyDeletedKeys) {
  KeepTables();
  Fill(1, 0);
  Batch batch;
  for (std::size_t i = 0; i <= 2 * kMaxCachedSkips; ++i) batch.Delete(KeyAt(i));
  Apply(batch, &model_);
  MustWrite(harness_, *store_, std::move(batch));
  for (const char* where : {"in memory", "in a table"}) {
    SCOPED_TRACE(where);
    // The scan fills the cache. Its shortcut reaches only later snapshots.
    auto snapshot = store_->NewSnapshot();
    EXPECT_TRUE(ScanFrom("", ReadMode::kBlocking));
    EXPECT_TRUE(IsWouldBlock(snapshot->Iterate("", "", ReadMode::kCached)->status()));
    EXPECT_TRUE(IsWouldBlock(
        snapshot->IterateReverse("", KeyAt(2 * kMaxCachedSkips), ReadMode::kCached)->status()));
    EXPECT_TRUE(snapshot->Iterate(KeyAt(2 * kMaxCachedSkips - 10), "", ReadMode::kCached)->Valid());
    EXPECT_TRUE(ScanFrom("", ReadMode::kCached));
    EXPECT_TRUE(ScanFrom(KeyAt(2 * kMaxCachedSkips - 10), ReadMode::kCached));
    ASSERT_TRUE(Checkpoint().ok());
    snapshot.reset();
    ASSERT_TRUE(Reopen().ok());
  }
}

TEST_F(ReadModeTest, ABulkScanReadsAheadAndLeavesHotBlocksCached) {
  Fill(1);
  KeepTables();
  for (int twice = 0; twice < 2; ++twice) ASSERT_TRUE(ScanFrom(KeyAt(7), ReadMode::kBlocking));
  const std::uint64_t accesses = FaultyFs::TableAccesses();
  int records = 0;
  for (auto it = store_->NewSnapshot()->Iterate("", "", ReadMode::kBulk); it->Valid(); it->Next()) {
    ++records;
  }
  EXPECT_EQ(records, kRecords);
  EXPECT_LT(FaultyFs::TableAccesses() - accesses, 50U) << "of about 1,000 blocks";
  EXPECT_TRUE(ScanFrom(KeyAt(7), ReadMode::kCached));
  EXPECT_LE(Gauge("cache_bytes"), Gauge("cache_limit_bytes"));
}

#ifdef ETALON_CACHE_DROPS_BULK_READS
TEST_F(ReadModeTest, ABulkReadLeavesNoDataInTheCache) {
  Fill(1);
  KeepTables();
  ASSERT_TRUE(ScanFrom(KeyAt(7), ReadMode::kBulk));
  EXPECT_FALSE(ScanFrom(KeyAt(7), ReadMode::kCached));
  ASSERT_TRUE(ScanFrom(KeyAt(7), ReadMode::kBlocking));
  ASSERT_TRUE(ScanFrom(KeyAt(7), ReadMode::kBulk));
  EXPECT_TRUE(ScanFrom(KeyAt(7), ReadMode::kCached));
}
#endif

TEST_F(ReadModeTest, ACachedRecordIsNotReturnedAfterItWasChanged) {
  Fill(1, 10);
  for (int i = 0; i < 3; ++i) ASSERT_EQ(store_->Get(KeyAt(i)).value(), model_.at(KeyAt(i)));
  Batch batch;
  batch.Put(KeyAt(0), "new");
  batch.Delete(KeyAt(1));
  batch.DeleteRange(KeyAt(2), KeyAt(3));
  MustWrite(harness_, *store_, std::move(batch));
  for (const char* where : {"in memory", "in tables"}) {
    EXPECT_EQ(store_->Get(KeyAt(0)).value(), "new") << where;
    EXPECT_EQ(store_->Get(KeyAt(1)).value(), std::nullopt) << where;
    EXPECT_EQ(store_->Get(KeyAt(2)).value(), std::nullopt) << where;
    ASSERT_TRUE(Checkpoint().ok());
  }
}

// With an upper bound, RocksDB 9 looks up blocks in the cache before it reads ahead.
TEST_F(ReadModeTest, ReadAheadInABoundedScanIsNotTakenForDamage) {
  Fill(1);
  for (const ReadMode mode : {ReadMode::kBlocking, ReadMode::kBulk}) {
    ASSERT_TRUE(ReopenWith(harness_.SmallOptions()).ok());
    const auto it = store_->NewSnapshot()->Iterate("", KeyAt(kRecords - 1), mode);
    int records = 0;
    for (; it->Valid(); it->Next()) ++records;
    EXPECT_TRUE(it->status().ok()) << it->status().ToString();
    EXPECT_EQ(records, kRecords - 1);
  }
}

TEST_F(ReadModeTest, OtherThreadsReadASnapshotWhileTheStoreChanges) {
  Fill(1, 100);
  ASSERT_TRUE(Put(KeyAt(0), model_[KeyAt(0)] = "in memory").ok());
  const auto snapshot = store_->NewSnapshot();
  const Model before = model_;
  const auto read = [&] { EXPECT_TRUE(Dump(*snapshot) == before); };
  std::thread first(read);
  std::thread second(read);
  Fill(2, 100);
  first.join();
  second.join();
}

TEST_F(ReadModeTest, TablesBeyondTheDescriptorLimitAreOpenedForEachRead) {
  const auto descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
  };
  Fill(1);
  CutIntoTables();
  store_.reset();
  const auto before = descriptors();
  RocksDbOptions options = harness_.SmallOptions();
  options.max_open_tables = 3;
  // A compaction would change the number of tables.
  options.auto_compactions = false;
  options.idle_after = Duration::zero();
  ASSERT_TRUE(ReopenWith(options).ok());
  ASSERT_GT(Gauge("tables"), 25);
  EXPECT_TRUE(Dump(*store_) == model_);
  // The store's own threads open tables for a moment too.
  auto kept = descriptors() - before;
  for (int attempt = 0; attempt < 3000 && kept >= 12; ++attempt) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    kept = descriptors() - before;
  }
  EXPECT_LT(kept, 12);

  const auto snapshot = store_->NewSnapshot();
  store_.reset();
  std::filesystem::remove_all(dir());
  const auto it = snapshot->NewIterator("", "");
  while (it->Valid()) it->Next();
  EXPECT_EQ(it->status().code(), Code::kAborted) << "the removal of a replaced store is no damage";
}

}  // namespace
}  // namespace etalon::store
