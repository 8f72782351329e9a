// Damage that the log survives: at run time, in a verification and in recovery.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/log/segment_read.h"
#include "engine/log/testing/log_node.h"

namespace etalon::log {
namespace {

// The node's disk, on which the reads of one byte can fail.
class DiskWithBadByte final : public Disk {
 public:
  explicit DiskWithBadByte(sim::SimDisk& disk) : disk_(disk) {}

  void Fail(std::string path, std::uint64_t offset, int reads = 1'000'000,
            Status failure = Unreadable("input/output error")) {
    path_ = std::move(path);
    offset_ = offset;
    reads_ = reads;
    failure_ = std::move(failure);
  }

  Result<std::string> Read(std::string_view path, std::uint64_t offset,
                           std::uint64_t size) override {
    if (path == path_ && offset <= offset_ && offset_ - offset < size && reads_-- > 0) {
      return failure_;
    }
    return disk_.Read(path, offset, size);
  }
  void Submit(DiskJob job, Done done) override { disk_.Submit(std::move(job), std::move(done)); }
  Result<std::vector<std::string>> List(std::string_view dir) override { return disk_.List(dir); }
  Result<std::uint64_t> Size(std::string_view path) override { return disk_.Size(path); }
  Result<std::uint64_t> FreeBytes() override { return disk_.FreeBytes(); }
  ReadPool& readers() override { return disk_.readers(); }

 private:
  sim::SimDisk& disk_;
  std::string path_;
  std::uint64_t offset_ = 0;
  int reads_ = 0;
  Status failure_;
};

// Three segments of four blocks. Each record is durable before the next is written, and the vote
// changes with every tenth entry.
class LogHealing : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kEntries = 75;

  LogHealing() {
    node_.disk = &disk_;
    node_.MustOpen();
    for (std::uint64_t i = 1; i <= kEntries; ++i) {
      node_.Append(i, 1, 1 + i / 10, 500);
      EXPECT_TRUE(node_.WaitDurable());
    }
    node_.Settle();
  }

  static std::string PathOf(std::uint32_t segment) { return "log/" + SegmentName(segment); }
  sim::SimDisk& files() { return node_.world.disk("n"); }
  std::string Bytes(std::uint32_t segment) {
    return files().Read(PathOf(segment), 0, 1U << 20U).value();
  }
  Position PlaceOf(std::uint64_t index) {
    for (std::uint32_t segment = 1;; ++segment) {
      const std::size_t at = Bytes(segment).find(LogNode::Data(index, 1 + index / 10, 500));
      if (at != std::string::npos) return {segment, static_cast<std::uint32_t>(at)};
    }
  }
  Position Corrupt(std::uint64_t index) {
    const Position place = PlaceOf(index);
    files().FlipBit(PathOf(place.segment), place.offset, 2);
    return place;
  }
  Status Reopen() {
    node_.Crash();
    return node_.Open();
  }
  Answer Fetch(std::uint64_t index) {
    std::vector<Entry> out;
    for (int attempt = 0; attempt < 2; ++attempt) {
      const Answer answer =
          node_.log->Read(LogIndex(index), LogIndex(index + 1), 1, true, true, &out);
      if (answer != Answer::kNotNow) return answer;
      node_.Settle();
    }
    return Answer::kNotNow;
  }
  Result<SegmentedLog::VerifiedPart> VerifyPart(const std::string& cursor,
                                                std::uint64_t max_bytes) {
    std::optional<Result<SegmentedLog::VerifiedPart>> part;
    node_.log->Verify(cursor, max_bytes, [&](auto result) { part.emplace(std::move(result)); });
    EXPECT_FALSE(part.has_value());
    node_.world.RunUntil([&] { return part.has_value(); }, kSoon);
    return part.value_or(Internal("no result"));
  }
  // Returns the bytes of a whole pass, and its first damage.
  SegmentedLog::VerifiedPart VerifyAll(std::uint64_t max_bytes, std::string cursor = "") {
    SegmentedLog::VerifiedPart all;
    do {
      const SegmentedLog::VerifiedPart part = VerifyPart(cursor, max_bytes).value();
      EXPECT_LE(part.bytes, std::max<std::uint64_t>(max_bytes, 700));
      all.bytes += part.bytes;
      if (all.damage.ok()) all.damage = part.damage;
      cursor = part.cursor;
    } while (!cursor.empty());
    return all;
  }
  void Heal() {
    const std::uint32_t segment = node_.log->DamagedSegment();
    ASSERT_NE(segment, 0U);
    node_.log->Seal(segment);
    node_.log->TrimSegments(segment);
    node_.Settle();
    EXPECT_FALSE(files().Size(PathOf(segment)).ok());
    EXPECT_TRUE(node_.log->Damage().ok());
  }

