// Readers of a store whose tables are damaged or unreadable get complete data or an error.
#include <rocksdb/db.h>

#include <algorithm>
#include <filesystem>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/rocksdb/rocksdb_read_guard.h"
#include "engine/store/testing/layered_store.h"
#include "engine/store/testing/tables.h"

namespace etalon::store {
namespace {

std::string NumberedKey(int number) { return "k" + std::to_string(1000 + number); }

// The parameter says whether changes in memory cover the tables.
class RocksDbDamageTest : public ::testing::TestWithParam<bool> {
 protected:
  using Output = LayeredStore::Output;

  RocksDbDamageTest() {
    if (GetParam()) layered_.WriteWithoutCheckpoint();
  }

  std::unique_ptr<Iterator> NewIterator(const std::string& begin = "",
                                        const std::string& end = "") {
    return layered_.store().NewSnapshot()->NewIterator(begin, end);
  }
  // Reads at most `limit` records. Like a page of a scan, it trusts a valid position.
  static Status Read(Iterator& it, Output& out, int limit = LayeredStore::kKeys) {
    for (; it.Valid(); it.Next()) {
      if (limit-- == 0) return OkStatus();
      out.push_back(std::string(it.key()).append(it.value()));
    }
    return it.status();
  }
  Output Expected(const std::string& begin = "", const std::string& end = "l") const {
    Output out;
    for (const auto& [key, value] : layered_.model()) {
      if (begin <= key && key < end) out.push_back(key + value);
    }
    return out;
  }
  // RocksDB does not report a failure of the first block of this table.
  const std::string& LastDeepestTable() const { return layered_.tables().back().path; }

