#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>

#include "engine/store/compaction/compaction_pace.h"
#include "engine/store/testing/rocksdb_harness.h"
#include "engine/store/testing/table_owner.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

// Returns the pause for a lightly loaded store in a move, after `change`.
Duration PauseInMove(void (*change)(StoreLoad&)) {
  StoreLoad load{.since_move = std::chrono::seconds(1),
                 .operations_per_second = 500,
                 .written_bytes_per_second = 250'000,
                 .backlog = {.write_buffer_bytes = 1000, .level0_files = 12, .table_bytes = 9000},
                 .free_bytes = 9000};
  change(load);
  return CompactionPause(load);
}

TEST(CompactionPace, ThePausesShrinkAfterTheMoveAndAsLevelZeroGrows) {
  const Duration during = PauseInMove([](StoreLoad&) {});
  const Duration after = PauseInMove([](StoreLoad& l) { l.since_move = std::chrono::minutes(2); });
  EXPECT_GT(during, after);
  EXPECT_GT(after, Duration::zero());
  EXPECT_EQ(PauseInMove([](StoreLoad& l) { l.backlog.level0_files = 15; }), after);
}

TEST(CompactionPace, OnlyALightlyLoadedStoreWithoutABacklogPauses) {
  constexpr Duration kNone{};
  EXPECT_EQ(PauseInMove([](StoreLoad& l) { l.since_move = std::chrono::minutes(11); }), kNone);
  EXPECT_EQ(PauseInMove([](StoreLoad& l) { l.operations_per_second = 5; }), kNone);
  EXPECT_EQ(PauseInMove([](StoreLoad& l) { l.written_bytes_per_second = 2e6; }), kNone);
  EXPECT_EQ(PauseInMove([](StoreLoad& l) { l.backlog.level0_files = 18; }), kNone);
  EXPECT_EQ(PauseInMove([](StoreLoad& l) { l.backlog.debt_bytes = 200'000; }), kNone);
  EXPECT_EQ(PauseInMove([](StoreLoad& l) { l.free_bytes = 8999; }), kNone);
}

struct PauseCountingEnv final : rocksdb::EnvWrapper {
  using EnvWrapper::EnvWrapper;
  std::uint64_t NowNanos() override { return seconds * 1'000'000'000; }
  void SleepForMicroseconds(int /*micros*/) override { ++pauses; }

  std::atomic<std::uint64_t> seconds = 0;
  std::atomic<int> pauses = 0;
};

int PausesOfACompaction(bool moves_bucket, int reads) {
  RocksDbHarness harness(1);
  RocksDbOptions options = harness.SmallOptions();
  PauseCountingEnv env(options.env);
  options.env = &env;
  options.paced_compactions = true;
  harness.UseFactory(NewRocksDbFactory(harness.executor(), options));
  TableOwner owner(harness);
  if (moves_bucket) owner.DeleteRange("x", "y");
  for (int i = 0; i < reads; ++i) EXPECT_TRUE(owner.store().Get("x").ok());
  env.seconds = 5;
  // The twelfth table in level 0 starts a compaction.
  for (int i = 1; i <= 12; ++i) {
    owner.Put(kIndexKey, EncodeIndex(i));
    owner.Put(TableOwner::Key('b', i), std::string(kCompactionSliceBytes, 'v'));
    EXPECT_TRUE(owner.Checkpoint().ok());
  }
  EXPECT_TRUE(BecomesTrue([&] { return owner.store().Gauges().at("level0_files") < 12; }));
  owner.ExpectModel();
  return env.pauses;
}

TEST(CompactionPacer, ACompactionPausesForCallsOnlyAfterABucketHasMoved) {
  EXPECT_GE(PausesOfACompaction(/*moves_bucket=*/true, /*reads=*/1000), 11);
  EXPECT_EQ(PausesOfACompaction(/*moves_bucket=*/true, /*reads=*/0), 0);
  EXPECT_EQ(PausesOfACompaction(/*moves_bucket=*/false, /*reads=*/1000), 0);
}

}  // namespace
}  // namespace etalon::store
