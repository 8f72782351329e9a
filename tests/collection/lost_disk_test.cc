// Damaged and lost disks: nothing is wiped, the collection goes on serving, the replica comes back.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "engine/store/testing/tables.h"
#include "tests/collection/bulk_records.h"
#include "tests/collection/load.h"

namespace etalon::e2e {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

// Changes bytes in the middle of a file, and leaves the rest.
void Damage(const std::string& path, std::uint64_t offset, std::size_t size) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  for (std::size_t i = 0; i < size; ++i) {
    file.seekg(static_cast<std::streamoff>(offset + i));
    const char byte = static_cast<char>(file.get());
    file.seekp(static_cast<std::streamoff>(offset + i));
    file.put(static_cast<char>(byte ^ 0x5a));
  }
  file.flush();
  ASSERT_TRUE(file.good()) << path;
}

// Of the first write of a Load. No checkpoint covers it within the first 40 s.
std::size_t OffsetOfAWrite(const std::string& segment) {
  return ReadText(segment).find(Load::RecordKey(1));
}

std::vector<std::string> FilesBelow(const std::string& dir, const std::string& suffix) {
  std::vector<std::string> out;
  for (const auto& entry : fs::recursive_directory_iterator(dir)) {
    if (entry.is_regular_file() && entry.path().string().ends_with(suffix))
      out.push_back(entry.path().string());
  }
  std::sort(out.begin(), out.end());
  return out;
}

class LostDiskTest : public ::testing::Test {
 protected:
  std::uint64_t DiskNumber(const std::string& storage) {
    const auto info = collection_.Info(storage);
    return info ? info->member() : 0;
  }

  // The replica with the damaged file said so; its disk was put aside with that file, and a blank
  // one has taken its place.
  void ExpectReplaced(const Process& replica, std::uint64_t old_disk, const std::string& file,
                      const std::string& bytes) {
    collection_.Await(replica.name + " has another disk", [&] {
      const std::uint64_t now = DiskNumber(replica.name);
      return now != 0 && now != old_disk;
    });
    collection_.AwaitWhole();
    const std::string log = collection_.LogOf(replica.name);
    const std::string name = fs::path(file).filename();
    EXPECT_THAT(log, HasSubstr(name));
    const auto kept = FilesBelow(collection_.dir() + "/retired", name);
    ASSERT_EQ(kept.size(), 1u);
    EXPECT_EQ(ReadText(kept.front()).substr(0, bytes.size()), bytes);
  }

  Collection collection_{Settings{.buckets = 4}};
};

TEST_F(LostDiskTest, DamagedLogSegment) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  Load load(collection_);
  load.Start();
  load.AwaitProgress(10);
  const Process replica = collection_.Followers("shard-0").front();
  const std::uint64_t disk = DiskNumber(replica.name);
  // In the segment that is being written to, before records that were durable later.
  const auto segments = FilesBelow(collection_.DiskOf(replica.name) + "/log", ".seg");
  ASSERT_GE(segments.size(), 2u);
  const std::string file = segments[segments.size() - 2];
  const std::size_t offset = OffsetOfAWrite(file);
  Damage(file, offset, 1);
  const std::string bytes = ReadText(file).substr(0, offset + 1);
  collection_.Signal(replica, SIGKILL);
  ExpectReplaced(replica, disk, file, bytes);
  EXPECT_THAT(collection_.LogOf(replica.name), HasSubstr("the data directory must be replaced"));
  load.AwaitProgress(5);
  load.Stop();
  load.ExpectNoFailure();
  load.ExpectAllStored();
  collection_.ExpectReplicasEqual();
}

