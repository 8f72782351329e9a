#include <cstddef>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "engine/store/rocksdb/rocksdb_full_disk.h"
#include "engine/store/rocksdb/rocksdb_metadata_copy.h"
#include "engine/store/testing/rocksdb_fixture.h"

namespace etalon::store {
namespace {

class TornManifestTest : public RocksDbStoreTest {
 protected:
  static constexpr std::size_t kSector = 512;

  void SetUp() override {
    RocksDbOptions options = harness_.SmallOptions();
    options.auto_compactions = false;
    options.write_buffer_bytes = 1 << 20;
    ASSERT_TRUE(ReopenWith(options).ok());
    Save("a");
  }

  // The manifest's update holds the key twice, so a long key makes it span sectors.
  void Save(const std::string& key) {
    ASSERT_TRUE(Put(key, "value").ok());
    ASSERT_TRUE(Checkpoint().ok());
  }
  std::string Manifest() const {
    std::string name;
    std::ifstream(dir() + "/CURRENT") >> name;
    return dir() + '/' + name;
  }
  std::size_t Size() const { return std::filesystem::file_size(Manifest()); }
  std::size_t LastSector() const { return (Size() - 1) / kSector * kSector; }
  // The copy never has an unsynced update.
  void Overwrite(std::size_t at, std::size_t size, char byte) {
    store_.reset();
    std::filesystem::remove(MetadataCopyPath(Manifest()).value_or(""));
    std::fstream file(Manifest(), std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(static_cast<std::streamoff>(at)) << std::string(size, byte);
  }
  void ExpectPreviousCheckpoint(const std::string& lost) {
    const Status opened = Reopen();
    ASSERT_TRUE(opened.ok()) << opened.ToString();
    EXPECT_EQ(*store_->Get("a"), "value");
    EXPECT_EQ(*store_->Get(lost), std::nullopt);
    Save("z");
    ASSERT_TRUE(Reopen().ok());
    EXPECT_EQ(*store_->Get("z"), "value");
  }
  void ExpectCorruptAndUnchanged() {
    const std::size_t size = Size();
    ExpectDamaged(Reopen());
    EXPECT_EQ(Size(), size);
  }

  const std::string long_key_ = std::string(2 * kSector, 'k');
};

TEST_F(TornManifestTest, AnUpdateThatLacksASectorIsDropped) {
  Save(long_key_);
  Overwrite(LastSector() - kSector, kSector, 0);
  ExpectPreviousCheckpoint(long_key_);
}

TEST_F(TornManifestTest, AnUpdateThatEndsInZerosIsDropped) {
  Save(long_key_);
  const std::size_t from = LastSector() - kSector;
  Overwrite(from, Size() - from, 0);
  ExpectPreviousCheckpoint(long_key_);
}

TEST_F(TornManifestTest, AnUpdateThatLacksAPartOfItsHeaderIsDropped) {
  // These are the last bytes of a header, followed by the payload.
  const std::string rest = std::string("\3\0\1", 3) + "abc";
  // Pads the manifest until the next header spans two sectors.
  for (int round = 0; kSector - Size() % kSector > 4; ++round) {
    ASSERT_LT(round, 10);
    const std::size_t before = Size();
    Save(long_key_);
    const std::size_t predicted = 2 * Size() - before;
    Save(long_key_ + std::string((2 * kSector - 2 - predicted % kSector) / 2, 'k'));
  }
  const std::size_t lost = kSector - Size() % kSector;
  store_.reset();
  std::ofstream(Manifest(), std::ios::app | std::ios::binary)
      << std::string(lost, '\0') << std::string(4 - lost, 'c') << rest;
  ExpectPreviousCheckpoint("b");
}

TEST_F(TornManifestTest, AnUpdateOfSeveralBlocksIsDroppedAsAWhole) {
  const std::string key(40 << 10, 'k');
  Save(key);
  Overwrite(32 << 10, kSector, 0);
  ExpectPreviousCheckpoint(key);
}

TEST_F(TornManifestTest, ZerosInAnEarlierUpdateAreCorruption) {
  Save(long_key_);
  const std::size_t at = LastSector() - kSector;
  Save("b");
  Overwrite(at, kSector, 0);
  ExpectCorruptAndUnchanged();
}

TEST_F(TornManifestTest, OtherDamageToTheLastUpdateIsCorruption) {
  Save(long_key_);
  Overwrite(LastSector() - kSector, kSector - 1, 0);
  ExpectCorruptAndUnchanged();
}

TEST_F(TornManifestTest, AnUpdateIsWrittenOnlyAfterThePreviousOneIsSynced) {
  const auto disk = std::make_shared<FaultyFs>();
  const std::string path = harness_.root() + "/MANIFEST-000001";
  std::unique_ptr<rocksdb::FSWritableFile> file;
  ASSERT_TRUE(NewFullDiskGuard(disk)->NewWritableFile(path, {}, &file, nullptr).ok());
  ASSERT_TRUE(file->Append("a", {}, nullptr).ok());
  ASSERT_TRUE(file->Sync({}, nullptr).ok());
  disk->FailSyncs("MANIFEST", 0);
  EXPECT_TRUE(file->Append("b", {}, nullptr).ok());
  EXPECT_FALSE(file->Append("c", {}, nullptr).ok());
  EXPECT_EQ(std::filesystem::file_size(path), 2U);
}

}  // namespace
}  // namespace etalon::store
