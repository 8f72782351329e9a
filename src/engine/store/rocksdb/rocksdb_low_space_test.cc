// A store on a volume that it has filled: compactions never run out of space, and deletes free
// some.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/testing/rocksdb_fixture.h"
#include "engine/store/testing/tables.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

class LowSpaceTest : public RocksDbStoreTest {
 protected:
  static constexpr std::int64_t kVolume = 6 << 20;
  static constexpr std::int64_t kReserve = 512 << 10;
  static constexpr std::uint32_t kRecordsPerCheckpoint = 64;

  // Idle compactions would hide a failure of the other mechanisms.
  RocksDbOptions Options() {
    RocksDbOptions options = harness_.SmallOptions();
    options.idle_after = Duration::zero();
    return options;
  }
  void Open(const RocksDbOptions& options) {
    ASSERT_TRUE(ReopenWith(options).ok());
    store_->SetReserve(kReserve);
  }
  std::int64_t FreeBytes() {
    std::uint64_t free = 0;
    EXPECT_TRUE(harness_.fs().GetFreeSpace(dir(), {}, &free, nullptr).ok());
    return static_cast<std::int64_t>(free);
  }
  // Every checkpoint covers the whole range of keys, and has metadata.
  static std::string KeyAt(std::uint32_t position) {
    std::string key = DataRange().begin;
    PutBe32(&key, position);
    return key;
  }
  void Commit(Batch batch) {
    batch.Put(kIndexKey, "");
    Apply(batch, &model_);
    MustWrite(harness_, *store_, std::move(batch));
    const Status status = Checkpoint();
    ASSERT_TRUE(status.ok()) << status.ToString();
  }
  void WriteRecords() {
    Batch batch;
    for (std::uint32_t i = 0; i < kRecordsPerCheckpoint; ++i) {
      batch.Put(KeyAt(static_cast<std::uint32_t>(random_.Next())), Noise(1000));
    }
    Commit(std::move(batch));
  }
  // Writes as the store's owner would: it follows the store's pressure, and stops at the reserve.
  void Fill() {
    harness_.fs().SetVolume(kVolume);
    ASSERT_NO_FATAL_FAILURE(Open(Options()));
    while (FreeBytes() >= kReserve) {
      ASSERT_NO_FATAL_FAILURE(WriteRecords());
      ASSERT_TRUE(BecomesTrue([this] { return Gauge("level0_files") <= 12; }));
    }
    ASSERT_GT(std::ssize(model_) * 1000, (kVolume - 2 * kReserve) * 8 / 10);
  }
  void ExpectWritesResume() {
    EXPECT_TRUE(BecomesTrue([this] { return FreeBytes() >= 3 * kReserve; })) << FreeBytes();
    EXPECT_GT(harness_.fs().TakeLeastRoom(), kReserve / 4);
    EXPECT_TRUE(store_->Health().ok()) << store_->Health().ToString();
    EXPECT_TRUE(Dump(*store_) == model_);
  }
  bool HasOwnCompactions() const {
    std::vector<std::string> files = FilesWith("OPTIONS-");
    std::erase_if(files, [](const std::string& path) { return path.ends_with("tmp"); });
    std::ifstream file(*std::max_element(files.begin(), files.end()));
    return std::string(std::istreambuf_iterator<char>(file), {})
               .find("disable_auto_compactions=false") != std::string::npos;
  }

  Random random_{3};
  Model model_;
};

TEST_F(LowSpaceTest, AFullVolumeTakesDeletesForeverAlsoAfterARestart) {
  ASSERT_NO_FATAL_FAILURE(Fill());
  for (int checkpoint = 1; checkpoint <= 100; ++checkpoint) {
    if (checkpoint == 50) {
      ASSERT_NO_FATAL_FAILURE(Open(Options()));
    }
    Batch batch;
    batch.Delete(KeyAt(0));
    ASSERT_NO_FATAL_FAILURE(Commit(std::move(batch)));
    ASSERT_TRUE(store_->Health().ok()) << store_->Health().ToString();
  }
  EXPECT_TRUE(BecomesTrue([this] { return Gauge("level0_files") < 12; }));
  EXPECT_GT(harness_.fs().TakeLeastRoom(), kReserve / 4);
  EXPECT_TRUE(Dump(*store_) == model_);
}

