// Damage to a manifest or to a table's metadata costs no record.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <limits>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "engine/store/rocksdb/rocksdb_copy_backfill.h"
#include "engine/store/rocksdb/rocksdb_metadata_copy.h"
#include "engine/store/testing/layered_store.h"
#include "engine/store/testing/rocksdb_fixture.h"
#include "engine/store/testing/tables.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

constexpr int kEveryRead = std::numeric_limits<int>::max();

std::string CopyOf(const std::string& path) { return MetadataCopyPath(path).value_or(""); }

// The store finds tables without copies, and makes those in the background.
class LayeredMetadataTest : public ::testing::Test {
 protected:
  static std::string Key(int number) { return "k" + std::to_string(1000 + number); }

  void SetUp() override {
    for (const LayeredStore::Table& table : layered_.tables()) {
      ASSERT_TRUE(BecomesTrue([&table] {
        return MetadataCopyReader(*rocksdb::FileSystem::Default(), table.path)
            .Covers(table.data_bytes, std::filesystem::file_size(table.path));
      }));
    }
  }

  // A block that is read on demand fails one read, which makes the store turn to the copies.
  void ExpectAllRecords() {
    ASSERT_TRUE(layered_.Reopen().ok());
    const Store& store = layered_.store();
    for (const auto it = store.NewSnapshot()->NewIterator("", ""); it->Valid();) it->Next();
    EXPECT_EQ(Dump(store), layered_.model());
    for (int i = 0; i < LayeredStore::kKeys; i += 9) {
      auto value = store.Get(Key(i));
      if (!value.ok()) value = store.Get(Key(i));
      ASSERT_TRUE(value.ok()) << value.status().ToString();
      const auto expected = layered_.model().find(Key(i));
      EXPECT_EQ(value->value_or(""), expected == layered_.model().end() ? "" : expected->second);
    }
    damaged_ += store.Damage().ok() ? 0 : 1;
  }

  LayeredStore layered_{Key, /*copies=*/true};
  int damaged_ = 0;
};

TEST_F(LayeredMetadataTest, AFlippedBitCostsNoRecordAndIsReported) {
  for (const LayeredStore::Table& table : {layered_.tables().front(), layered_.tables().back()}) {
    const std::uint64_t size = std::filesystem::file_size(table.path);
    // The step is smaller than the smallest block.
    for (std::uint64_t offset = table.data_bytes; offset < size; offset += 37) {
      SCOPED_TRACE(offset);
      FlipBit(table.path, offset);
      ASSERT_NO_FATAL_FAILURE(ExpectAllRecords());
      FlipBit(table.path, offset);
    }
    EXPECT_GT(std::exchange(damaged_, 0), 0);
  }
}

TEST_F(LayeredMetadataTest, AnUnreadableSectorCostsNoRecordAndIsReported) {
  for (const LayeredStore::Table& table : layered_.tables()) {
    const std::uint64_t size = std::filesystem::file_size(table.path);
    for (const std::uint64_t offset : {(table.data_bytes + size) / 2, size - 1}) {
      layered_.harness().fs().FailReads(table.path, offset, kEveryRead);
      ASSERT_NO_FATAL_FAILURE(ExpectAllRecords());
    }
    EXPECT_GT(std::exchange(damaged_, 0), 0);
  }
}

class MetadataCopyTest : public RocksDbStoreTest {
 protected:
  MetadataCopyTest() { Restart(/*compactions=*/false); }