  LogNode node_{1, {.dir = "log", .segment_bytes = 16384, .cache_bytes = 0, .skip_damage = true}};
  DiskWithBadByte disk_{node_.world.disk("n")};
};

TEST_F(LogHealing, AnUnreadableAppliedEntryIsWithheld) {
  const Position place = PlaceOf(5);
  disk_.Fail(PathOf(place.segment), place.offset);
  node_.applied = LogIndex(60);
  EXPECT_EQ(Fetch(5), Answer::kCompacted);
  EXPECT_TRUE(node_.failed.empty());
  EXPECT_EQ(node_.log->DamagedSegment(), 1U);
  EXPECT_EQ(Fetch(40), Answer::kOk);
  Heal();
}

TEST_F(LogHealing, TheEntriesBehindDamageStayReadable) {
  Corrupt(5);
  disk_.Fail(PathOf(1), ReadableBytes::kBlockBytes);
  node_.applied = LogIndex(6);
  ASSERT_GT(PlaceOf(20).offset, 2 * ReadableBytes::kBlockBytes + 100);
  EXPECT_EQ(Fetch(20), Answer::kOk);
  EXPECT_EQ(Fetch(5), Answer::kCompacted);
  EXPECT_EQ(node_.log->First(), LogIndex(6));
  EXPECT_EQ(Fetch(6), Answer::kOk);
  EXPECT_TRUE(node_.failed.empty());
}

TEST_F(LogHealing, AnUnreadableEntryThatIsNotAppliedEndsTheLog) {
  const Position place = PlaceOf(5);
  disk_.Fail(PathOf(place.segment), place.offset);
  node_.applied = LogIndex(4);
  Fetch(5);
  ASSERT_EQ(node_.failed.size(), 1U);
  EXPECT_EQ(node_.failed[0].reason(), Reason::kCorrupt);
}

TEST_F(LogHealing, APassingErrorIsNoDamage) {
  const std::string before = node_.Describe();
  for (const std::uint64_t index : {std::uint64_t{5}, kEntries}) {
    const Position place = PlaceOf(index);
    disk_.Fail(PathOf(place.segment), place.offset, 2);
    ASSERT_TRUE(Reopen().ok());
    EXPECT_EQ(node_.log->recovered().torn_bytes, 0U);
    disk_.Fail(PathOf(place.segment), place.offset, 2);
    EXPECT_EQ(node_.Describe(), before);
    EXPECT_TRUE(node_.log->Damage().ok());
  }
}

TEST_F(LogHealing, ABadBlockAtTheEndIsNoTornWrite) {
  const Position place = PlaceOf(kEntries);
  disk_.Fail(PathOf(place.segment), place.offset);
  EXPECT_EQ(Reopen().reason(), Reason::kCorrupt);
}

TEST_F(LogHealing, ABadBlockBehindTheEndMeansNothing) {
  const std::string before = node_.Describe();
  ASSERT_LT(PlaceOf(kEntries).offset + 1000, 3 * ReadableBytes::kBlockBytes);
  disk_.Fail(PathOf(3), 3 * ReadableBytes::kBlockBytes);
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(node_.Describe(), before);
}

TEST_F(LogHealing, AnErrorThatIsNotTheDevicesIsNoDamage) {
  disk_.Fail(PathOf(1), 100, 1'000'000, Internal("too many open files"));
  EXPECT_EQ(VerifyPart("", 1000).status().code(), Code::kInternal);
  EXPECT_TRUE(node_.log->Damage().ok());
  EXPECT_EQ(Reopen().code(), Code::kInternal);
}

TEST_F(LogHealing, RecoveryContinuesAfterDamageWithTheLatestVote) {
  for (const std::uint64_t index : {3, 33, 62}) {
    const HardState vote = node_.log->hard_state();
    const Position place = Corrupt(index);
    ASSERT_TRUE(Reopen().ok());
    EXPECT_FALSE(node_.log->recovered().damage.ok());
    EXPECT_EQ(node_.log->DamagedSegment(), place.segment);
    EXPECT_EQ(node_.log->First(), LogIndex(index + 1));
    EXPECT_EQ(node_.log->Last(), LogIndex(kEntries));
    EXPECT_EQ(node_.log->hard_state().term, vote.term);
    EXPECT_EQ(node_.log->hard_state().vote, vote.vote);
    EXPECT_EQ(node_.Describe().find("unreadable"), std::string::npos);
  }
  Heal();
  node_.options.skip_damage = false;
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(node_.log->Last(), LogIndex(kEntries));
  EXPECT_EQ(node_.log->hard_state().term, Term(8));
}

TEST_F(LogHealing, RecoveryFailsIfTheVoteMayBeLost) {
  Corrupt(72);
  EXPECT_EQ(Reopen().reason(), Reason::kCorrupt);
}

TEST_F(LogHealing, RecoveryFailsIfTheLastEntryMayBeLost) {
  node_.log->Append({.number = ++node_.number,
                     .sync = true,
                     .hard_state = HardState{Term(20), MemberId(2), LogIndex(70)}});
  ASSERT_TRUE(node_.WaitDurable());
  Corrupt(kEntries);
  EXPECT_EQ(Reopen().reason(), Reason::kCorrupt);
}

TEST_F(LogHealing, NoDamageShortensTheLogOrChangesTheVoteUnnoticed) {
  node_.log->Seal(3);
  node_.Append(kEntries + 1, 1, 8, 500);
  ASSERT_TRUE(node_.WaitDurable());
  node_.Settle();
  node_.Crash();
  int skipped = 0;
  for (std::uint32_t segment = 1; segment <= 3; ++segment) {
    const std::string good = Bytes(segment);
    for (std::size_t at = 0; at < good.size(); at += 97) {
      std::string bad = good;
      bad.replace(at, 700, std::min<std::size_t>(700, good.size() - at), at % 2 == 0 ? '\0' : 'x');
      files().Poke(PathOf(segment), bad);
      ASSERT_TRUE(node_.Open().ok()) << segment << " at " << at;
      EXPECT_EQ(node_.log->Last(), LogIndex(kEntries + 1));
      EXPECT_EQ(node_.log->hard_state().term, Term(8));
      EXPECT_EQ(node_.log->recovered().damage.ok(), node_.log->First() == LogIndex(1));
      EXPECT_EQ(node_.Describe().find("unreadable"), std::string::npos);
      skipped += node_.log->recovered().damage.ok() ? 0 : 1;
      node_.Crash();
    }
    files().Poke(PathOf(segment), good);
  }
  EXPECT_GT(skipped, 400);
}

TEST_F(LogHealing, ACrashWhileDamagedSegmentsAreRemovedIsHarmless) {
  files().FlipBit(PathOf(2), 20, 0);  // In its header.
  for (std::uint64_t ops = 0; files().Size(PathOf(2)).ok(); ++ops) {
    ASSERT_TRUE(Reopen().ok());
    ASSERT_EQ(node_.log->DamagedSegment(), 2U);
    node_.log->TrimSegments(2);
    const std::uint64_t end = files().ops() + ops;
    node_.world.RunUntil([&] { return files().ops() >= end; }, kSoon);
    node_.Crash();
  }
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_TRUE(node_.log->Damage().ok());
  EXPECT_EQ(node_.log->Last(), LogIndex(kEntries));
}

TEST_F(LogHealing, AVerificationReadsEverythingInBoundedSteps) {
  for (const std::uint64_t max_bytes : {1, 2000, 1'000'000}) {
    const SegmentedLog::VerifiedPart all = VerifyAll(max_bytes);
    EXPECT_EQ(all.bytes, node_.log->SizeBytes());
    EXPECT_TRUE(all.damage.ok());
  }
}

TEST_F(LogHealing, AVerificationContinuesAfterARestartAndATrim) {
  const std::string cursor = VerifyPart("", 2000).value().cursor;
  node_.options.verified_segments = 1;
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(VerifyAll(2000, cursor).damage.ok());
  node_.log->TrimSegments(1);
  Corrupt(kEntries);
  EXPECT_EQ(VerifyAll(2000, cursor).damage.code(), Code::kDataLoss);
  EXPECT_EQ(node_.log->DamagedSegment(), 3U);
  EXPECT_TRUE(node_.failed.empty());
}

TEST_F(LogHealing, AVerificationFindsBadHeadersAndBadBlocks) {
  files().FlipBit(PathOf(1), 25, 0);
  EXPECT_FALSE(VerifyAll(2000).damage.ok());
  EXPECT_EQ(node_.log->DamagedSegment(), 1U);
  Heal();
  disk_.Fail(PathOf(2), 9000);
  EXPECT_FALSE(VerifyAll(2000).damage.ok());
  EXPECT_EQ(node_.log->DamagedSegment(), 2U);
  Heal();
  EXPECT_TRUE(VerifyAll(2000).damage.ok());
}

TEST_F(LogHealing, AVerificationEndsAlthoughTheLogGrowsFaster) {
  std::string cursor;
  int steps = 0;
  do {
    cursor = VerifyPart(cursor, 2000).value().cursor;
    node_.Append(node_.log->Last().value() + 1, 10, 8, 500);
    ASSERT_TRUE(node_.WaitDurable());
    ASSERT_LT(++steps, 100);
  } while (!cursor.empty());
}

}  // namespace
}  // namespace etalon::log
