#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <atomic>
#include <cstdint>
#include <string>

#include "engine/store/compaction/compaction_pace.h"
#include "engine/store/testing/rocksdb_harness.h"
#include "engine/store/testing/table_owner.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

// Returns the decision for a lightly loaded store, after `change`.
bool Yields(void (*change)(StoreLoad&)) {
  StoreLoad load{.written_bytes_per_second = 90,
                 .backlog = {.write_buffer_bytes = 1000, .level0_files = 12, .table_bytes = 9000},
                 .free_bytes = 9000};
  change(load);
  return CompactionsYield(load);
}

TEST(CompactionPace, OnlyAStoreThatIsFarFromABacklogYields) {
  EXPECT_TRUE(Yields([](StoreLoad&) {}));
  EXPECT_FALSE(Yields([](StoreLoad& l) { l.written_bytes_per_second = 110; }));
  EXPECT_FALSE(Yields([](StoreLoad& l) { l.backlog.level0_files = 13; }));
  EXPECT_FALSE(Yields([](StoreLoad& l) { l.backlog.debt_bytes = 200'000; }));
  EXPECT_FALSE(Yields([](StoreLoad& l) { l.free_bytes = 8999; }));
}

struct SettableClockEnv final : rocksdb::EnvWrapper {
  using EnvWrapper::EnvWrapper;
  std::uint64_t NowNanos() override { return seconds * 1'000'000'000; }

  std::atomic<std::uint64_t> seconds = 0;
};

std::uint64_t PausedBytesOfACompaction(bool then_purge) {
  std::atomic<std::uint64_t> paused_bytes = 0;
  RocksDbHarness harness(1);
  RocksDbOptions options = harness.SmallOptions();
  SettableClockEnv env(options.env);
  options.env = &env;
  options.auto_compactions = !then_purge;  // Their pauses would be counted too.
  options.write_buffer_bytes = 64U << 20U;
  options.pause_compaction = [&paused_bytes](std::uint64_t bytes) { paused_bytes += bytes; };
  harness.UseFactory(NewRocksDbFactory(harness.executor(), options));
  TableOwner owner(harness);
  env.seconds = 5;
  // The twelfth table in level 0 starts a compaction.
  for (int i = 1; i <= 12; ++i) {
    owner.Put(kIndexKey, EncodeIndex(i));
    owner.Put(TableOwner::Key('b', i), std::string(kCompactionSliceBytes, 'v'));
    EXPECT_TRUE(owner.Checkpoint().ok());
  }
  if (then_purge) {
    bool purged = false;
    owner.store().Purge("", "", [&purged](const Status& status) { purged = status.ok(); });
    EXPECT_TRUE(owner.Checkpoint().ok());
    harness.RunUntil([&purged] { return purged; });
  }
  EXPECT_TRUE(BecomesTrue([&] { return owner.store().Gauges().at("level0_files") < 12; }));
  owner.ExpectModel();
  return paused_bytes;
}

TEST(CompactionPacer, ACompactionPausesAfterEachSlice) {
  EXPECT_GE(PausedBytesOfACompaction(/*then_purge=*/false), 11 * kCompactionSliceBytes);
}

TEST(CompactionPacer, APurgeDoesNotPause) {
  EXPECT_EQ(PausedBytesOfACompaction(/*then_purge=*/true), 0U);
}

}  // namespace
}  // namespace etalon::store