  void Restart(bool compactions) {
    RocksDbOptions options = harness_.SmallOptions();
    options.auto_compactions = compactions;
    ASSERT_TRUE(ReopenWith(std::move(options)).ok());
  }
  // Each table adds about `2 * key_bytes` to the manifest, and an index of several pages.
  void WriteTables(int tables, std::size_t key_bytes = 500) {
    for (int table = 0; table < tables; ++table) {
      for (int i = 0; i < 40; ++i) {
        const std::string key = std::string(key_bytes, 'k') + Noise(8);
        ASSERT_TRUE(Put(key, records_[key] = Noise(2000)).ok());
      }
      ASSERT_TRUE(Checkpoint().ok());
    }
  }
  // Runs `damage` on the closed store, and restores the store after it was read.
  template <class Damage>
  void ExpectNoLossAfter(const Damage& damage) {
    store_.reset();
    const std::string saved = harness_.root() + "/saved";
    std::filesystem::copy(dir(), saved);
    damage();
    const Status opened = Reopen();
    ASSERT_TRUE(opened.ok()) << opened.ToString();
    EXPECT_TRUE(Dump(*store_) == records_);
    store_.reset();
    std::filesystem::remove_all(dir());
    std::filesystem::rename(saved, dir());
  }
  std::string Manifest() const {
    std::string name;
    std::ifstream(dir() + "/CURRENT") >> name;
    return dir() + '/' + name;
  }
  bool CopiesMatchOriginals() const {
    std::set<std::string> expected;
    for (const std::string& path : FilesWith("")) expected.insert(CopyOf(path));
    expected.erase("");
    const auto copies = FilesWith(".meta");
    return expected == std::set(copies.begin(), copies.end());
  }

  Model records_;
};

// This includes the size of a record, by which RocksDB alone would take the file to end early.
TEST_F(MetadataCopyTest, AFlippedBitAnywhereInTheManifestCostsNothing) {
  WriteTables(1, /*key_bytes=*/1);
  const std::string manifest = Manifest();
  for (std::uint64_t at = 0; at < std::filesystem::file_size(manifest); ++at) {
    SCOPED_TRACE(at);
    ASSERT_NO_FATAL_FAILURE(ExpectNoLossAfter([&] { FlipBit(manifest, at); }));
  }
}

