// Store::Purge, judged by searching the bytes of every file.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "engine/store/testing/rocksdb_fixture.h"

namespace etalon::store {
namespace {

class RocksDbPurgeTest : public RocksDbStoreTest {
 protected:
  RocksDbPurgeTest() {
    RocksDbOptions options = harness_.SmallOptions();
    options.idle_after = Duration::zero();
    EXPECT_TRUE(ReopenWith(options).ok());
  }

  // The names of the files that contain these bytes. Random ones survive compression.
  std::vector<std::string> FilesHolding(const std::string& bytes) const {
    std::vector<std::string> names;
    for (const std::string& path : FilesWith("")) {
      std::stringstream content;
      content << std::ifstream(path, std::ios::binary).rdbuf();
      if (content.str().find(bytes) != std::string::npos) {
        names.push_back(std::filesystem::path(path).filename());
      }
    }
    return names;
  }
  // Spreads records over the keys from "a" to "z".
  void Fill(int checkpoints) {
    for (int i = 0; i < checkpoints; ++i) {
      for (char letter = 'a'; letter < 'z'; ++letter) {
        ASSERT_TRUE(Put(letter + std::to_string(filled_), Noise(2000)).ok());
      }
      ++filled_;
      ASSERT_TRUE(Checkpoint().ok());
    }
  }
  void ExpectFilled() const {
    for (int i = 0; i < filled_; ++i) {
      for (char letter = 'a'; letter < 'z'; ++letter) {
        EXPECT_TRUE(store_->Get(letter + std::to_string(i)).value().has_value());
      }
    }
  }
  void Delete(const std::string& key) {
    Batch batch;
    batch.Delete(key);
    ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  }
  void StartPurge(const std::string& begin, const std::string& end) {
    purged_.reset();
    store_->Purge(begin, end, [this](const Status& status) { purged_ = status; });
  }
  void FinishPurge() {
    harness_.RunUntil([this] { return purged_.has_value(); });
    EXPECT_TRUE(purged_.value_or(Internal("no result")).ok());
  }
  void Purge(const std::string& begin = "", const std::string& end = "") {
    StartPurge(begin, end);
    FinishPurge();
  }
  void AwaitActivity(const std::string& part) {
    while (!purged_ && store_->PurgeActivity().find(part) == std::string::npos) {
      ASSERT_TRUE(Checkpoint().ok());
    }
    ASSERT_FALSE(purged_.has_value());
  }

  const std::string name_ = Noise(24);
  const std::string secret_ = Noise(64);
  std::optional<Status> purged_;

 private:
  int filled_ = 0;
};

TEST_F(RocksDbPurgeTest, RemovesTheKeyAndValueFromTablesAndTheManifest) {
  // As the only key of a table, it is in the manifest too.
  ASSERT_TRUE(Put("m" + name_, secret_).ok());
  ASSERT_TRUE(Checkpoint().ok());
  Fill(30);
  Delete("m" + name_);
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_FALSE(FilesHolding(secret_).empty());
  EXPECT_THAT(FilesHolding(name_), ::testing::Contains(::testing::StartsWith("MANIFEST")));
  Purge("m" + name_, "m" + name_ + '\0');
  EXPECT_THAT(FilesHolding(secret_), ::testing::IsEmpty());
  EXPECT_THAT(FilesHolding(name_), ::testing::IsEmpty());
  EXPECT_TRUE(store_->Health().ok());
  Fill(1);
  ASSERT_TRUE(Reopen().ok());
  ExpectFilled();
}

TEST_F(RocksDbPurgeTest, RemovesTheKeyOfADeletionThatNoDeeperLevelHas) {
  Fill(30);
  Purge();
  for (const std::string prefix : {"A", "m", "~"}) {
    ASSERT_TRUE(Put(prefix + name_, secret_).ok());
    Delete(prefix + name_);
    Fill(1);
    EXPECT_FALSE(FilesHolding(name_).empty());
    Purge(prefix + name_, prefix + name_ + '\0');
    EXPECT_THAT(FilesHolding(name_), ::testing::IsEmpty()) << prefix;
  }
}

TEST_F(RocksDbPurgeTest, AllOfTheStoreLosesOverwrittenValuesAndDeletedRanges) {
  for (const char* prefix : {"b", "q", "y"}) ASSERT_TRUE(Put(prefix + name_, secret_).ok());
  Fill(40);
  Purge();
  ASSERT_GT(Gauge("tables"), 12);
  ASSERT_EQ(FilesHolding(secret_).size(), 3U);
  Batch batch;
  batch.Put("b" + name_, "new");
  batch.DeleteRange("q" + name_, "q" + name_ + "z");
  batch.Delete("y" + name_);
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  StartPurge("", "");
  Fill(15);
  FinishPurge();
  EXPECT_THAT(FilesHolding(secret_), ::testing::IsEmpty());
  EXPECT_EQ(store_->Get("b" + name_).value(), "new");
  ExpectFilled();
}

TEST_F(RocksDbPurgeTest, EmptiesAStoreWithoutRecords) {
  Purge();
  ASSERT_TRUE(Put(name_, secret_).ok());
  ASSERT_TRUE(Checkpoint().ok());
  Delete(name_);
  Purge();
  EXPECT_THAT(FilesHolding(name_), ::testing::IsEmpty());
}

TEST_F(RocksDbPurgeTest, WaitsForAnOlderSnapshotAndForIteratorsOnOldTables) {
  ASSERT_TRUE(Put("m", secret_).ok());
  Fill(2);
  std::unique_ptr<Snapshot> older = store_->NewSnapshot();
  Delete("m");
  StartPurge("m", "n");
  AwaitActivity("an older read");
  EXPECT_EQ(older->Get("m").value(), secret_);
  std::unique_ptr<Iterator> newer = store_->NewSnapshot()->NewIterator("a", "");
  older.reset();
  AwaitActivity("its old tables");
  EXPECT_FALSE(FilesHolding(secret_).empty());
  newer.reset();
  FinishPurge();
  EXPECT_THAT(FilesHolding(secret_), ::testing::IsEmpty());
}

TEST_F(RocksDbPurgeTest, WorksWhileSpaceIsLow) {
  ASSERT_TRUE(Put("m", secret_).ok());
  Fill(20);
  store_->SetReserve(std::filesystem::space(dir()).available);
  Delete("m");
  Purge();
  EXPECT_THAT(FilesHolding(secret_), ::testing::IsEmpty());
  ExpectFilled();
}

TEST_F(RocksDbPurgeTest, TheStoreMayEndDuringAPurge) {
  Fill(2);
  std::unique_ptr<Snapshot> older = store_->NewSnapshot();
  Delete("a0");
  StartPurge("", "");
  AwaitActivity("an older read");
  older.reset();
  ASSERT_TRUE(Reopen().ok());
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_FALSE(purged_.has_value());
  EXPECT_FALSE(store_->Get("a0").value().has_value());
}

}  // namespace
}  // namespace etalon::store
