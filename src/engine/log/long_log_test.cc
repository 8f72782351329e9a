// A log that is much longer than its cache: what Open reads, and how old entries are found.
#include <gtest/gtest.h>

#include "engine/log/testing/log_node.h"

namespace etalon::log {
namespace {

constexpr std::uint64_t kLongLogEntries = 300;

void FillLongLog(LogNode& node, std::size_t entry_bytes) {
  node.MustOpen();
  for (std::uint64_t i = 1; i <= kLongLogEntries; ++i) node.Append(i, 1, 1, entry_bytes);
  ASSERT_TRUE(node.WaitDurable());
}

void RestartWithACorruptSegment(LogNode& node, Duration read_latency) {
  FillLongLog(node, 300);
  node.world.disk("n").FlipBit("log/0000000003.seg", 2000, 1);
  node.world.disk("n").SetReadLatency(read_latency, read_latency);
  node.Restart();
}

// Reads like a leader that sends to a follower, and returns the number of fetches.
int FetchAll(LogNode& node, std::size_t entry_bytes) {
  const int before = node.fetched;
  for (LogIndex next = node.log->First(); next <= node.log->Last() && node.failed.empty();) {
    std::vector<Entry> out;
    const int fetched = node.fetched;
    if (node.log->Read(next, node.log->Last().Next(), 128U << 10U, true, true, &out) ==
        Answer::kNotNow) {
      node.world.RunUntil([&] { return node.fetched > fetched || !node.failed.empty(); }, kSoon);
    }
    for (const Entry& entry : out) {
      EXPECT_EQ(entry.data, LogNode::Data(next.value(), 1, entry_bytes));
      next = next.Next();
    }
  }
  return node.fetched - before;
}

TEST(LongLog, OldEntriesAreFetchedInLargeReads) {
  constexpr std::size_t kBytes = 30'000;  // Nine extents in three segments.
  LogNode node(
      1, {.dir = "log", .segment_bytes = 3U << 20U, .cache_bytes = 0, .verified_segments = 1});
  FillLongLog(node, kBytes);
  EXPECT_LE(FetchAll(node, kBytes), 12);
  node.Restart();
  EXPECT_LE(FetchAll(node, kBytes), 14);
  EXPECT_TRUE(node.failed.empty());
}

TEST(LongLog, SkippedSegmentsAreVerifiedInTheBackground) {
  LogNode node(1);
  FillLongLog(node, 300);
  node.world.disk("n").SetReadLatency(std::chrono::seconds(1), std::chrono::seconds(1));
  node.Restart();
  EXPECT_FALSE(node.log->Verified());
  node.world.RunUntil([&] { return node.log->Verified(); }, std::chrono::minutes(5));
  EXPECT_TRUE(node.log->Verified());
  EXPECT_TRUE(node.failed.empty());
  EXPECT_EQ(node.fetched, 0);
}

TEST(LongLog, CorruptionInASkippedSegmentIsFoundWithoutARead) {
  LogNode node(1);
  RestartWithACorruptSegment(node, std::chrono::seconds(1));
  EXPECT_EQ(node.log->Last(), LogIndex(kLongLogEntries));
  node.world.RunUntil([&] { return node.log->DamagedSegment() != 0; }, std::chrono::minutes(5));
  EXPECT_EQ(node.log->DamagedSegment(), 3U);
  EXPECT_EQ(node.log->Damage().code(), Code::kDataLoss);
  EXPECT_TRUE(node.failed.empty());
}

TEST(LongLog, AReadThatComesBeforeTheVerificationFindsTheCorruption) {
  LogNode node(1);
  RestartWithACorruptSegment(node, std::chrono::hours(1));
  ASSERT_TRUE(node.failed.empty());
  std::vector<Entry> out;
  EXPECT_NE(node.log->Read(LogIndex(1), node.log->Last().Next(), UINT64_MAX, false, false, &out),
            Answer::kOk);
  node.world.RunUntil([&] { return !node.failed.empty(); }, kSoon);
  ASSERT_EQ(node.failed.size(), 1U);
  EXPECT_EQ(node.failed[0].code(), Code::kDataLoss);
}

TEST(LongLog, SkippedSegmentsKeepMembershipChangesAndCanBeReplacedInPart) {
  LogNode node(1, {.dir = "log", .segment_bytes = 4096, .cache_bytes = 0});
  FillLongLog(node, 300);
  const std::string data = LogNode::Data(301, 1);
  const Entry change{LogIndex(301), Term(1), EntryKind::kMembers, data};
  node.log->Append({.number = ++node.number, .sync = true, .entries = {&change, 1}});
  for (std::uint64_t i = 302; i <= 600; ++i) node.Append(i, 1, 1, 300);
  node.Append(355, 1, 2, 300);
  ASSERT_TRUE(node.WaitDurable());
  node.Restart();
  std::vector<Entry> out;
  ASSERT_EQ(node.log->Read(LogIndex(1), LogIndex(356), UINT64_MAX, false, false, &out),
            Answer::kOk);
  for (const Entry& entry : out) {
    EXPECT_EQ(entry.kind == EntryKind::kMembers, entry.index == change.index);
  }
  EXPECT_EQ(node.Describe(), "1..355: 1@1 355@2");
}

TEST(LongLog, ATrimDuringAFetchIsNoFailure) {
  LogNode node(1, {.dir = "log", .segment_bytes = 4096, .cache_bytes = 0});
  FillLongLog(node, 300);
  node.world.disk("n").SetReadLatency(std::chrono::seconds(9), std::chrono::seconds(9));
  std::vector<Entry> out;
  ASSERT_EQ(node.log->Read(LogIndex(1), LogIndex(2), 1, true, true, &out), Answer::kNotNow);
  node.log->Trim(node.log->EndOfExcess(20'000));
  node.Settle();
  EXPECT_EQ(node.fetched, 1);
  EXPECT_TRUE(node.failed.empty());
  EXPECT_LE(node.log->SizeBytes(), 20'000U);
  EXPECT_GT(node.log->SizeBytes(), 20'000U - 4096);
}

}  // namespace
}  // namespace etalon::log