TEST_F(MetadataCopyTest, AManifestThatIsUnreadableOrHasLostItsEndCostsNothing) {
  WriteTables(12);
  const std::string manifest = Manifest();
  const std::uint64_t size = std::filesystem::file_size(manifest);
  ASSERT_GT(size, 12'000U);
  ExpectNoLossAfter([&] { std::filesystem::resize_file(manifest, size / 2); });
  ExpectNoLossAfter([&] {
    std::filesystem::resize_file(manifest, size - 1000);
    std::filesystem::resize_file(manifest, size);
  });
  ExpectNoLossAfter([&] { harness_.fs().FailReads(manifest, size / 2, kEveryRead); });
}

TEST_F(MetadataCopyTest, ADamagedCopyIsReplacedByTheOriginalPageByPage) {
  WriteTables(12);
  const std::string manifest = Manifest();
  const std::string copy = CopyOf(manifest);
  ExpectNoLossAfter([&] { FlipBit(copy, 100); });
  ExpectNoLossAfter([&] {
    FlipBit(copy, 5000);
    FlipBit(manifest, 100);
    FlipBit(manifest, 9000);
  });
  ExpectNoLossAfter([&] {
    std::filesystem::resize_file(copy, 6000);
    FlipBit(manifest, 100);
  });
  ExpectNoLossAfter([&] { harness_.fs().FailReads(copy, 5000, kEveryRead); });
}

TEST_F(MetadataCopyTest, AnIntactManifestOverrulesTheCopyOfAnotherOne) {
  WriteTables(1);
  const std::string stale = harness_.root() + "/stale";
  std::filesystem::copy(CopyOf(Manifest()), stale);
  Restart(/*compactions=*/false);
  WriteTables(1);
  ExpectNoLossAfter([&] { std::filesystem::rename(stale, CopyOf(Manifest())); });
}

TEST_F(MetadataCopyTest, ADamagedPointerToTheOnlyManifestCostsNothing) {
  WriteTables(2);
  ASSERT_TRUE(BecomesTrue([this] { return FilesWith("MANIFEST").size() == 1; }));
  const std::string pointer = dir() + "/CURRENT";
  for (std::uint64_t at = 0; at < std::filesystem::file_size(pointer); ++at) {
    ASSERT_NO_FATAL_FAILURE(ExpectNoLossAfter([&] { FlipBit(pointer, at); }));
  }
}

TEST_F(MetadataCopyTest, CheckpointsAndCompactionsMakeAndRemoveCopies) {
  WriteTables(12);
  EXPECT_TRUE(BecomesTrue([this] { return CopiesMatchOriginals(); }));
  Restart(/*compactions=*/true);
  const auto written = FilesWith(".sst");
  const auto exists = [](const std::string& path) { return std::filesystem::exists(path); };
  ASSERT_TRUE(BecomesTrue([&] {
    return !std::all_of(written.begin(), written.end(), exists) && CopiesMatchOriginals();
  }));
  Restart(/*compactions=*/false);
  ASSERT_TRUE(BecomesTrue([this] { return CopiesMatchOriginals(); }));
  store_.reset();
  ExpectNoLossAfter([this] {
    for (const std::string& table : FilesWith(".sst")) {
      FlipBit(table, std::filesystem::file_size(table) - 1);
    }
  });
}

TEST_F(MetadataCopyTest, TablesThatWereWrittenInTheReserveGetCopiesOnceSpaceReturns) {
  harness_.fs().SetVolume(8 << 20);
  store_->SetReserve(8 << 20);
  WriteTables(20);
  ASSERT_EQ(FilesWith(".meta").size(), FilesWith("MANIFEST").size());
  harness_.fs().SetVolume(64 << 20);
  ASSERT_TRUE(BecomesTrue([this] { return CopiesMatchOriginals(); }));
  ExpectNoLossAfter([this] {
    for (const std::string& table : FilesWith(".sst")) {
      FlipBit(table, std::filesystem::file_size(table) - 1);
    }
  });
}

TEST_F(MetadataCopyTest, ACopyThatFailedUnderAnUnreportedQuotaIsMadeLater) {
  harness_.fs().SetVolume(8 << 20);
  store_->SetReserve(8 << 20);
  WriteTables(1);
  harness_.fs().SetVolume(0, /*overstated=*/64 << 20);
  ASSERT_TRUE(BecomesTrue([this] { return harness_.fs().rejected_appends() > 0; }));
  ASSERT_FALSE(CopiesMatchOriginals());
  harness_.fs().SetVolume(64 << 20);
  EXPECT_TRUE(BecomesTrue([this] { return CopiesMatchOriginals(); }));
}

TEST_F(MetadataCopyTest, ACopyThatFailsDoesNotHoldUpTheOthers) {
  WriteTables(3);
  store_.reset();
  const auto tables = std::make_shared<TableList>();
  for (const std::string& table : FilesWith(".sst")) {
    std::filesystem::remove(CopyOf(table));
    tables->emplace_back().name = table.substr(dir().size());
  }
  ASSERT_EQ(tables->size(), 3U);
  const auto copy = [&](std::size_t table) { return CopyOf(dir() + tables->at(table).name); };
  for (const std::size_t failing : {0, 2}) {
    std::filesystem::create_symlink("missing/directory", copy(failing));
  }
  Database database;
  database.dir = dir();
  database.env = rocksdb::NewCompositeEnv(rocksdb::FileSystem::Default());
  CopyBackfill(database, *database.env, /*enabled=*/true).Step(tables);
  EXPECT_FALSE(std::filesystem::exists(copy(0)));
  EXPECT_TRUE(std::filesystem::exists(copy(1)));
  EXPECT_FALSE(std::filesystem::exists(copy(2)));
}

// An older version leaves such copies, and they may hold the keys of erased records.
TEST_F(MetadataCopyTest, AStartRemovesCopiesWithoutAnOriginal) {
  WriteTables(1);
  store_.reset();
  const std::string orphan = dir() + "/000999.meta";
  std::filesystem::copy(CopyOf(FilesWith(".sst").at(0)), orphan);
  ASSERT_TRUE(Reopen().ok());
  EXPECT_FALSE(std::filesystem::exists(orphan));
}

}  // namespace
}  // namespace etalon::store
