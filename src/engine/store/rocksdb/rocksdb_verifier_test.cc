// Store::Verify on RocksDB, and how a damaged store goes on working.
#include <filesystem>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "engine/store/rocksdb/rocksdb_metadata_copy.h"
#include "engine/store/store_set.h"
#include "engine/store/testing/rocksdb_fixture.h"
#include "engine/store/testing/tables.h"
#include "env/posix/testing/becomes_true.h"

namespace etalon::store {
namespace {

class RocksDbVerifyTest : public RocksDbStoreTest {
 protected:
  static constexpr std::uint64_t kPartBytes = 16 << 10;
  static constexpr int kLasting = std::numeric_limits<int>::max();

  struct Pass {
    int parts = 0;
    int damaged_parts = 0;
    std::uint64_t bytes = 0;
  };

  RocksDbVerifyTest() { Restart(/*compactions=*/false); }

  // Without compactions, a table that a test damages stays in use.
  void Restart(bool compactions) {
    RocksDbOptions options = harness_.SmallOptions();
    options.auto_compactions = compactions;
    ASSERT_TRUE(ReopenWith(std::move(options)).ok());
  }

  static std::string Key(int number) { return "k" + std::to_string(10'000 + number); }

  // Writes one table of about 1 KB for each record.
  void WriteTable(int records) {
    for (int i = 0; i < records; ++i) ASSERT_TRUE(Put(Key(i), Noise(1000)).ok());
    ASSERT_TRUE(Checkpoint().ok());
  }
  Store::Verified Part(const std::string& cursor) {
    std::optional<Result<Store::Verified>> part;
    store_->Verify(cursor, kPartBytes, [&](Result<Store::Verified> got) { part = std::move(got); });
    harness_.RunUntil([&part] { return part.has_value(); });
    return part->value();
  }
  Pass Finish(std::string cursor = "") {
    Pass pass;
    do {
      const Store::Verified part = Part(cursor);
      ++pass.parts;
      pass.bytes += part.bytes;
      if (!part.damage.ok()) {
        ExpectDamaged(part.damage);
        ++pass.damaged_parts;
      }
      cursor = part.cursor;
    } while (!cursor.empty());
    return pass;
  }
};

TEST_F(RocksDbVerifyTest, APassReadsEverythingInSmallParts) {
  EXPECT_EQ(Finish().damaged_parts, 0);
  WriteTable(200);
  WriteTable(100);
  const Pass pass = Finish();
  EXPECT_EQ(pass.damaged_parts, 0);
  EXPECT_GE(pass.bytes, TableBytes());
  EXPECT_GT(pass.parts, 5);
  EXPECT_LT(pass.parts, 25);
  EXPECT_TRUE(store_->Damage().ok());
}

TEST_F(RocksDbVerifyTest, FindsDamageAnywhereInATableAlthoughItsBlocksAreCached) {
  WriteTable(100);
  const Model records = Dump(*store_);
  const std::string table = FilesWith(".sst").at(0);
  const std::uint64_t data_bytes = *EndOfDataBlocks(table);
  // The footer's padding is not used, and has no checksum.
  const std::uint64_t footer = std::filesystem::file_size(table) - 53;
  for (std::uint64_t at = 0; at < footer; at += at + 3001 < data_bytes ? 3001 : 41) {
    if (at < data_bytes && at + 3001 >= data_bytes) at = data_bytes - 1;
    FlipBit(table, at);
    EXPECT_EQ(Finish().damaged_parts, 1) << at;
    FlipBit(table, at);
    ExpectDamaged(store_->Damage());
    store_->ForgetDamage();
  }
  harness_.fs().FailReads(table, data_bytes / 2, kLasting);
  EXPECT_EQ(Finish().damaged_parts, 1);
  EXPECT_EQ(Dump(*store_), records);
}

TEST_F(RocksDbVerifyTest, FindsAndReplacesADamagedManifest) {
  WriteTable(1);
  const std::string manifest = FilesWith("MANIFEST").at(0);
  FlipBit(manifest, std::filesystem::file_size(manifest) - 1);
  EXPECT_EQ(Finish().damaged_parts, 1);
  EXPECT_EQ(Finish().damaged_parts, 0);
}

TEST_F(RocksDbVerifyTest, RenewsADamagedCopyOfMetadata) {
  WriteTable(100);
  const Model records = Dump(*store_);
  const std::string table = FilesWith(".sst").at(0);
  FlipBit(MetadataCopyPath(table).value_or(""), 100);
  EXPECT_EQ(Finish().damaged_parts, 0);
  FlipBit(table, std::filesystem::file_size(table) - 1);
  Restart(/*compactions=*/false);
  EXPECT_EQ(Dump(*store_), records);
}

TEST_F(RocksDbVerifyTest, MakesNoCopyOutOfTheReserve) {
  WriteTable(100);
  const std::string copy = MetadataCopyPath(FilesWith(".sst").at(0)).value_or("");
  ASSERT_TRUE(std::filesystem::remove(copy));
  harness_.fs().SetVolume(1 << 20);
  store_->SetReserve(1 << 20);
  EXPECT_EQ(Finish().damaged_parts, 0);
  EXPECT_FALSE(std::filesystem::exists(copy));
  store_->SetReserve(0);
  EXPECT_EQ(Finish().damaged_parts, 0);
  EXPECT_TRUE(std::filesystem::exists(copy));
}

TEST_F(RocksDbVerifyTest, ACursorSurvivesARestartAndHoldsNoKey) {
  WriteTable(200);
  const std::string first = FilesWith(".sst").at(0);
  WriteTable(200);
  FlipBit(first, 100'000);
  Store::Verified part = Part("");
  while (part.damage.ok()) {
    ASSERT_NE(part.cursor, "");
    EXPECT_THAT(part.cursor, ::testing::Not(::testing::HasSubstr("k10")));
    part = Part(part.cursor);
  }
  part = Part(part.cursor);
  ASSERT_TRUE(Reopen().ok());
  const Pass rest = Finish(part.cursor);
  EXPECT_EQ(rest.damaged_parts, 0) << "the first table is not read again";
  EXPECT_GE(rest.bytes, 200'000u);
}

TEST_F(RocksDbVerifyTest, APassEndsAlthoughTablesAreAddedAndCompacted) {
  Restart(/*compactions=*/true);
  WriteTable(200);
  int parts = 0;
  for (Store::Verified part = Part(""); !part.cursor.empty(); part = Part(part.cursor)) {
    ASSERT_TRUE(part.damage.ok());
    ASSERT_LT(++parts, 20);
    for (int i = 0; i < 3; ++i) WriteTable(200);
  }
  EXPECT_TRUE(store_->Damage().ok());
}

TEST_F(RocksDbVerifyTest, ABadSectorCostsABulkReadOnlyItsBlock) {
  WriteTable(200);
  Restart(/*compactions=*/false);
  harness_.fs().FailReads(FilesWith(".sst").at(0), 150'000, kLasting);
  int read = 0;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto it = store_->NewSnapshot()->Iterate("", "", ReadMode::kBulk);
    for (read = 0; it->Valid(); it->Next()) ++read;
    ExpectDamaged(it->status());
  }
  EXPECT_GE(read, 142);
}

TEST_F(RocksDbVerifyTest, ACopyThatOpensDamagedIsNotAdopted) {
  WriteTable(10);
  const std::string table = FilesWith(".sst").at(0);
  store_.reset();
  FlipBit(table, std::filesystem::file_size(table) - 1);
  StoreSet stores(harness_.disk(), harness_.factory(), "stores");
  ASSERT_TRUE(stores.Open().ok());
  std::optional<Status> adopted;
  stores.AdoptFresh("g-1", "s", [&](const Result<Store*>& fresh) { adopted = fresh.status(); });
  harness_.RunUntil([&adopted] { return adopted.has_value(); });
  EXPECT_EQ(adopted->code(), Code::kDataLoss) << adopted->ToString();
  EXPECT_EQ(stores.Fresh(), nullptr);
}

// RocksDB reads the block at which a new table begins.
TEST_F(RocksDbVerifyTest, ACheckpointSucceedsOverADamagedBlock) {
  WriteTable(100);
  Restart(/*compactions=*/false);
  FlipBit(FilesWith(".sst").at(0), 0);
  Batch batch;
  batch.DeleteRange(Key(50), Key(60));
  batch.Put(Key(0), "new");
  batch.Put(Key(55), "new");
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  ExpectDamaged(store_->Damage());
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(*store_->Get(Key(0)), "new");
  EXPECT_EQ(*store_->Get(Key(55)), "new");
  EXPECT_EQ(*store_->Get(Key(56)), std::nullopt);
}

TEST_F(RocksDbVerifyTest, CompactionsStopAtDamageAndResumeWhenItIsForgotten) {
  WriteTable(200);
  const std::string table = FilesWith(".sst").at(0);
  harness_.fs().FailReads(table, 100'000, kLasting);
  Restart(/*compactions=*/true);
  while (store_->Damage().ok() && Gauge("level0_files") < 40) WriteTable(1);
  ASSERT_TRUE(BecomesTrue([this] { return !store_->Damage().ok(); }));
  // Level 0 has room for fewer tables than this, so they are merged.
  for (int i = 0; i < 80; ++i) WriteTable(1);
  EXPECT_TRUE(store_->Health().ok());
  EXPECT_TRUE(store_->Get(Key(199)).ok());
  EXPECT_TRUE(std::filesystem::exists(table));

  harness_.fs().FailReads(table, 100'000, 0);
  store_->ForgetDamage();
  for (int i = 0; i < 20; ++i) WriteTable(200);
  EXPECT_TRUE(BecomesTrue([&table] { return !std::filesystem::exists(table); }));
  EXPECT_TRUE(store_->Damage().ok());
}

}  // namespace
}  // namespace etalon::store