TEST_F(LowSpaceTest, DeletedRecordsFreeTheirSpace) {
  ASSERT_NO_FATAL_FAILURE(Fill());
  Batch batch;
  for (const auto& [key, value] : model_) {
    if (random_.Chance(1, 3)) batch.Delete(key);
  }
  ASSERT_NO_FATAL_FAILURE(Commit(std::move(batch)));
  // The compactions that a full disk starts must go on until the owner accepts writes again.
  EXPECT_TRUE(BecomesTrue([this] { return FreeBytes() >= 2 * kReserve; })) << FreeBytes();
  // The rest is freed as on any other disk, once the store is idle.
  ASSERT_NO_FATAL_FAILURE(Open(harness_.SmallOptions()));
  ExpectWritesResume();
}

TEST_F(LowSpaceTest, NoCopyOfMetadataTakesTheSpaceOfARunningCompaction) {
  harness_.fs().SetVolume(kVolume);
  ASSERT_NO_FATAL_FAILURE(Open(Options()));
  store_->SetReserve(kVolume * 2 / 3);
  ASSERT_TRUE(BecomesTrue([this] { return !HasOwnCompactions(); }));
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  for (int i = 0; i < 20; ++i) WriteRecords();
  EXPECT_TRUE(BecomesTrue(
      [this] { return static_cast<double>(FilesWith(".sst").size()) > Gauge("tables"); }));
  const auto copies = std::ssize(FilesWith(".meta"));
  WriteRecords();
  std::string cursor;
  do {
    std::optional<Result<Store::Verified>> part;
    store_->Verify(cursor, kVolume, [&](Result<Store::Verified> got) { part = std::move(got); });
    harness_.RunUntil([&part] { return part.has_value(); });
    cursor = part->value().cursor;
  } while (!cursor.empty());
  EXPECT_GT(FreeBytes(), kVolume * 2 / 3);
  EXPECT_EQ(std::ssize(FilesWith(".meta")), copies);

  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  EXPECT_TRUE(BecomesTrue([this] {
    return FilesWith(".meta").size() == FilesWith(".sst").size() + FilesWith("MANIFEST").size();
  }));
}

// This is how buckets leave a full shard. No range covers a whole table.
TEST_F(LowSpaceTest, DeletedRangesFreeTheirSpace) {
  ASSERT_NO_FATAL_FAILURE(Fill());
  // No record above the last level then offers a place to cut the table of the deletions.
  store_.reset();
  ASSERT_TRUE(CompactIntoTables(dir(), kReserve / 8).ok());
  harness_.fs().SetVolume(kReserve);
  ASSERT_NO_FATAL_FAILURE(Open(Options()));
  constexpr std::uint32_t kStep = 1U << 24U;
  Batch batch;
  for (std::uint32_t i = 0; i < 256; ++i) {
    batch.DeleteRange(KeyAt(i * kStep), KeyAt(i * kStep + kStep / 3));
  }
  ASSERT_NO_FATAL_FAILURE(Commit(std::move(batch)));
  ExpectWritesResume();
}

TEST_F(LowSpaceTest, TablesWithAnotherLinkAreRewrittenOnlyIfLevel0FillsUp) {
  RocksDbOptions options = Options();
  options.auto_compactions = false;
  ASSERT_NO_FATAL_FAILURE(Open(options));
  for (int i = 0; i < 12; ++i) ASSERT_NO_FATAL_FAILURE(WriteRecords());
  const std::vector<std::string> linked = FilesWith(".sst");
  for (const std::string& path : linked) {
    std::filesystem::create_hard_link(path,
                                      harness_.root() / std::filesystem::path(path).filename());
  }
  harness_.fs().SetVolume(2 * kReserve);
  ASSERT_NO_FATAL_FAILURE(Open(Options()));
  const auto all_remain = [&] {
    return std::ranges::all_of(linked,
                               [](const auto& path) { return std::filesystem::exists(path); });
  };
  // Eleven tables are in level 0 already.
  for (int i = 0; i < 21; ++i) {
    ASSERT_TRUE(all_remain()) << i;
    harness_.fs().SetVolume(2 * kReserve);
    ASSERT_NO_FATAL_FAILURE(WriteRecords());
  }
  EXPECT_TRUE(BecomesTrue([&] { return !all_remain(); }));
}