  LayeredStore layered_{NumberedKey};
};

TEST_P(RocksDbDamageTest, IterationOverEverything) {
  for (const int level : {0, 5, 6}) {
    const auto& tables = layered_.tables();
    ASSERT_GE(std::count_if(tables.begin(), tables.end(),
                            [level](const auto& table) { return table.level == level; }),
              2);
  }
  EXPECT_EQ(
      layered_.ExpectCompleteOrError([this](Output& out) { return Read(*NewIterator(), out); }),
      Expected());
}

TEST_P(RocksDbDamageTest, ReverseIteration) {
  for (const std::string& end : {std::string("l"), NumberedKey(190)}) {
    const auto read = [&](Output& out) {
      return Read(*layered_.store().NewSnapshot()->IterateReverse("", end, ReadMode::kBlocking),
                  out);
    };
    const Output expected = Expected("", end);
    EXPECT_EQ(layered_.ExpectCompleteOrError(read), Output(expected.rbegin(), expected.rend()));
  }
}

TEST_P(RocksDbDamageTest, BulkIteration) {
  const auto read = [this](Output& out) {
    return Read(*layered_.store().NewSnapshot()->Iterate("", "", ReadMode::kBulk), out);
  };
  EXPECT_EQ(layered_.ExpectCompleteOrError(read), Expected());
}

// Partitions of the index are read on demand, like data blocks.
TEST_P(RocksDbDamageTest, DamagedIndexPartitions) {
  const Output whole = Expected();
  int failures = 0;
  for (const LayeredStore::Table& table : layered_.tables()) {
    // The filter and the index take less than this.
    for (std::uint64_t offset = table.data_bytes; offset < table.data_bytes + 900; offset += 29) {
      FlipBit(table.path, offset);
      Output out;
      const Status status = Read(*NewIterator(), out);
      FlipBit(table.path, offset);
      ASSERT_EQ(std::mismatch(out.begin(), out.end(), whole.begin(), whole.end()).first, out.end());
      ASSERT_TRUE(out == whole || status.code() == Code::kDataLoss) << status.ToString();
      failures += status.ok() ? 0 : 1;
    }
  }
  EXPECT_GT(failures, 0);
}

TEST_P(RocksDbDamageTest, IterationOverAdjacentRanges) {
  const auto read = [this](Output& out) -> Status {
    for (int i = 0; i < LayeredStore::kKeys; i += 50) {
      ETALON_RETURN_IF_ERROR(Read(*NewIterator(NumberedKey(i), NumberedKey(i + 50)), out));
    }
    return OkStatus();
  };
  EXPECT_EQ(layered_.ExpectCompleteOrError(read), Expected());
}

TEST_P(RocksDbDamageTest, ShortReadsAfterSeeks) {
  constexpr int kStep = 23;
  constexpr int kLimit = 8;
  Output expected;
  for (int i = 0; i < LayeredStore::kKeys; i += kStep) {
    Output page = Expected(NumberedKey(i));
    page.resize(std::min<std::size_t>(page.size(), kLimit));
    expected.insert(expected.end(), page.begin(), page.end());
  }
  const auto read = [this](Output& out) -> Status {
    const auto it = NewIterator();
    for (int i = 0; i < LayeredStore::kKeys; i += kStep) {
      it->Seek(NumberedKey(i));
      ETALON_RETURN_IF_ERROR(Read(*it, out, kLimit));
    }
    return OkStatus();
  };
  EXPECT_EQ(layered_.ExpectCompleteOrError(read), expected);
}

TEST_P(RocksDbDamageTest, AnIteratorEntersATableWithRangeDeletionsAfterItsSnapshotHasEnded) {
  const auto it = NewIterator();
  it->Seek(NumberedKey(LayeredStore::kKeys - 1));
  it->Seek("");
  Output out;
  EXPECT_TRUE(Read(*it, out).ok());
  EXPECT_EQ(out, Expected());
}

TEST_P(RocksDbDamageTest, Gets) {
  const auto read = [this](Output& out) -> Status {
    for (int i = 0; i < LayeredStore::kKeys; ++i) {
      ETALON_ASSIGN_OR_RETURN(const auto value, layered_.store().Get(NumberedKey(i)));
      if (value) out.push_back(NumberedKey(i) + *value);
    }
    return OkStatus();
  };
  EXPECT_EQ(layered_.ExpectCompleteOrError(read), Expected());
}

TEST_P(RocksDbDamageTest, ATransientErrorEndsOneIterator) {
  layered_.harness().fs().FailReads(LastDeepestTable(), 0, 1);
  const auto it = NewIterator();
  Output out;
  EXPECT_EQ(Read(*it, out).code(), Code::kDataLoss);
  it->Seek("");
  EXPECT_FALSE(it->Valid());
  EXPECT_EQ(it->status().code(), Code::kDataLoss);

  EXPECT_TRUE(layered_.store().Health().ok());
  EXPECT_EQ(Dump(layered_.store()), layered_.model());
}

TEST_P(RocksDbDamageTest, DamageIsRecordedEvenIfTheReaderIgnoresIt) {
  FlipBit(LastDeepestTable(), 0);
  EXPECT_TRUE(layered_.store().Damage().ok());
  for (const auto it = NewIterator(); it->Valid();) it->Next();
  EXPECT_EQ(layered_.store().Damage().code(), Code::kDataLoss);
  EXPECT_TRUE(layered_.store().Health().ok());
  layered_.store().ForgetDamage();
  EXPECT_TRUE(layered_.store().Damage().ok());
}

INSTANTIATE_TEST_SUITE_P(WithChangesInMemory, RocksDbDamageTest, ::testing::Bool());

// Checks that each read gives the right result or fails. Returns how many gets have failed.
int ExpectRightOrFailed(LayeredStore& layered) {
  int failed = 0;
  const Model& model = layered.model();
  for (int i = 0; i < LayeredStore::kKeys; i += 9) {
    const auto expected = model.find(NumberedKey(i));
    for (const ReadMode mode : {ReadMode::kCached, ReadMode::kBlocking}) {
      const auto value = layered.store().NewSnapshot()->Read(NumberedKey(i), mode);
      if (value.ok()) {
        EXPECT_EQ(value->value_or("none"), expected == model.end() ? "none" : expected->second);
      } else if (mode == ReadMode::kBlocking) {
        EXPECT_EQ(value.status().code(), Code::kDataLoss) << value.status().ToString();
        ++failed;
      }
    }
  }
  for (const ReadMode mode : {ReadMode::kCached, ReadMode::kBlocking}) {
    auto expected = model.begin();
    const auto it = layered.store().NewSnapshot()->Iterate("", "", mode);
    for (; it->Valid() && expected != model.end(); it->Next(), ++expected) {
      if (it->key() != expected->first || it->value() != expected->second) break;
    }
    EXPECT_FALSE(it->Valid()) << "a wrong record: " << it->key();
    if (it->status().ok()) {
      EXPECT_TRUE(expected == model.end());
    } else if (mode == ReadMode::kBlocking) {
      EXPECT_EQ(it->status().code(), Code::kDataLoss) << it->status().ToString();
    }
  }
  return failed;
}

// Opening the store reads all metadata of a table in level 0, and some of that of other tables.
TEST(RocksDbMetadataDamageTest, TheStoreOpensAndGivesNoWrongResult) {
  LayeredStore layered(NumberedKey);
  ASSERT_EQ(layered.tables().front().level, 0) << "the tables of level 0 have range deletions";
  for (const LayeredStore::Table& table : {layered.tables().front(), layered.tables().back()}) {
    int damaged = 0;
    const std::uint64_t size = std::filesystem::file_size(table.path);
    // The step is smaller than the smallest block.
    for (std::uint64_t offset = table.data_bytes; offset < size; offset += 37) {
      SCOPED_TRACE(offset);
      FlipBit(table.path, offset);
      ASSERT_TRUE(layered.Reopen().ok());
      damaged += layered.store().Damage().ok() ? 0 : 1;
      const int failed = ExpectRightOrFailed(layered);
      EXPECT_TRUE(table.level == 0 || failed < 10) << "only the table's key range is affected";
      FlipBit(table.path, offset);
    }
    EXPECT_GT(damaged, 0);
  }
}

TEST(RocksDbMetadataDamageTest, ATableIsOpenedOnceItsFaultHasPassed) {
  LayeredStore layered(NumberedKey);
  const std::string& path = layered.tables().front().path;
  const std::uint64_t footer = std::filesystem::file_size(path) - 1;
  layered.harness().fs().FailReads(path, footer, std::numeric_limits<int>::max());
  ASSERT_TRUE(layered.Reopen().ok());
  EXPECT_EQ(layered.store().Damage().code(), Code::kDataLoss);
  layered.WriteWithoutCheckpoint();
  EXPECT_TRUE(layered.Checkpoint().ok());
  EXPECT_GT(ExpectRightOrFailed(layered), 0);

  layered.harness().fs().FailReads(path, footer, 0);
  layered.store().ForgetDamage();
  EXPECT_EQ(Dump(layered.store()), layered.model());
  EXPECT_TRUE(layered.store().Damage().ok());
  ASSERT_TRUE(layered.Reopen().ok());
  EXPECT_EQ(Dump(layered.store()), layered.model());
}

// A compaction that lost the rest of a level would make the loss permanent.
TEST(RocksDbCompactionDamageTest, ACompactionFailsAndKeepsItsInput) {
  LayeredStore layered(NumberedKey);
  const std::string dir = std::filesystem::path(layered.tables().front().path).parent_path();
  layered.Close();
  for (const LayeredStore::Table& table : layered.tables()) {
    FlipBit(table.path, 0);
    EXPECT_FALSE(CompactIntoTables(dir, std::numeric_limits<int>::max()).ok()) << table.path;
    FlipBit(table.path, 0);
  }
  ASSERT_TRUE(layered.Reopen().ok());
  EXPECT_EQ(Dump(layered.store()), layered.model());
}

TEST(ReadGuardTest, ReportsATableThatCannotBeOpened) {
  LayeredStore layered(NumberedKey);
  layered.Close();
  const std::filesystem::path last = layered.tables().back().path;
  rocksdb::Options options;
  options.max_open_files = 20;  // Most tables are opened when an iterator reaches them.
  options.disable_auto_compactions = true;
  options.skip_stats_update_on_db_open = true;
  ReadGuard::Install(options);
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, last.parent_path(), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  std::filesystem::remove(last);

  ReadGuard guard;
  guard.Run([&db] {
    const std::unique_ptr<rocksdb::Iterator> it(db->NewIterator({}));
    for (it->SeekToFirst(); it->Valid();) it->Next();
  });
  EXPECT_TRUE(guard.status().IsCorruption()) << guard.status().ToString();
}

}  // namespace
}  // namespace etalon::store
