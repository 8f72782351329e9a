// What applications delete costs neither time in later reads nor space.
#include <rocksdb/sst_file_reader.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "engine/store/data_bytes.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"
#include "engine/store/rocksdb/rocksdb_idle_compactor.h"
#include "engine/store/testing/rocksdb_fixture.h"
#include "engine/store/testing/tables.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

class DeletionTest : public RocksDbStoreTest {
 protected:
  void SetUp() override {
    options_.auto_compactions = false;
    options_.idle_after = Duration::zero();
    options_.write_buffer_bytes = 16U << 20;
    Restart();
  }
  void Restart() {
    Commit();
    ASSERT_TRUE(ReopenWith(options_).ok());
  }
  void RestartWithIdleCompactions() {
    options_.idle_after = std::chrono::milliseconds(1);
    Restart();
  }
  void Write() {
    Apply(batch_, &model_);
    MustWrite(harness_, *store_, std::exchange(batch_, {}));
  }
  void Commit() {
    Write();
    ASSERT_TRUE(Checkpoint().ok());
  }
  void Fill(std::uint64_t from, std::uint64_t to, std::size_t bytes) {
    for (std::uint64_t i = from; i < to; ++i) batch_.Put(JobKey(i), Noise(bytes));
    Commit();
  }
  void ExpectShrinksTo(std::uint64_t bytes) {
    EXPECT_TRUE(BecomesTrue([&] { return TableBytes() < bytes && LiveDataBytes(*store_) < bytes; }))
        << TableBytes();
    EXPECT_TRUE(Dump(*store_) == model_);
  }
  std::uint64_t RangeTombstones() const {
    std::uint64_t count = 0;
    for (const std::string& path : FilesWith(".sst")) {
      rocksdb::SstFileReader reader{rocksdb::Options()};
      EXPECT_TRUE(reader.Open(path).ok());
      count += reader.GetTableProperties()->num_range_deletions;
    }
    return count;
  }

  RocksDbOptions options_ = harness_.SmallOptions();
  Batch batch_;
  Model model_;
};

struct QueueShape {
  bool reverse;
  bool descending;
  std::uint64_t queues;
  std::uint64_t backlog;
};

class QueueTest : public DeletionTest, public ::testing::WithParamInterface<QueueShape> {
 protected:
  static constexpr std::uint64_t kJobs = 6000;

