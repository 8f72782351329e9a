// A split of a shard with a damaged table must not commit without the records of that table.
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/bytes.h"
#include "common/random.h"
#include "engine/store/testing/tables.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

class DamagedSplitTest : public ::testing::Test {
 protected:
  static constexpr int kRecords = 200;
  static constexpr std::size_t kValueBytes = 1000;
  static constexpr std::uint64_t kTableBytes = 30'000;

  void Fill() {
    Random random(1);
    for (int i = 0; i < kRecords; ++i) {
      const std::string customer = "customer-" + std::to_string(i);
      std::string& value = values_[customer];
      while (value.size() < kValueBytes) PutBe64(&value, random.Next());
      const auto put = collection_.router().Call(WriteCall("put", customer, "accounts", "k", value),
                                                 kCallDeadline);
      ASSERT_TRUE(put.ok()) << put.status().ToString();
    }
  }

  void StopOperatorAndStorage(const std::string& name) {
    collection_.KillOperator();
    const Process storage = collection_.Find(name);
    collection_.Signal(storage, SIGKILL);
    // The lock of the store is released when the last thread has ended.
    collection_.Await(name + " has ended", [&] {
      std::error_code gone;
      const std::filesystem::directory_iterator threads(
          "/proc/" + std::to_string(storage.pid) + "/task", gone);
      return !collection_.IsAlive(storage) && std::distance(threads, {}) <= 1;
    });
  }

  std::string StoreDir(const std::string& storage) const {
    for (const auto& entry :
         std::filesystem::recursive_directory_iterator(collection_.DiskOf(storage))) {
      if (entry.path().extension() == ".sst") return entry.path().parent_path();
    }
    return "";
  }

  bool SecondShardOwnsBuckets() const {
    for (const Process& storage : collection_.storages()) {
      if (storage.shard != collection_.Shard(1)) continue;
      const auto info = collection_.Info(storage.name);
      return info && info->buckets().active() > 0;
    }
    return false;
  }

  int CountMissingRecords() {
    int missing = 0;
    for (const auto& record : values_) {
      const auto value =
          ReadGet(collection_.router().Call(GetCall(record.first, "accounts", "k"), kCallDeadline));
      if (!value.ok() || *value != record.second) ++missing;
    }
    return missing;
  }

  Collection collection_{Settings{
      .replicas = 1, .routers = 1, .buckets = 4, .rebalance = true, .children_end = false}};
  std::map<std::string, std::string> values_;
};

TEST_F(DamagedSplitTest, TheSplitWaitsUntilTheTableIsRestored) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  ASSERT_NO_FATAL_FAILURE(Fill());
  const std::string source = collection_.Leader(collection_.Shard(0)).name;
  ASSERT_TRUE(collection_.storage(source).Checkpoint(kCallDeadline).ok());
  StopOperatorAndStorage(source);

  // A shard needs hundreds of megabytes before it has several tables in one level by itself.
  const auto tables = store::CompactIntoTables(StoreDir(source), kTableBytes);
  ASSERT_TRUE(tables.ok()) << tables.status().ToString();
  ASSERT_GE(tables->size(), 4u);
  const std::string& damaged = tables->back();
  store::FlipBit(damaged, 100);

  collection_.Change([](Settings* settings) { settings->shards = 2; });
  ASSERT_NO_FATAL_FAILURE(collection_.StartOperator());
  const std::string table_name = std::filesystem::path(damaged).filename();
  collection_.Await("the source reports the damaged table", [&] {
    return Times(collection_.LogOf(source), table_name) > 0 || SecondShardOwnsBuckets();
  });
  ASSERT_FALSE(SecondShardOwnsBuckets())
      << "the split committed, and " << CountMissingRecords() << " records are missing";

  StopOperatorAndStorage(source);
  store::FlipBit(damaged, 100);
  ASSERT_NO_FATAL_FAILURE(collection_.StartOperator());
  ASSERT_TRUE(collection_.Await("the split commits", [this] { return SecondShardOwnsBuckets(); }));
  collection_.AwaitWhole();
  EXPECT_EQ(CountMissingRecords(), 0);
}

}  // namespace
}  // namespace etalon::e2e
