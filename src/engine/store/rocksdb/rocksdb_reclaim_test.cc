// The disk space of deleted ranges comes back, and nothing else is lost.
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "engine/store/data_bytes.h"
#include "engine/store/rocksdb/rocksdb_reclaimer.h"
#include "engine/store/testing/rocksdb_fixture.h"
#include "engine/store/testing/tables.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

class ReclaimTest : public RocksDbStoreTest {
 protected:
  static constexpr int kRecords = 10'000;
  static constexpr double kBytes = kRecords * 200;

  // The records lie in about 15 tables of the last level.
  void SetUp() override {
    Batch batch;
    for (int i = 0; i < kRecords; ++i) batch.Put(KeyAt(i), Noise(200));
    Commit(std::move(batch));
    store_.reset();
    ASSERT_TRUE(CompactIntoTables(dir(), 128U << 10).ok());
    ASSERT_TRUE(ReopenWith(Options()).ok());
  }

  // Idle compactions would hide a failure of the mechanisms that are tested here.
  RocksDbOptions Options() {
    RocksDbOptions options = harness_.SmallOptions();
    options.idle_after = Duration::zero();
    return options;
  }

  // Evenly spread, like the keys of buckets.
  static std::string KeyAt(int number) {
    std::string key = DataRange().begin;
    PutBe32(&key, static_cast<std::uint32_t>(number));
    return key;
  }
  void Commit(Batch batch) {
    Apply(batch, &model_);
    MustWrite(harness_, *store_, std::move(batch));
    ASSERT_TRUE(Checkpoint().ok());
  }
  void Drop(int from, int to) {
    Batch batch;
    batch.DeleteRange(KeyAt(from), KeyAt(to));
    Commit(std::move(batch));
  }
  // Deletes 16 % of the records. No range covers a whole table, and level 0 does not fill up.
  void DropInStepsDuringTheDelay() {
    RocksDbOptions options = Options();
    options.reclaim_delay = std::chrono::hours(1);
    ASSERT_TRUE(ReopenWith(options).ok());
    for (int step = 1; step <= 8; ++step) {
      // Newer releases of RocksDB compact a table at once if it holds nothing but one range.
      Batch batch;
      for (int from : {step * 1000, step * 1000 + 101}) {
        batch.DeleteRange(KeyAt(from), KeyAt(from + 100));
      }
      Commit(std::move(batch));
      ASSERT_TRUE(
          BecomesTrue([&] { return Gauge("garbage_bytes") > (step - 0.5) * 0.02 * kBytes; }));
    }
  }
  // Deletes all records, which the compaction keeps for `snapshot`.
  void CompactGarbageIntoTheLastLevel(std::unique_ptr<Snapshot>& snapshot) {
    RocksDbOptions options = Options();
    options.write_buffer_bytes /= 2;  // This shrinks the level that the puts below must overfill.
    ASSERT_TRUE(ReopenWith(options).ok());
    const auto tables = FilesWith(".sst");
    snapshot = store_->NewSnapshot();
    Batch batch;
    batch.DeleteRange(KeyAt(0), KeyAt(kRecords));
    // These overfill the level above the last one.
    for (int i = 0; i < kRecords; i += 100) batch.Put(KeyAt(i), Noise(15'000));
    Commit(std::move(batch));
    ASSERT_TRUE(BecomesTrue([&] { return !std::filesystem::exists(tables.front()); }));
  }
  // The disk then counts as full, although it has ten times the space that the store takes.
  void ReserveAllFreeSpace() {
    harness_.fs().SetVolume(static_cast<std::int64_t>(10 * kBytes));
    store_->SetReserve(static_cast<std::uint64_t>(10 * kBytes));
  }
  bool IsCompacting() const {
    return static_cast<double>(FilesWith(".sst").size()) > Gauge("tables");
  }
  void ExpectShrinksTo(double share) {
    EXPECT_TRUE(BecomesTrue([&] { return static_cast<double>(TableBytes()) < share * kBytes; }))
        << TableBytes();
    EXPECT_TRUE(Dump(*store_) == model_);
  }
  // No compaction starts on a full disk, so `set_full` starts the fault during one.
  void ExpectShrinksAfterAFailedCompaction(const std::function<void(bool)>& set_full) {
    auto snapshot = store_->NewSnapshot();
    Drop(100, 500);
    const auto before = static_cast<double>(TableBytes());
    harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
    snapshot.reset();
    ASSERT_TRUE(BecomesTrue([this] { return IsCompacting(); }));
    set_full(true);
    harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
    ASSERT_TRUE(BecomesTrue([this] { return store_->Health().reason() == Reason::kDiskFull; }));
    set_full(false);
    ExpectShrinksTo(before / kBytes - 0.03);
  }

  Model model_;
};

TEST_F(ReclaimTest, WholeTablesGoWithoutACompactionAndNewerRecordsStay) {
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  Batch batch;
  batch.DeleteRange(KeyAt(100), KeyAt(kRecords - 100));
  batch.Put(KeyAt(kRecords / 2), "newer");
  Commit(std::move(batch));
  if (Reclaimer::kRemovesTables) ExpectShrinksTo(0.2);
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  ExpectShrinksTo(0.04);
  store_.reset();
  harness_.Crash();
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(Dump(*store_) == model_);
}

TEST_F(ReclaimTest, CompactionsWaitForFurtherDeletionsUntilTheDiskIsShortOfSpace) {
  ASSERT_NO_FATAL_FAILURE(DropInStepsDuringTheDelay());
  store_->SetReserve(static_cast<std::uint64_t>(kBytes / 2));
  EXPECT_GT(TableBytes(), kBytes);
  harness_.fs().SetRoom(static_cast<std::int64_t>(kBytes));
  ExpectShrinksTo(0.95);
}

TEST_F(ReclaimTest, AFullDiskEndsTheDelay) {
  ASSERT_NO_FATAL_FAILURE(DropInStepsDuringTheDelay());
  ReserveAllFreeSpace();
  ExpectShrinksTo(0.95);
}

TEST_F(ReclaimTest, LiveDataBytesExcludesGarbage) {
  ASSERT_NO_FATAL_FAILURE(DropInStepsDuringTheDelay());
  EXPECT_NEAR(static_cast<double>(LiveDataBytes(*store_)) / static_cast<double>(TableBytes()), 0.84,
              0.03);
}

TEST_F(RocksDbStoreTest, ACheckpointOfCompressibleRecordsKeepsTheirEstimatedSize) {
  const auto write = [&](const std::string& prefix) {
    Batch batch;
    for (int i = 0; i < 200; ++i) {
      std::string value = Noise(250);
      value += value;
      batch.Put(DataRange().begin + prefix + std::to_string(i), value + value);
    }
    MustWrite(harness_, *store_, std::move(batch));
  };
  write("a");
  ASSERT_TRUE(Checkpoint().ok());
  write("b");
  const auto estimated = static_cast<double>(LiveDataBytes(*store_));
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_NEAR(estimated / static_cast<double>(LiveDataBytes(*store_)), 1, 0.05);
}

TEST_F(ReclaimTest, LiveDataBytesFallsBeforeTheCheckpointAndCountsNothingTwice) {
  ASSERT_NO_FATAL_FAILURE(DropInStepsDuringTheDelay());
  const auto all = static_cast<double>(TableBytes());
  const auto live = [&] { return static_cast<double>(LiveDataBytes(*store_)) / all; };
  // These overlap each other and four of the earlier steps.
  for (const auto& [from, to] : {std::pair(2000, 3000), {500, 4500}, {1000, 4000}}) {
    Batch batch;
    batch.DeleteRange(KeyAt(from), KeyAt(to));
    MustWrite(harness_, *store_, std::move(batch));
  }
  EXPECT_NEAR(live(), 0.52, 0.03);
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_NEAR(live(), 0.52, 0.03);
}

TEST_F(ReclaimTest, CompactionsStartAfterTheDelayWithoutFurtherWrites) {
  RocksDbOptions options = Options();
  options.reclaim_delay = std::chrono::milliseconds(200);
  ASSERT_TRUE(ReopenWith(options).ok());
  const auto before = static_cast<double>(TableBytes());
  Drop(100, 500);
  ExpectShrinksTo(before / kBytes - 0.03);
}

TEST_F(ReclaimTest, ASnapshotKeepsItsRecordsUntilItEnds) {
  auto snapshot = store_->NewSnapshot();
  const Model before = model_;
  Drop(0, kRecords);
  ASSERT_TRUE(BecomesTrue([this] { return Gauge("garbage_bytes") > 0.9 * kBytes; }));
  EXPECT_TRUE(Dump(*snapshot) == before);
  snapshot.reset();
  ExpectShrinksTo(0.01);
}

// On a full disk, deletes are the only writes.
TEST_F(ReclaimTest, DeletedRecordsFreeTheirSpaceWithoutFurtherWrites) {
  Batch batch;
  for (int i = 0; i < kRecords; i += 5) batch.Delete(KeyAt(i));
  Commit(std::move(batch));
  const std::uint64_t before = TableBytes();
  ReserveAllFreeSpace();
  EXPECT_TRUE(BecomesTrue([&] {
    EXPECT_TRUE(Checkpoint().ok());  // It lets the core executor run.
    return TableBytes() < before / 100 * 85;
  })) << TableBytes();
  EXPECT_TRUE(Dump(*store_) == model_);
}

TEST_F(ReclaimTest, DeletedRecordsAreNotCompactedWithoutSpaceForIt) {
  Batch batch;
  for (int i = 0; i < kRecords; i += 5) batch.Delete(KeyAt(i));
  Commit(std::move(batch));
  // This is enough for RocksDB's file of options and for the tombstones, but not for a table.
  harness_.fs().SetVolume(64 << 10);
  store_->SetReserve(64 << 10);
  ASSERT_TRUE(BecomesTrue([this] { return Gauge("level0_files") == 0; }));
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(Checkpoint().ok());
  EXPECT_GT(harness_.fs().TakeLeastRoom(), 0);
}

TEST_F(ReclaimTest, ContinuesAfterARestart) {
  auto snapshot = store_->NewSnapshot();
  Drop(0, kRecords / 2);
  store_.reset();
  snapshot.reset();
  ASSERT_GT(TableBytes(), kBytes);
  ASSERT_TRUE(Reopen().ok());
  ExpectShrinksTo(0.56);
}

TEST_F(ReclaimTest, ContinuesAfterTheDiskWasFull) {
  ExpectShrinksAfterAFailedCompaction([this](bool full) { harness_.fs().SetFull(full); });
}

// RocksDB stops deleting files after such a failure, and no checkpoint follows here.
TEST_F(ReclaimTest, ContinuesAfterTheManifestFoundNoSpace) {
  ExpectShrinksAfterAFailedCompaction(
      [this](bool full) { harness_.fs().FailSyncs(full ? "MANIFEST" : "", 0); });
}

TEST_F(ReclaimTest, ThousandsOfRangesThatAreDeletedDuringACompaction) {
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  Drop(100, 500);
  Batch batch;
  for (int i = 1000; i < kRecords; i += 2) batch.DeleteRange(KeyAt(i), KeyAt(i + 1));
  Commit(std::move(batch));
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  ExpectShrinksTo(0.58);
}

// RocksDB compacts such tables by itself only after a further write.
TEST_F(ReclaimTest, RecordsThatACompactionKeptForASnapshot) {
  std::unique_ptr<Snapshot> snapshot;
  ASSERT_NO_FATAL_FAILURE(CompactGarbageIntoTheLastLevel(snapshot));
  snapshot.reset();
  ExpectShrinksTo(0.8);
}

TEST_F(ReclaimTest, LiveDataBytesFallsWhileTheReclaimerWaitsForACompaction) {
  std::unique_ptr<Snapshot> snapshot;
  ASSERT_NO_FATAL_FAILURE(CompactGarbageIntoTheLastLevel(snapshot));
  ASSERT_TRUE(BecomesTrue([this] { return !IsCompacting(); }));
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  snapshot.reset();
  EXPECT_TRUE(BecomesTrue([this] { return IsCompacting(); }));
  Batch batch;
  for (int i = 0; i < kRecords / 5; ++i) batch.Put(KeyAt(kRecords + i), Noise(200));
  Commit(std::move(batch));
  Drop(0, 2 * kRecords);
  EXPECT_LT(LiveDataBytes(*store_), 0.02 * kBytes);
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
}

TEST_F(ReclaimTest, RecordsThatArriveAfterTheDeletionOfAnEmptyRangeAreNoGarbage) {
  Batch batch;
  batch.DeleteRange(KeyAt(kRecords), KeyAt(2 * kRecords));
  for (int i = 0; i < 1000; ++i) batch.Put(KeyAt(kRecords + i), Noise(200));
  Commit(std::move(batch));
  // The snapshot keeps this garbage, so the gauge shows it alone.
  const auto snapshot = store_->NewSnapshot();
  Drop(100, 150);
  ASSERT_TRUE(BecomesTrue([this] { return Gauge("garbage_bytes") > 0; }));
  EXPECT_NEAR(Gauge("garbage_bytes"), 50 * 200, 2000);
}

}  // namespace
}  // namespace etalon::store
