#include "storage/budget.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <limits>

namespace etalon::storage {
namespace {

constexpr std::uint64_t kMebibyte = 1U << 20;
constexpr std::uint64_t kGibibyte = 1U << 30;

Budget BudgetOf(std::uint64_t memory, int cores = 2, std::optional<std::uint64_t> ids = {}) {
  return DivideResources({memory, cores, 1024, ids}).value();
}

TEST(BudgetTest, ThePartsFitAndNoneShrinksWithMoreMemory) {
  Budget smaller;
  for (std::uint64_t memory = kMinMemoryBytes; memory < 1024 * kGibibyte; memory += memory / 7) {
    const Budget budget = BudgetOf(memory);
    EXPECT_LE(budget.PeakBytes(), memory / 100 * 88) << memory;
    EXPECT_GE(budget.block_cache_bytes, std::max(smaller.block_cache_bytes, memory / 8)) << memory;
    EXPECT_GE(budget.write_buffer_bytes, smaller.write_buffer_bytes);
    EXPECT_GE(budget.max_request_ids, smaller.max_request_ids);
    EXPECT_GE(budget.queue_bytes, 8 * kMebibyte) << "twice the largest transaction";
    smaller = budget;
  }
}

TEST(BudgetTest, TheDefaultContainerKeepsItsWriteCapacity) {
  const Budget budget = BudgetOf(2 * kGibibyte);
  EXPECT_GE(budget.max_request_ids, 8'000'000U);
  EXPECT_EQ(budget.write_buffer_bytes, 64 * kMebibyte);
  EXPECT_EQ(budget.checkpoint_bytes, 32 * kMebibyte);
  EXPECT_EQ(budget.queue_bytes, 64 * kMebibyte);
  EXPECT_EQ(budget.block_cache_bytes / kMebibyte, 515U);
  EXPECT_EQ(budget.note_bytes, 32 * kMebibyte);
  EXPECT_EQ(budget.max_open_tables, 512);
}

TEST(BudgetTest, AnExplicitNumberOfRequestIdsWinsOverTheCache) {
  const Budget budget = BudgetOf(2 * kGibibyte, 2, 12'000'000);
  EXPECT_EQ(budget.max_request_ids, 12'000'000U);
  EXPECT_EQ(budget.PeakBytes(), BudgetOf(2 * kGibibyte).PeakBytes());
  EXPECT_EQ(BudgetOf(2 * kGibibyte, 2, std::numeric_limits<std::uint64_t>::max()).block_cache_bytes,
            128 * kMebibyte);
}

TEST(BudgetTest, CompactionThreadsFollowCoresAndMemory) {
  EXPECT_EQ(BudgetOf(2 * kGibibyte, 1).compaction_threads, 2);
  EXPECT_EQ(BudgetOf(2 * kGibibyte, 6).compaction_threads, 5);
  EXPECT_EQ(BudgetOf(64 * kGibibyte, 64).compaction_threads, 8);
  EXPECT_EQ(BudgetOf(512 * kMebibyte, 64).compaction_threads, 2);
}

TEST(BudgetTest, TooLittleIsRejectedWithAdvice) {
  EXPECT_THAT(DivideResources({kMinMemoryBytes - 1, 2, 1024}).status().message(),
              ::testing::HasSubstr("at least 256 MiB of memory, but its budget is 255 MiB"));
  EXPECT_THAT(DivideResources({kMinMemoryBytes, 2, kMinDescriptors - 1}).status().message(),
              ::testing::HasSubstr("at least 512 file descriptors"));
}

TEST(BudgetTest, TheDefaultIsTheCgroupLimitOrAShareOfTheHost) {
  EXPECT_EQ(DefaultMemoryBytes(12 * kGibibyte, 16 * kGibibyte), 12 * kGibibyte);
  EXPECT_EQ(DefaultMemoryBytes(32 * kGibibyte, 16 * kGibibyte), 16 * kGibibyte);
  EXPECT_EQ(DefaultMemoryBytes({}, 16 * kGibibyte), 4 * kGibibyte);
  EXPECT_EQ(DefaultMemoryBytes({}, 4 * kGibibyte), 2 * kGibibyte);
  EXPECT_EQ(DefaultMemoryBytes({}, kGibibyte), kGibibyte);
}

}  // namespace
}  // namespace etalon::storage
