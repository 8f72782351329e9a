#include "engine/store/rocksdb/rocksdb_store.h"

#include <rocksdb/sst_file_reader.h>
#include <sys/mount.h>
#include <sys/resource.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <fstream>
#include <thread>

#include "engine/store/rocksdb/rocksdb_block_cache.h"
#include "engine/store/rocksdb/rocksdb_options.h"
#include "engine/store/testing/model.h"
#include "engine/store/testing/rocksdb_fixture.h"
#include "engine/store/testing/tables.h"
#include "gmock/gmock.h"

namespace etalon::store {
namespace {

using ::testing::HasSubstr;

namespace fs = std::filesystem;

TEST_F(RocksDbStoreTest, ADamagedTableIsDataLoss) {
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(Put("k" + std::to_string(i), Noise(100)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  store_.reset();
  const auto tables = FilesWith(".sst");
  ASSERT_EQ(tables.size(), 1u);
  FlipBit(tables.front(), fs::file_size(tables.front()) / 3);
  ASSERT_TRUE(Reopen().ok());  // the index is whole: only a read finds it
  EXPECT_TRUE(store_->Damage().ok());
  int lost = 0;
  for (int i = 0; i < 200; ++i) {
    const auto value = store_->Get("k" + std::to_string(i));
    if (value.ok()) continue;
    ExpectDamaged(value.status());
    ++lost;
  }
  EXPECT_GT(lost, 0);
  EXPECT_LT(lost, 200);
  ExpectDamaged(store_->Damage());
  EXPECT_TRUE(store_->Health().ok());

  // An iterator's finding counts as well.
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(store_->Damage().ok());
  const auto snapshot = store_->NewSnapshot();
  const auto it = snapshot->NewIterator("", "");
  int seen = 0;
  for (; it->Valid(); it->Next()) ++seen;
  EXPECT_LT(seen, 200);
  ExpectDamaged(it->status());
  ExpectDamaged(store_->Damage());
  EXPECT_TRUE(store_->Health().ok());
}

TEST_F(RocksDbStoreTest, WhatIsMissingOrDamagedAtOpenIsDataLoss) {
  ASSERT_TRUE(Put("a", "1").ok());
  ASSERT_TRUE(Checkpoint().ok());
  store_.reset();
  const std::string copy = harness_.root() + "/copy";
  fs::copy(dir(), copy);
  const auto again = [&] {
    fs::remove_all(dir());
    fs::copy(copy, dir());
  };
  ASSERT_TRUE(Reopen().ok());
  store_.reset();
  for (const char* part : {".sst", "MANIFEST", "CURRENT"}) {
    SCOPED_TRACE(part);
    again();
    const auto files = FilesWith(part);
    ASSERT_EQ(files.size(), 1u);
    fs::remove(files.front());
    ExpectDamaged(Reopen());
  }
  again();
  const auto manifests = FilesWith("MANIFEST");
  FlipBit(manifests.front(), fs::file_size(manifests.front()) / 2);
  for (const std::string& metadata_copy : FilesWith(".meta")) FlipBit(metadata_copy, 20);
  ExpectDamaged(Reopen());
  fs::remove_all(dir());
  ExpectDamaged(Reopen());
}

TEST_F(RocksDbStoreTest, AFullDiskIsReportedAndHealedWithoutARestart) {
  for (const char* key : {"a", "b", "c", "d", "e"}) ASSERT_TRUE(Put(key, "old").ok());
  ASSERT_TRUE(Checkpoint().ok());
  harness_.fs().SetFull(true);
  Batch batch;
  batch.Delete("a");
  batch.DeleteRange("b", "d");
  batch.Put("f", "first");
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  const auto fails = [this] {
    const Status full = Checkpoint();
    EXPECT_EQ(full.code(), Code::kResourceExhausted) << full.ToString();
    EXPECT_EQ(full.reason(), Reason::kDiskFull);
    EXPECT_THAT(full.message(), HasSubstr(dir()));
    EXPECT_EQ(store_->Health().reason(), Reason::kDiskFull);
  };
  fails();
  // Reads and writes go on over what the failed checkpoint left.
  const Model then{{"d", "old"}, {"e", "old"}, {"f", "first"}};
  EXPECT_EQ(Dump(*store_), then);
  const auto snapshot = store_->NewSnapshot();
  batch.Put("b", "second");
  batch.Delete("f");
  batch.DeleteRange("c", "e");
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  fails();
  const Model now{{"b", "second"}, {"e", "old"}};
  EXPECT_EQ(Dump(*store_), now);
  EXPECT_EQ(*store_->Get("d"), std::nullopt);
  EXPECT_EQ(*store_->Get("e"), "old");

  harness_.fs().SetFull(false);
  const Status healed = Checkpoint();
  EXPECT_TRUE(healed.ok()) << healed.ToString();
  EXPECT_TRUE(store_->Health().ok());
  EXPECT_EQ(Dump(*store_), now);
  EXPECT_EQ(Dump(*snapshot), then);
  EXPECT_EQ(*snapshot->Get("f"), "first");
}

// The disk fills up under a checkpoint that nobody asked for.
TEST_F(RocksDbStoreTest, AFullDiskIsMetByWritesToo) {
  harness_.fs().SetFull(true);
  int written = 0;
  Batch batch;
  Status status;
  do {
    batch = One("k" + std::to_string(written), Noise(10'000));
    status = store_->Write(std::move(batch));
    if (status.ok()) ++written;
    ASSERT_LT(written, 1000) << "the memory is bounded";
  } while (status.ok() || status.reason() == Reason::kOverloaded);
  EXPECT_EQ(status.reason(), Reason::kDiskFull) << status.ToString();
  EXPECT_EQ(store_->Health().reason(), Reason::kDiskFull);
  EXPECT_EQ(batch.ops().size(), 1u);  // unchanged on failure
  EXPECT_EQ(Dump(*store_).size(), static_cast<std::size_t>(written));
  harness_.fs().SetFull(false);
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_TRUE(store_->Write(std::move(batch)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  store_.reset();
  harness_.Crash();
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(Dump(*store_).size(), static_cast<std::size_t>(written) + 1);
}

// Whatever fails when, nothing that was written is lost and nothing that was deleted comes back.
TEST_F(RocksDbStoreTest, HistoriesOnADiskThatIsFullNowAndThen) {
  int failures = 0;
  Random random(5);
  Model model;
  for (int life = 0; life < 12; ++life) {
    std::deque<std::pair<std::unique_ptr<Snapshot>, Model>> snapshots;
    for (int step = 0; step < 150; ++step) {
      if (random.Chance(1, 15)) harness_.fs().SetFull(random.Chance(1, 2));
      Batch batch = RandomBatch(random);
      Model next = model;
      Apply(batch, &next);
      if (store_->Write(std::move(batch)).ok()) model = std::move(next);
      if (random.Chance(1, 15)) store_->Checkpoint([](const Status&) {});
      if (random.Chance(1, 15)) failures += Checkpoint().ok() ? 0 : 1;
      if (random.Chance(1, 3)) harness_.Idle(random);
      if (random.Chance(1, 10)) snapshots.emplace_back(store_->NewSnapshot(), model);
      const std::string key = RandomKey(random);
      const auto found = model.find(key);
      ASSERT_EQ(*store_->Get(key),
                found == model.end() ? std::nullopt : std::optional(found->second));
      if (snapshots.size() < 4) continue;
      ASSERT_EQ(Dump(*snapshots.front().first), snapshots.front().second);
      snapshots.pop_front();
    }
    harness_.fs().SetFull(false);
    const Status healed = Checkpoint();
    ASSERT_TRUE(healed.ok()) << healed.ToString();
    for (const auto& [snapshot, then] : snapshots) ASSERT_EQ(Dump(*snapshot), then);
    snapshots.clear();
    if (life % 2 == 0) {  // the end comes while the disk is full
      harness_.fs().SetFull(true);
      ASSERT_TRUE(Put("lost", "").ok());
      EXPECT_FALSE(Checkpoint().ok());
    }
    store_.reset();
    harness_.fs().SetFull(false);
    harness_.Crash();
    const Status reopened = Reopen();
    ASSERT_TRUE(reopened.ok()) << reopened.ToString();
    ASSERT_EQ(Dump(*store_), model) << "life " << life;
  }
  EXPECT_GT(failures, 10);
}

// RocksDB gives a file a second name when it takes it over, and a crash may leave both: whoever
// writes to the first one writes to a table.
TEST_F(RocksDbStoreTest, WhatACutCheckpointLeavesIsRemovedAndNeverWrittenTo) {
  const std::string left_over = dir() + "/CHECKPOINT.new";
  const std::string table = harness_.root() + "/table";
  std::ofstream(table) << "records";
  ASSERT_TRUE(Put("a", "1").ok());
  fs::create_hard_link(table, left_over);
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_FALSE(fs::exists(left_over));
  fs::create_hard_link(table, left_over);
  ASSERT_TRUE(Reopen().ok());
  EXPECT_FALSE(fs::exists(left_over));
  EXPECT_EQ(Dump(*store_), Model({{"a", "1"}}));
  std::string records;
  std::getline(std::ifstream(table), records);
  EXPECT_EQ(records, "records");
}

TEST_F(RocksDbStoreTest, AStuckDiskRefusesWritesAndDoesNotStopTheExecutor) {
  harness_.fs().SetStuck(FaultyFs::Stuck::kAll);
  int written = 0;
  int warned = 0;
  bool durable = false;
  Batch batch;
  Status status;
  while (status.ok()) {
    batch = One("k" + std::to_string(written), Noise(10'000));
    status = store_->Write(std::move(batch));
    if (status.ok()) ++written;
    ASSERT_LT(written, 1000) << "the memory is bounded";
    if (warned == 0 && !store_->Health().ok()) {
      EXPECT_EQ(store_->Health().reason(), Reason::kOverloaded);
      warned = written;
      // Must not take the room that is left for writes.
      store_->Checkpoint([&durable](const Status& done) { durable = done.ok(); });
    }
  }
  EXPECT_EQ(status.code(), Code::kResourceExhausted);
  EXPECT_EQ(status.reason(), Reason::kOverloaded) << status.ToString();
  EXPECT_GT(warned, 0);
  EXPECT_GE(written - warned, 15) << "most of a write buffer is left after the warning";
  EXPECT_EQ(Dump(*store_).size(), static_cast<std::size_t>(written));
  EXPECT_EQ(store_->Health().reason(), Reason::kOverloaded);
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  harness_.RunUntil([this] { return store_->Health().ok(); });
  EXPECT_TRUE(store_->Write(std::move(batch)).ok());
  EXPECT_EQ(Dump(*store_).size(), static_cast<std::size_t>(written) + 1);
  harness_.RunUntil([&durable] { return durable; });
}

TEST_F(RocksDbStoreTest, CompactionsThatFallBehindAreToldBeforeWritesAreRefused) {
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  for (int i = 0; i < 65; ++i) {  // the first file has nothing to be compacted with
    ASSERT_TRUE(Put("k", std::to_string(i)).ok());
    ASSERT_TRUE(Checkpoint().ok());
    EXPECT_EQ(Gauge("level0_files"), i);
    EXPECT_EQ(store_->Pressure() > 0, i > 20);
  }
  bool durable = false;
  store_->Checkpoint([&durable](const Status& done) { durable = done.ok(); });
  while (store_->Health().ok()) ASSERT_TRUE(Put("k", Noise(10'000)).ok());
  EXPECT_EQ(store_->Health().reason(), Reason::kOverloaded);
  EXPECT_EQ(store_->Pressure(), 1);
  EXPECT_TRUE(Put("k", "last").ok());
  EXPECT_FALSE(durable);
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);
  harness_.RunUntil([this, &durable] { return durable && store_->Health().ok(); });
  EXPECT_EQ(Dump(*store_), Model({{"k", "last"}}));
}

// A real file system that is full, where the machine allows to make one.
TEST_F(RocksDbStoreTest, AFullFileSystem) {
  store_.reset();
  fs::remove_all(dir());
  fs::create_directories(dir());
  if (mount("tmpfs", dir().c_str(), "tmpfs", 0, "size=2m") != 0) {
    GTEST_SKIP() << "mounting a tmpfs is not allowed here";
  }
  mounted_ = true;
  RocksDbOptions options = harness_.SmallOptions();
  options.env = nullptr;
  auto factory = NewRocksDbFactory(harness_.executor(), options);
  store_ = std::move(factory->Open("s", OpenMode::kFresh)).value();
  ASSERT_TRUE(Put("a", "1").ok());
  ASSERT_TRUE(Checkpoint().ok());
  const std::string ballast = dir() + "/ballast";
  {
    std::ofstream file(ballast, std::ios::binary);
    const std::string block(4096, 'b');
    while (file.write(block.data(), static_cast<std::streamsize>(block.size())).flush()) {
    }
  }
  ASSERT_TRUE(Put("b", Noise(100'000)).ok());
  const Status full = Checkpoint();
  EXPECT_EQ(full.reason(), Reason::kDiskFull) << full.ToString();
  EXPECT_EQ(store_->Get("b")->value().size(), 100'000u);
  fs::remove(ballast);
  const Status healed = Checkpoint();
  EXPECT_TRUE(healed.ok()) << healed.ToString();
  store_.reset();
  auto opened = factory->Open("s", OpenMode::kExisting);
  ASSERT_TRUE(opened.ok()) << opened.status().ToString();
  EXPECT_EQ(Dump(**opened).size(), 2u);
}

TEST_F(RocksDbStoreTest, TheSpaceOfADroppedRangeIsGivenBack) {
  for (int i = 100; i < 200; ++i) ASSERT_TRUE(Put("k" + std::to_string(i), Noise(1000)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  // A table may be compacted while they are counted.
  while (TableBytes() < 90'000) std::this_thread::yield();
  Batch batch;
  batch.DeleteRange("k100", "k190");
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  while (TableBytes() > 20'000 || FilesWith(".sst").empty()) std::this_thread::yield();
  EXPECT_EQ(Dump(*store_).size(), 10u);
}

// A rollback depends on these values, whichever RocksDB the program is linked with.
TEST_F(RocksDbStoreTest, CheckpointsAndCompactionsWriteThePinnedTableFormat) {
  const auto expect_pinned = [](const std::string& path) {
    rocksdb::SstFileReader reader{rocksdb::Options()};
    ASSERT_TRUE(reader.Open(path).ok());
    EXPECT_EQ(reader.GetTableProperties()->compression_name, "LZ4");
    // The footer is the checksum type, 40 bytes of block handles, the version and a magic number.
    std::string footer(53, '\0');
    std::ifstream(path, std::ios::binary).seekg(-53, std::ios::end).read(footer.data(), 53);
    EXPECT_EQ(footer[0], 4) << "XXH3";
    EXPECT_EQ(footer.substr(41, 4), std::string("\5\0\0\0", 4));
  };
  harness_.fs().SetStuck(FaultyFs::Stuck::kCompactions);
  for (int i = 100; i < 200; ++i) ASSERT_TRUE(Put("k" + std::to_string(i), Noise(1000)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  const auto checkpointed = FilesWith(".sst");
  const std::string first = *std::min_element(checkpointed.begin(), checkpointed.end());
  expect_pinned(first);
  harness_.fs().SetStuck(FaultyFs::Stuck::kNobody);

  Batch batch;
  batch.DeleteRange("k100", "k190");
  ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  while (fs::exists(first)) std::this_thread::yield();  // A compaction replaces it.
  store_.reset();
  const auto compacted = FilesWith(".sst");
  ASSERT_FALSE(compacted.empty());
  // A compaction that the end of the store cancelled may have left an incomplete, newer table.
  expect_pinned(*std::min_element(compacted.begin(), compacted.end()));
}

TEST_F(RocksDbStoreTest, ExportedTablesCanBeVerifiedOneByOne) {
  ASSERT_TRUE(Put("k", Noise(10'000)).ok());
  std::optional<Status> exported;
  store_->Export("export", [&exported](Status status) { exported = std::move(status); });
  harness_.RunUntil([&exported] { return exported.has_value(); });
  ASSERT_TRUE(exported->ok()) << exported->ToString();
  int tables = 0;
  for (const auto& file : fs::directory_iterator(harness_.root() + "/export")) {
    EXPECT_TRUE(VerifyRocksDbFile(file.path()).ok()) << file.path();
    if (file.path().extension() != ".sst") continue;
    ++tables;
    FlipBit(file.path(), 5000);
    EXPECT_EQ(VerifyRocksDbFile(file.path()).code(), Code::kDataLoss);
  }
  EXPECT_EQ(tables, 1);
}

TEST_F(RocksDbStoreTest, ChangesCountWithTheirHeapUntilTheLastSnapshotEnds) {
  for (int i = 100; i < 200; ++i) ASSERT_TRUE(Put(std::to_string(i), "").ok());
  const double bytes = Gauge("change_bytes");
  EXPECT_GE(bytes, 100 * (32 + 24)) << "the smallest allocation, and a slot";
  auto snapshot = store_->NewSnapshot();
  ASSERT_TRUE(Put("later", Noise(10'000)).ok());
  ASSERT_TRUE(Checkpoint().ok());
  EXPECT_EQ(Gauge("change_bytes"), 0);
  EXPECT_EQ(Gauge("pinned_change_bytes"),
            bytes + static_cast<double>(store_->SnapshotIndexBytes()));
  snapshot.reset();
  EXPECT_EQ(Gauge("pinned_change_bytes"), 0);
}

TEST_F(RocksDbStoreTest, CountsTheIndexThatEachSnapshotKeeps) {
  std::vector<std::unique_ptr<Snapshot>> snapshots;
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(Put(std::to_string(i), "v").ok());
  EXPECT_EQ(store_->SnapshotIndexBytes(), 0U);
  for (int i = 0; i < 100; ++i) {
    snapshots.push_back(store_->NewSnapshot());
    ASSERT_TRUE(Put(std::to_string(i), "w").ok());
  }
  ASSERT_TRUE(Checkpoint().ok());
  // Each write replaced the root and a leaf.
  const std::uint64_t all = store_->SnapshotIndexBytes();
  EXPECT_GT(all, 100U * 2 * 700);
  snapshots.erase(snapshots.begin(), snapshots.begin() + 90);
  EXPECT_LT(store_->SnapshotIndexBytes(), all / 5);
  snapshots.clear();
  EXPECT_EQ(store_->SnapshotIndexBytes(), 0U);
}

TEST(NiceCompactions, LowerOnlyTheirOwnThreadAndOnlyOnce) {
  RocksDbOptions options;
  options.nice_compactions = true;
  const rocksdb::Options rocks = ToRocksOptions(options, NewBlockCache(0), OpenMode::kFresh);
  const int before = getpriority(PRIO_PROCESS, 0);
  std::thread([&] {
    for (int twice = 0; twice < 2; ++twice) rocks.listeners.at(0)->OnCompactionBegin(nullptr, {});
    EXPECT_EQ(getpriority(PRIO_PROCESS, 0), std::min(before + 10, 19));
  }).join();
  EXPECT_EQ(getpriority(PRIO_PROCESS, 0), before);
}

TEST_F(RocksDbStoreTest, TheEndOfAStoreWritesNothing) {
  ASSERT_TRUE(Put("a", "1").ok());
  ASSERT_TRUE(Checkpoint().ok());
  ASSERT_TRUE(Put("b", "2").ok());
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(Dump(*store_), Model({{"a", "1"}}));
}

TEST_F(RocksDbStoreTest, AFreshStoreTakesNoUsedDirectory) {
  ASSERT_TRUE(Put("a", "1").ok());
  store_.reset();
  EXPECT_FALSE(harness_.factory().Open("s", OpenMode::kFresh).ok());
}

}  // namespace
}  // namespace etalon::store
