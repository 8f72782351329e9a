#include "storage/node/offline/stored_log.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "engine/log/testing/log_node.h"

namespace etalon::storage {
namespace {

class StoredLogTest : public ::testing::Test {
 protected:
  StoredLogTest() { node_.MustOpen(); }

  // Each entry gets a record and a group of its own.
  void Append(std::uint64_t first, std::uint64_t last, std::uint64_t term) {
    for (std::uint64_t index = first; index <= last; ++index) {
      node_.Append(index, 1, term, kEntryBytes);
      ASSERT_TRUE(node_.WaitDurable());
    }
  }
  void Damage(std::uint64_t index, std::uint64_t term) {
    for (const std::string& path : node_.Segments()) {
      const std::string bytes = ReadWhole(node_.env->disk, path).value();
      const std::size_t at = bytes.find(log::LogNode::Data(index, term, kEntryBytes));
      if (at != std::string::npos) return node_.world.disk("n").FlipBit(path, at, 0);
    }
    FAIL() << "the entry is not in the log";
  }
  // The last entry after a store at that entry, with "?" if later ones may be lost.
  std::string End(std::uint64_t applied, std::uint64_t term) {
    StoredLog stored(node_.env->disk, LogIndex(applied), Term(term));
    EXPECT_TRUE(stored.Scan().ok());
    return End(stored);
  }
  static std::string End(StoredLog& stored) {
    std::vector<consensus::Entry> entries;
    EXPECT_EQ(stored.Read(stored.First(), stored.Last().Next(), 1U << 20U, true, false, &entries),
              consensus::Log::Answer::kOk);
    EXPECT_EQ(entries.size(), stored.Last().value() + 1 - stored.First().value());
    for (const consensus::Entry& entry : entries)
      EXPECT_EQ(entry.data,
                log::LogNode::Data(entry.index.value(), entry.term.value(), kEntryBytes));
    return std::to_string(stored.Last().value()) + "@" +
           std::to_string(stored.TermAt(stored.Last()).value_or(Term()).value()) +
           (stored.lost_end().empty() ? "" : "?");
  }

  static constexpr std::size_t kEntryBytes = 500;
  log::LogNode node_{1};
};

TEST_F(StoredLogTest, EndsBeforeDamageUnlessTheStoreCoversIt) {
  Append(1, 30, 1);
  EXPECT_EQ(End(5, 1), "30@1");
  EXPECT_EQ(End(30, 1), "30@1");
  Damage(12, 1);
  EXPECT_EQ(End(5, 1), "11@1?");
  EXPECT_EQ(End(11, 1), "11@1?");
  EXPECT_EQ(End(12, 1), "30@1");
  EXPECT_EQ(End(20, 1), "30@1");
  Damage(30, 1);
  EXPECT_EQ(End(20, 1), "29@1?") << "a corrupt last write looks like a torn one";
}

TEST_F(StoredLogTest, ContinuesBeyondDamageWithTheEntriesOfAnotherReplica) {
  Append(1, 30, 1);
  Damage(12, 1);
  Damage(20, 1);
  StoredLog stored(node_.env->disk, LogIndex(5), Term(1));
  ASSERT_TRUE(stored.Scan().ok());
  const auto extend = [&](std::uint64_t index, std::uint64_t term) {
    const std::string data = log::LogNode::Data(index, term, kEntryBytes);
    const consensus::Entry entry{LogIndex(index), Term(term), consensus::EntryKind::kCommands,
                                 data};
    EXPECT_TRUE(stored.Extend({&entry, 1}).ok());
    return End(stored);
  };
  EXPECT_EQ(extend(12, 1), "19@1?");
  EXPECT_EQ(extend(20, 1), "30@1");
  EXPECT_EQ(extend(31, 2), "31@2");
}

TEST_F(StoredLogTest, PrefersItsOwnEntriesToThoseOfADeposedLeader) {
  Append(1, 20, 1);
  Append(21, 30, 3);
  Damage(11, 1);
  StoredLog stored(node_.env->disk, LogIndex(5), Term(1));
  ASSERT_TRUE(stored.Scan().ok());
  std::deque<std::string> data;
  std::vector<consensus::Entry> entries;
  for (std::uint64_t index = 11; index <= 25; ++index) {
    entries.push_back({LogIndex(index), Term(1), consensus::EntryKind::kCommands,
                       data.emplace_back(log::LogNode::Data(index, 1, kEntryBytes))});
  }
  ASSERT_TRUE(stored.Extend(entries).ok());
  EXPECT_EQ(End(stored), "30@3");
}

TEST_F(StoredLogTest, DoesNotContinueAnEntryOfAnotherTerm) {
  Append(1, 30, 1);
  Damage(12, 1);
  StoredLog stored(node_.env->disk, LogIndex(5), Term(1));
  ASSERT_TRUE(stored.Scan().ok());
  const std::string data = log::LogNode::Data(12, 2, kEntryBytes);
  const consensus::Entry entry{LogIndex(12), Term(2), consensus::EntryKind::kCommands, data};
  ASSERT_TRUE(stored.Extend({&entry, 1}).ok());
  EXPECT_EQ(End(stored), "12@2?");
}

TEST_F(StoredLogTest, FollowsReplacedEntries) {
  Append(1, 20, 1);
  Append(10, 15, 2);
  EXPECT_EQ(End(5, 1), "15@2");
  EXPECT_EQ(End(12, 2), "15@2");
  Damage(17, 1);
  EXPECT_EQ(End(5, 1), "15@2") << "the damaged entry was replaced";
  EXPECT_EQ(End(40, 2), "40@2?") << "the log is older than the store";
}

TEST_F(StoredLogTest, NamesASnapshotThatIsNewerThanTheStore) {
  Append(1, 5, 1);
  node_.Reset({LogIndex(50), Term(2), {{MemberId(1)}, {}}, "g-received"});
  Append(51, 53, 2);
  StoredLog stored(node_.env->disk, LogIndex(3), Term(1));
  ASSERT_TRUE(stored.Scan().ok());
  EXPECT_EQ(stored.newer_generation(), "g-received");
  EXPECT_NE(stored.lost_end(), "");
  EXPECT_EQ(End(50, 2), "53@2");
}

}  // namespace
}  // namespace etalon::storage
