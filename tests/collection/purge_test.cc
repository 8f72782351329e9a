// etalonctl purge and erase --purge on RocksDB, judged by searching the bytes of every file.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "tests/collection/bulk_records.h"

namespace etalon::e2e {
namespace {

class PurgeTest : public ::testing::Test {
 protected:
  // No four bytes of them repeat, so compression leaves them whole.
  static constexpr char kCustomer[] = "Qx7vKp2ZmW9tRb4Y";
  static constexpr char kErased[] = "hN3cJ8sLf5GdV1wUe6ToA0yXi";
  static constexpr char kOverwritten[] = "Bz9MqE2kHr7CuS4nPj1FgD8lO";

  // The extensions of the replica's files that contain these bytes.
  std::set<std::string> FilesHolding(const Process& replica, const std::string& bytes) const {
    const auto found =
        RunShell("grep -rlsaF '" + bytes + "' '" + collection_.DiskOf(replica.name) + "'");
    std::set<std::string> kinds;
    std::istringstream lines(found.text);
    for (std::string path; std::getline(lines, path);) {
      kinds.insert(std::filesystem::path(path).extension());
    }
    return kinds;
  }
  void AwaitInTablesOf(const std::string& shard, const std::string& bytes) {
    for (const Process& replica : collection_.storages()) {
      if (replica.shard != shard) continue;
      collection_.Await(replica.name + " has the value in a table", [&] {
        return collection_.storage(replica.name).Checkpoint(kCallDeadline).ok() &&
               FilesHolding(replica, bytes).contains(".sst");
      });
    }
  }
  void ExpectNowhere(const std::string& bytes) const {
    for (const Process& replica : collection_.storages()) {
      EXPECT_THAT(FilesHolding(replica, bytes), ::testing::IsEmpty()) << replica.name;
    }
  }
  std::string Ctl(const std::vector<std::string>& arguments, int code = 0) const {
    const Collection::Output output = collection_.Ctl(arguments);
    EXPECT_EQ(output.code, code) << output.text;
    return output.text;
  }

  Collection collection_{Settings{.shards = 2, .routers = 1, .buckets = 2}};
};

TEST_F(PurgeTest, NoFileOfAnyReplicaKeepsAnErasedCustomer) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  Ctl({"put", "accounts", kCustomer, "card", kErased});
  BulkRecords others(collection_);
  for (int i = 0; i < 24; ++i) others.Put("customer-" + std::to_string(i));
  const std::string source = collection_.ShardOf(kCustomer);
  const std::string target = collection_.Shard(source == collection_.Shard(0) ? 1 : 0);
  AwaitInTablesOf(source, kErased);
  EXPECT_THAT(FilesHolding(collection_.Leader(source), kErased), ::testing::Contains(".seg"));

  v1::Target key;
  key.set_string_key(kCustomer);
  const auto place = collection_.router().BucketId(key, kCallDeadline);
  Ctl({"move", std::to_string(place.value().bucket().number()), target});
  AwaitInTablesOf(target, kErased);
  collection_.Await("the bucket has moved",
                    [&] { return collection_.ShardOf(kCustomer) == target; });

  const Process stopped = collection_.Followers(source).front();
  collection_.Signal(stopped, SIGSTOP);
  EXPECT_THAT(Ctl({"--timeout", "1", "erase", kCustomer, "--purge", "--wait", "1"}, 4),
              ::testing::HasSubstr(stopped.name + " is unreachable"));
  Ctl({"get", "accounts", kCustomer, "card"}, 3);
  EXPECT_FALSE(FilesHolding(stopped, kErased).empty());
  collection_.Signal(stopped, SIGCONT);

  EXPECT_THAT(Ctl({"erase", kCustomer, "--purge"}), ::testing::HasSubstr("files of 6 replicas"));
  ExpectNowhere(kErased);
  ExpectNowhere(kCustomer);

  Ctl({"put", "accounts", "other", "card", kOverwritten});
  AwaitInTablesOf(collection_.ShardOf("other"), kOverwritten);
  Ctl({"put", "accounts", "other", "card", "new"});
  const std::string output = Ctl({"purge", "-o", "json"});
  EXPECT_EQ(nlohmann::json::parse(output.substr(output.find('{'))).at("purged").size(), 6U);
  ExpectNowhere(kOverwritten);
  others.ExpectAllStored();
  collection_.ExpectReplicasEqual();
}

TEST_F(PurgeTest, WaitsOnlyForTheEventsOfItsKeyInTheChangeJournal) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  collection_.Change([](Settings* settings) { settings->more = "  changes: {}\n"; });
  collection_.Await("every shard has a journal", [&] {
    return collection_.AwaitInfo(collection_.Leader(collection_.Shard(0)).name).has_journal() &&
           collection_.AwaitInfo(collection_.Leader(collection_.Shard(1)).name).has_journal();
  });
  Ctl({"put", "accounts", kCustomer, "card", kErased});
  AwaitInTablesOf(collection_.ShardOf(kCustomer), kErased);
  EXPECT_THAT(Ctl({"erase", kCustomer, "--purge", "--wait", "2"}, 4),
              ::testing::HasSubstr("change journal to be trimmed"));

  Ctl({"changes", "reset", "--yes"});
  BulkRecords others(collection_);
  for (int i = 0; i < 8; ++i) others.Put("customer-" + std::to_string(i));
  Ctl({"purge", kCustomer});
  ExpectNowhere(kErased);
  ExpectNowhere(kCustomer);
}

}  // namespace
}  // namespace etalon::e2e
