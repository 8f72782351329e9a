#include "engine/store/rocksdb/rocksdb_pacer.h"

#include <gtest/gtest.h>
#include <rocksdb/convenience.h>
#include <rocksdb/utilities/options_util.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/store/testing/rocksdb_harness.h"
#include "engine/store/testing/table_owner.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

class CompactionPacerTest : public ::testing::Test {
 protected:
  ~CompactionPacerTest() override { Resume(); }

  void Open(bool auto_compactions) {
    RocksDbOptions options = harness_.SmallOptions();
    options.auto_compactions = auto_compactions;
    options.compaction_threads = 1;
    options.write_buffer_bytes = 64U << 20U;
    options.pause_compaction = [this](std::uint64_t bytes) {
      paused_bytes_ += bytes;
      resumed_.wait(false);
    };
    harness_.UseFactory(NewRocksDbFactory(harness_.executor(), options));
    owner_.emplace(harness_);
  }
  // The twelfth table in level 0 starts a compaction. Each table that this adds has one slice.
  void FillLevel0(int files) {
    while (Level0Files() < files) {
      owner().Put(kIndexKey, EncodeIndex(++index_));
      owner().Put(TableOwner::Key('b', index_), std::string(kCompactionSliceBytes, 'v'));
      ASSERT_TRUE(owner().Checkpoint().ok());
    }
  }
  // Returns the slices after which a compaction paused, once it has ended.
  std::uint64_t CountPauses() {
    Resume();
    EXPECT_TRUE(BecomesTrue([this] { return Level0Files() < 12; }));
    owner().ExpectModel();
    return paused_bytes_ / kCompactionSliceBytes;
  }
  // Holds the compaction in its first pause until CountPauses.
  void StartCompaction() {
    Open(/*auto_compactions=*/true);
    FillLevel0(12);
    ASSERT_TRUE(BecomesTrue([this] { return paused_bytes_ > 0; }));
  }
  void Resume() {
    resumed_ = true;
    resumed_.notify_all();
  }
  TableOwner& owner() { return owner_.value(); }
  RocksDbHarness& harness() { return harness_; }

 private:
  double Level0Files() { return owner().store().Gauges().at("level0_files"); }

  std::atomic<std::uint64_t> paused_bytes_ = 0;
  std::atomic<bool> resumed_ = false;
  int index_ = 0;
  RocksDbHarness harness_{1};
  std::optional<TableOwner> owner_;
};

TEST_F(CompactionPacerTest, ACompactionPausesAfterEachSlice) {
  StartCompaction();
  FillLevel0(13);
  EXPECT_GE(CountPauses(), 11U);
}

TEST_F(CompactionPacerTest, ACompactionHurriesBeforeWritesAreSlowed) {
  StartCompaction();
  FillLevel0(14);
  EXPECT_EQ(owner().store().Pressure(), 0);
  EXPECT_EQ(CountPauses(), 1U);
}

TEST_F(CompactionPacerTest, ACompactionHurriesWhenSpaceIsLow) {
  StartCompaction();
  owner().store().SetReserve(std::uint64_t{1} << 60U);
  // The store turns RocksDB's next compactions off once it has noticed that.
  ASSERT_TRUE(BecomesTrue([dir = harness().root() + '/' + TableOwner::kStoreDir] {
    rocksdb::DBOptions options;
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    return rocksdb::LoadLatestOptions(rocksdb::ConfigOptions(), dir, &options, &families).ok() &&
           families.at(0).options.disable_auto_compactions;
  }));
  EXPECT_EQ(CountPauses(), 1U);
}

TEST_F(CompactionPacerTest, APurgeDoesNotPause) {
  Open(/*auto_compactions=*/false);
  Resume();
  FillLevel0(12);
  bool purged = false;
  owner().store().Purge("", "", [&purged](const Status& status) { purged = status.ok(); });
  EXPECT_TRUE(owner().Checkpoint().ok());
  harness().RunUntil([&purged] { return purged; });
  EXPECT_EQ(CountPauses(), 0U);
}

}  // namespace
}  // namespace etalon::store