// Found when somebody reads the damaged records; the call itself is answered by another replica.
TEST_F(LostDiskTest, DamagedTable) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  Load load(collection_);
  load.Start();
  load.AwaitProgress(100);  // several blocks of records
  load.Stop();
  // Followers serve the reads below, so they must have applied the last writes.
  collection_.ExpectReplicasEqual();
  const Process replica = collection_.Leader("shard-0");
  const std::uint64_t disk = DiskNumber(replica.name);
  ASSERT_TRUE(collection_.storage(replica.name).Checkpoint(kCallDeadline).ok());
  collection_.Signal(replica, SIGSTOP);  // what it has read before is not read again
  const auto tables = FilesBelow(collection_.DiskOf(replica.name) + "/store", ".sst");
  ASSERT_FALSE(tables.empty());
  const std::string file = *std::max_element(
      tables.begin(), tables.end(),
      [](const auto& a, const auto& b) { return fs::file_size(a) < fs::file_size(b); });
  // Among the last records: the state before them and the index behind them are read at a start.
  const auto end = store::EndOfDataBlocks(file);
  ASSERT_TRUE(end.ok()) << end.status().ToString();
  Damage(file, *end - 10, 1);
  const std::string bytes = ReadText(file);
  collection_.Signal(replica, SIGKILL);
  // What it reads at its start is whole.
  collection_.Await(replica.name + " is started again",
                    [&] { return Times(collection_.LogOf(replica.name), "\"started\"") == 2; });
  EXPECT_EQ(DiskNumber(replica.name), disk);
  // All records are read, by turns on every replica: none of the reads fails.
  const auto read_all = [&] {
    for (std::size_t writer = 0; writer < load.writers(); ++writer) {
      for (std::uint64_t n = 1; n <= load.acknowledged(writer); ++n) {
        const auto value = ReadGet(collection_.router().Call(
            GetCall(load.Customer(writer), "accounts", Load::RecordKey(n), v1::MODE_BRO),
            kCallDeadline));
        EXPECT_TRUE(value.ok()) << value.status().ToString();
        if (value.ok()) {
          EXPECT_EQ(*value, load.Customer(writer)) << n;
        }
      }
    }
  };
  collection_.Await("a read meets the damage", [&] {
    read_all();
    return Times(collection_.LogOf(replica.name), fs::path(file).filename()) > 0;
  });
  ExpectReplaced(replica, disk, file, bytes);
  EXPECT_EQ(Times(collection_.LogOf(replica.name), "etalon-storage: CORRUPT: "), 0);
  load.ExpectAllStored();
  collection_.ExpectReplicasEqual();
}

TEST_F(LostDiskTest, EveryReplicaHasAFlippedBitInAnotherBlock) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  BulkRecords records(collection_);
  for (int i = 0; i < 24; ++i)
    ASSERT_NO_FATAL_FAILURE(records.Put("customer-" + std::to_string(i)));
  collection_.ExpectReplicasEqual();
  const std::vector<Process> replicas = collection_.storages();
  for (const Process& replica : replicas)
    ASSERT_TRUE(collection_.storage(replica.name).Checkpoint(kCallDeadline).ok());
  collection_.StopOperator();
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    const std::string table =
        FilesBelow(collection_.DiskOf(replicas[i].name) + "/store", ".sst").at(0);
    const auto tables = store::CompactIntoTables(fs::path(table).parent_path(), 100'000);
    ASSERT_TRUE(tables.ok()) << tables.status().ToString();
    store::FlipBit(tables->at(i + 2), 100);
  }
  fs::remove(collection_.dir() + "/status.json");
  ASSERT_NO_FATAL_FAILURE(collection_.StartOperator());
  // The application's reads find the first damage, and the operator's verifications the rest.
  collection_.Await("one replica is rebuilt and two are replaced", [&] {
    const bool serves = collection_.Conditions()["Ready"].status == "True";
    for (int i = 0; serves && i < 24; ++i) {
      (void)collection_.router().Call(GetCall("customer-" + std::to_string(i), "accounts", "bulk"),
                                      std::chrono::milliseconds(500));
    }
    std::error_code none;
    return std::distance(fs::directory_iterator(collection_.dir() + "/retired", none), {}) == 2;
  });
  collection_.AwaitWhole();
  EXPECT_EQ(collection_.Conditions()["Damaged"].status, "False");
  records.ExpectAllStored();
  collection_.ExpectReplicasEqual();
}

TEST(RestoredDisk, TheOnlyReplicaStartsOnAGoodCopy) {
  Collection collection({.replicas = 1, .routers = 1, .buckets = 4});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  Load load(collection);
  load.Start();
  load.AwaitProgress(10);
  load.Stop();
  const Process replica = collection.Leader("shard-0");
  const std::string disk = collection.DiskOf(replica.name);
  collection.Signal(replica, SIGSTOP);
  fs::copy(disk, disk + ".copy", fs::copy_options::recursive);
  const auto segments = FilesBelow(disk + "/log", ".seg");
  const std::string& segment = segments.at(segments.size() - 2);
  Damage(segment, OffsetOfAWrite(segment), 1);
  collection.Signal(replica, SIGKILL);
  ASSERT_TRUE(collection.Await("the volume is corrupt", [&] {
    return collection.Conditions()["Available"].reason == "MajorityLost";
  }));
  fs::remove_all(disk);
  fs::rename(disk + ".copy", disk);
  collection.AwaitWhole();
  load.ExpectAllStored();
}

}  // namespace
}  // namespace etalon::e2e