  void Add() {
    const std::uint64_t job = added_++;
    batch_.Put(JobKey(GetParam().descending ? 99'999 - job : job, job % GetParam().queues), "job");
  }
  // Returns the number of deleted keys that it had to step over.
  std::uint64_t Take(std::uint64_t queue) {
    Write();
    const Walk walk{JobKey(0, queue), JobKey(100'000, queue), ReadMode::kBlocking,
                    GetParam().reverse};
    const auto it = Iterate(*store_->NewSnapshot(), walk);
    ExpectRecords(*it, model_, walk, 1);
    if (it->Valid()) batch_.Delete(std::string(it->key()));
    return it->skipped();
  }

  std::uint64_t added_ = 0;
};

TEST_P(QueueTest, ATakeStepsOverFewDeletedJobs) {
  while (added_ < GetParam().backlog) Add();
  std::uint64_t skipped = 0;
  for (std::uint64_t job = 0; job < kJobs && !HasFailure(); ++job) {
    // The changes stay frozen until the executor runs.
    if (job % 2000 == 500) store_->Checkpoint([](const Status&) {});
    if (job % 2000 == 1500) Commit();
    if (job == 4000) Restart();
    Add();
    skipped += Take(job % GetParam().queues);
  }
  EXPECT_GT(skipped, kJobs / 2) << "after the restart, each tombstone is read once";
  EXPECT_LT(skipped, 10 * kJobs);
}

INSTANTIATE_TEST_SUITE_P(
    Shapes, QueueTest,
    ::testing::Values(QueueShape{false, false, 1, 0}, QueueShape{false, false, 1, 3000},
                      QueueShape{true, true, 1, 3000}, QueueShape{true, false, 1, 10},
                      QueueShape{false, true, 1, 10}, QueueShape{false, false, 30, 300}));

TEST_F(DeletionTest, OtherThreadsReportShortcutsWhileTheKeysReturn) {
  for (std::uint64_t i = 0; i < 2000; ++i)
    i % 20 == 0 ? batch_.Put(JobKey(i), "") : batch_.Delete(JobKey(i));
  Commit();
  const auto snapshot = store_->NewSnapshot();
  std::thread reader([&snapshot, before = model_] {
    for (int i = 0; i < 30; ++i) EXPECT_TRUE(Dump(*snapshot) == before);
  });
  for (std::uint64_t i = 1; i <= 30; ++i) {
    batch_.Put(JobKey(61 * i), "back");
    i % 10 == 0 ? Commit() : Write();
    EXPECT_TRUE(Dump(*store_) == model_);
  }
  reader.join();
}

TEST_F(DeletionTest, OnlyLargeRecordRangesBecomeRangeTombstones) {
  Fill(0, 4000, 100);
  for (std::uint64_t i = 2000; i < 6000; i += 4) batch_.DeleteRange(JobKey(i), JobKey(i + 2));
  batch_.DeleteRange(JobKey(1000) + std::string(1U << 20, '\xff'), JobKey(1900));
  Commit();
  EXPECT_EQ(RangeTombstones(), 0U);
  batch_.DeleteRange(JobKey(0), JobKey(900));
  Restart();
  EXPECT_EQ(RangeTombstones(), 1U);
  EXPECT_TRUE(Dump(*store_) == model_);
}

TEST_F(DeletionTest, AnIdleStoreFreesAFewLargeRecordsAmongManySmallOnes) {
  RestartWithIdleCompactions();
  for (std::uint64_t i = 0; i < 5000; ++i) batch_.Put(JobKey(i), Noise(i % 100 == 0 ? 40'000 : 8));
  Commit();
  auto snapshot = store_->NewSnapshot();
  const Model before = model_;
  for (std::uint64_t i = 0; i < 5000; i += 100) batch_.Delete(JobKey(i));
  Commit();
  EXPECT_TRUE(Dump(*snapshot) == before);
  snapshot.reset();
  ExpectShrinksTo(200'000);
}

TEST_F(DeletionTest, AnIdleStoreFreesRecordsWithKeysThatAreTooLongToSample) {
  for (std::uint64_t i = 0; i < 500; ++i) batch_.Put(JobKey(i) + Noise(2000), "");
  Commit();
  for (const auto& record : model_) batch_.Delete(record.first);
  RestartWithIdleCompactions();
  ExpectShrinksTo(10'000);
}

TEST_F(DeletionTest, AnIdleStoreFreesRecordsAndRangesOfTablesWithAndWithoutSamples) {
  for (int variant = 0; variant < 4; ++variant) {
    SCOPED_TRACE(variant);
    options_.idle_after = Duration::zero();
    Restart();
    Fill(0, 1000, 1000);
    if (variant >= 2) {
      store_.reset();
      ASSERT_TRUE(CompactIntoTables(dir(), 128U << 10).ok());
      ASSERT_TRUE(Reopen().ok());
    }
    for (std::uint64_t i = 0; i < 1000; ++i) {
      if (i % 100 < 5) continue;
      variant % 2 == 0 ? batch_.Delete(JobKey(i)) : batch_.DeleteRange(JobKey(i), JobKey(i + 1));
    }
    RestartWithIdleCompactions();
    ExpectShrinksTo(80'000);
  }
}

class IdleFaultTest : public DeletionTest {
 protected:
  void SetUp() override {
    DeletionTest::SetUp();
    Fill(0, 1000, 1000);
    records_table_ = FilesWith(".sst").at(0);
    for (std::uint64_t i = 0; i < 1000; i += 2) batch_.Delete(JobKey(i));
    Commit();
  }
  void StopInTheCompaction() {
    harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
    RestartWithIdleCompactions();
    ASSERT_TRUE(BecomesTrue([this] { return FilesWith(".sst").size() > 2; }));
  }

  std::string records_table_;
};

TEST_F(IdleFaultTest, TheDiskFillsUp) {
  ASSERT_NO_FATAL_FAILURE(StopInTheCompaction());
  harness_.fs().SetFull(true);
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  ASSERT_TRUE(BecomesTrue([this] { return store_->Health().reason() == Reason::kDiskFull; }));
  harness_.fs().SetFull(false);
  EXPECT_TRUE(BecomesTrue([this] { return Checkpoint().ok(); }));
  ExpectShrinksTo(600'000);
}

TEST_F(IdleFaultTest, ACheckpointAndACrash) {
  ASSERT_NO_FATAL_FAILURE(StopInTheCompaction());
  Fill(0, 10, 10);
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  store_.reset();
  harness_.Crash();
  ASSERT_TRUE(ReopenWith(options_).ok());
  ExpectShrinksTo(600'000);
}

TEST_F(IdleFaultTest, ADamagedTableIsReportedAndKept) {
  FlipBit(records_table_, 500'000);
  RestartWithIdleCompactions();
  EXPECT_TRUE(BecomesTrue([this] { return store_->Damage().code() == Code::kDataLoss; }));
  FlipBit(records_table_, 500'000);
  ASSERT_TRUE(Reopen().ok());
  ExpectShrinksTo(600'000);
}

struct ManualClockEnv : rocksdb::EnvWrapper {
  using EnvWrapper::EnvWrapper;
  std::uint64_t NowNanos() override { return nanos; }

  std::atomic<std::uint64_t> nanos = 0;
};

// Drives the compactor step by step, to show what it leaves alone.
TEST_F(DeletionTest, IdleCompactionsWaitForWritesSnapshotsAndSpaceAndIgnoreSmallGains) {
  Fill(0, 1000, 1000);
  store_.reset();
  ManualClockEnv env(options_.env);
  rocksdb::Options rocks;
  rocks.env = &env;
  rocks.disable_auto_compactions = true;
  const auto catalog = TableCatalog::Install(rocks);
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(rocks, dir(), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  const auto erase = [&](std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) EXPECT_TRUE(db->Delete({}, JobKey(i)).ok());
    EXPECT_TRUE(db->Flush({}).ok());
    catalog->Refresh(*db);
  };
  const auto compacts = [&](std::uint64_t written) {
    constexpr Duration kIdleAfter = std::chrono::seconds(5);
    IdleCompactor compactor(*db, *catalog, 1, kIdleAfter);
    env.nanos += kIdleAfter.count();
    compactor.OnWritten(written);
    const auto tables = catalog->tables();
    compactor.Step(*tables);
    return catalog->tables() != tables;
  };
  erase(20);
  EXPECT_FALSE(compacts(0));
  const rocksdb::Snapshot* snapshot = db->GetSnapshot();
  erase(500);
  EXPECT_FALSE(compacts(0));
  db->ReleaseSnapshot(snapshot);
  EXPECT_FALSE(compacts(IdleCompactor::kBusyBytes));
  harness_.fs().SetRoom(400'000);
  EXPECT_FALSE(compacts(0));
  EXPECT_FALSE(harness_.fs().full());
  harness_.fs().SetRoom(10'000'000);
  EXPECT_TRUE(compacts(100));
}

}  // namespace
}  // namespace etalon::store