TEST_F(LowSpaceTest, OverwritesDoNotFillTheVolume) {
  ASSERT_NO_FATAL_FAILURE(Fill());
  harness_.fs().SetVolume(FreeBytes() + 3 * kReserve);
  random_ = Random(3);
  for (std::int64_t written = 0; written < kVolume / 2000; written += kRecordsPerCheckpoint) {
    ASSERT_TRUE(BecomesTrue([this] { return FreeBytes() >= kReserve; }));
    ASSERT_NO_FATAL_FAILURE(WriteRecords());
  }
  EXPECT_GT(harness_.fs().TakeLeastRoom(), 0);
  EXPECT_TRUE(Dump(*store_) == model_);
}

TEST_F(LowSpaceTest, RocksDbCompactsAgainOnceTheVolumeHasGrown) {
  harness_.fs().SetVolume(kReserve);
  ASSERT_NO_FATAL_FAILURE(Open(Options()));
  EXPECT_TRUE(BecomesTrue([this] { return !HasOwnCompactions(); }));
  harness_.fs().SetVolume(kVolume);
  EXPECT_TRUE(BecomesTrue([this] { return HasOwnCompactions(); }));
}

TEST_F(LowSpaceTest, AVolumeThatOverstatesItsSpaceIsNotFilledAgainAndAgain) {
  RocksDbOptions options = Options();
  options.auto_compactions = false;
  ASSERT_NO_FATAL_FAILURE(Open(options));
  for (int i = 0; i < 16; ++i) ASSERT_NO_FATAL_FAILURE(WriteRecords());
  harness_.fs().SetVolume(kReserve, /*overstated=*/100 * kVolume);
  ASSERT_NO_FATAL_FAILURE(Open(Options()));
  EXPECT_TRUE(BecomesTrue([this] { return Gauge("level0_files") < 12; }));
  EXPECT_LE(harness_.fs().TakeLeastRoom(), 0) << "no compaction has failed";
  EXPECT_TRUE(BecomesTrue([this] { return Checkpoint().ok() && store_->Health().ok(); }));
  EXPECT_TRUE(Dump(*store_) == model_);
}

TEST_F(LowSpaceTest, SmallCompactionsKeepEveryRecordAndSnapshotThroughCrashes) {
  for (int life = 0; life < 4; ++life) {
    harness_.fs().SetVolume(kReserve + kReserve / 2);
    ASSERT_NO_FATAL_FAILURE(Open(Options()));
    ASSERT_TRUE(Dump(*store_) == model_) << "life " << life;
    std::deque<std::pair<std::unique_ptr<Snapshot>, Model>> snapshots;
    for (int step = 0; step < 20; ++step) {
      harness_.fs().SetVolume(kReserve + kReserve / 2);
      ASSERT_NO_FATAL_FAILURE(WriteRecords());
      Batch batch;
      const auto from = static_cast<std::uint32_t>(random_.Below(3U << 30U));
      batch.DeleteRange(KeyAt(from), KeyAt(from + (1U << random_.Between(20U, 29U))));
      batch.Put(KeyAt(from + static_cast<std::uint32_t>(random_.Below(2))), "newer");
      batch.Delete(std::next(model_.begin(), std::ssize(model_) / 2)->first);
      ASSERT_NO_FATAL_FAILURE(Commit(std::move(batch)));
      if (random_.Chance(1, 4)) snapshots.emplace_back(store_->NewSnapshot(), model_);
      if (snapshots.size() < 2) continue;
      ASSERT_TRUE(Dump(*snapshots.front().first) == snapshots.front().second);
      snapshots.pop_front();
    }
    snapshots.clear();
    ASSERT_FALSE(HasOwnCompactions());
    store_.reset();
    harness_.Crash();
  }
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(Dump(*store_) == model_);
}

}  // namespace
}  // namespace etalon::store
