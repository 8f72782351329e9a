// Runs the section "Corruption" of docs/operate/disaster-recovery.md on RocksDB.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "common/random.h"
#include "engine/store/testing/tables.h"
#include "tests/collection/calls.h"
#include "tests/collection/disaster.h"

namespace etalon::e2e {
namespace {

// One shard with one replica. A record's key is its number, which also decides its bucket.
class Salvage : public Disaster {
 protected:
  using Records = std::map<int, std::string>;
  static constexpr int kBuckets = 16;
  static constexpr int kIncompleteExit = 6;
  static constexpr int kRefusedExit = 5;
  static constexpr char kReplica[] = "t-shard-0-0";

  void SetUp() override { StartReplicas(1); }
  void StartReplicas(int replicas) {
    collection_ = std::make_unique<Collection>(Settings{.replicas = replicas,
                                                        .routers = 1,
                                                        .buckets = kBuckets,
                                                        .rebalance = true,
                                                        .children_end = false});
    ASSERT_NO_FATAL_FAILURE(collection_->Start());
  }

  // Writes the records below `count` in one transaction per bucket. Its request ID expires soon,
  // because a refill may wait for that.
  void Write(int count, const std::string& text) {
    for (int bucket = 0; bucket < kBuckets; ++bucket) {
      Txn txn;
      for (int key = bucket; key < count; key += kBuckets) {
        model_[key] = text + ToHex(random_.Next()) + ToHex(random_.Next());
        txn.Put("accounts", std::to_string(key), model_[key]);
      }
      v1::ClientCall call = txn.On("");
      call.mutable_target()->set_routing_value(bucket);
      SetRequest(&call, 1, random_.Next());
      call.mutable_request()->set_ttl_millis(1000);
      const auto written = collection_->router().Call(call, std::chrono::seconds(5));
      ASSERT_TRUE(written.ok()) << written.status().ToString();
    }
  }
  void Checkpoint(const std::string& replica = kReplica) {
    ASSERT_TRUE(collection_->storage(replica).Checkpoint(kCallDeadline).ok());
  }

  // The files of the replica with this extension, by size.
  std::map<std::uintmax_t, std::string> Files(const std::string& extension,
                                              const std::string& replica = kReplica) const {
    std::map<std::uintmax_t, std::string> files;
    for (const auto& entry :
         std::filesystem::recursive_directory_iterator(collection_->DiskOf(replica))) {
      if (entry.path().extension() == extension) files[entry.file_size()] = entry.path();
    }
    return files;
  }
  void FlipBitInRecords(const std::string& replica = kReplica) {
    const auto [size, path] = *Files(".sst", replica).rbegin();
    store::FlipBit(path, size / 2);
  }
  // It is in the entry that has written the record's value.
  void FlipBitInLog(int key, const std::string& replica = kReplica) {
    const std::string log = collection_->DiskOf(replica) + "/log";
    for (const auto& entry : std::filesystem::directory_iterator(log)) {
      const std::size_t at = ReadText(entry.path()).find(model_.at(key));
      if (at != std::string::npos) return store::FlipBit(entry.path(), at);
    }
    FAIL() << replica << " has no entry that writes " << key;
  }

  // It is in the first block of a table.
  void FlipBitInMetadata() { store::FlipBit(Files(".sst").rbegin()->second, 10); }

  // Runs an export, and returns its result and its records.
  nlohmann::json Export(std::vector<std::string> flags, int code, Records* records) {
    const std::string file = scratch_.path() + "/export.jsonl";
    flags.insert(flags.begin(), {"export", file, "-o", "json"});
    std::string output;
    if (flags.back().starts_with("--storage")) {
      const auto ran = RunShell(fmt::format(ETALON_BIN_DIR "/etalonctl {}", fmt::join(flags, " ")));
      EXPECT_EQ(ran.code, code) << ran.text;
      output = ran.text;
    } else {
      output = Ctl(flags, code);
    }
    records->clear();
    std::istringstream lines(ReadText(file));
    for (std::string line; std::getline(lines, line);) {
      const auto record = nlohmann::json::parse(line);
      (*records)[std::stoi(record.at("key").get<std::string>())] = record.at("value");
    }
    return nlohmann::json::parse(output.substr(output.find('{')));
  }

  // Checks that the records are those of the model, less one block. Returns the buckets that the
  // result names.
  std::set<int> ExpectOneBlockLost(const Records& records, const nlohmann::json& result) {
    const std::string named = result.at("gaps").at("incomplete");
    const std::set<int> buckets{std::stoi(named), std::stoi(named.substr(named.find('-') + 1))};
    EXPECT_EQ(result.at("incompleteBuckets"), buckets.size());
    for (const auto& [key, value] : model_) {
      const auto found = records.find(key);
      EXPECT_TRUE(found == records.end() ? buckets.contains(key % kBuckets)
                                         : found->second == value)
          << key;
    }
    // A block has 4 KiB, and a record more than 40 bytes.
    EXPECT_THAT(model_.size() - records.size(),
                ::testing::AllOf(::testing::Gt(0), ::testing::Le(100)));
    return buckets;
  }

  // Salvages, abandons and replaces the isolated shard. Returns the ID of the salvage.
  std::string ReplaceShard() {
    const std::string output =
        Ctl({"backup", "create", backups_, "--salvage", "shard-0", "-o", "json"}, kIncompleteExit);
    Ctl({"abandon", "shard-0", "--yes-lose-data"});
    collection_->Leader("shard-1");
    return nlohmann::json::parse(output.substr(output.find('{'))).at("id");
  }

  void Kill(const Process& storage) {
    collection_->Signal(storage, SIGKILL);
    collection_->Await("the directory is unlocked", [&] {
      return RunShell("flock -n '" + collection_->DiskOf(storage.name) + "/LOCK' true").code == 0;
    });
  }

  // Starts `etalon-storage --salvage`, and adds its address to `flags`.
  controller::ProcessId StartOffline(const std::string& replica, std::vector<std::string>* flags) {
    const std::string log = scratch_.path() + "/" + replica + ".log";
    std::filesystem::remove(log);
    const std::string program = ETALON_BIN_DIR "/etalon-storage";
    const controller::ProcessId process =
        controller::Spawn({.command = {program, "--salvage", "--data", collection_->DiskOf(replica),
                                       "--topology", collection_->dir() + "/topology-2.json"},
                           .log_path = log,
                           .die_with_parent = true})
            .value();
    const std::string key = R"("port":")";
    if (collection_->Await("the offline storage", [&] { return Times(ReadText(log), key) > 0; })) {
      const std::string text = ReadText(log);
      const int port = std::stoi(text.substr(text.find(key) + key.size()));
      flags->push_back(fmt::format("--storage=127.0.0.1:{}", port));
    }
    return process;
  }

  // Runs one export from the stopped replicas, and checks that it changes none of their files.
  // `flags` can name running ones.
  nlohmann::json ExportOffline(int code, Records* records,
                               const std::vector<std::string>& stopped = {kReplica},
                               std::vector<std::string> flags = {}) {
    std::string list = "find";
    for (const std::string& replica : stopped) list += " '" + collection_->DiskOf(replica) + "'";
    list += " -printf '%p %s %T@\\n' | sort";
    const std::string before = RunShell(list).text;
    flags.insert(flags.begin(), "--salvage=shard-0");
    std::vector<controller::ProcessId> processes;
    processes.reserve(stopped.size());
    for (const std::string& replica : stopped) processes.push_back(StartOffline(replica, &flags));
    nlohmann::json result = Export(flags, code, records);
    for (const controller::ProcessId& process : processes) {
      controller::SendSignal(process, SIGTERM);
      collection_->Await("its end", [&] { return controller::Reap(process).has_value(); });
    }
    EXPECT_EQ(RunShell(list).text, before);
    return result;
  }

  const std::string backups_ = scratch_.path() + "/backups";
  Records model_;
  Random random_{1};
};

TEST_F(Salvage, AFlippedBitInTheOnlyReplicaCostsOnlyTheWritesToItsBucketsSinceTheBackup) {
  ASSERT_NO_FATAL_FAILURE(Write(10'000, "old"));
  Ctl({"backup", "create", backups_});
  const Records backed_up = model_;
  ASSERT_NO_FATAL_FAILURE(Write(10'000, "new"));
  ASSERT_NO_FATAL_FAILURE(Checkpoint());
  Ctl({"isolate", "shard-0"}, kRefusedExit, "has found no damage");
  FlipBitInRecords();
  Ctl({"status", "--verify"}, 1, kReplica);

  Records records;
  const nlohmann::json result = Export({"--salvage", "shard-0"}, kIncompleteExit, &records);
  const std::set<int> incomplete = ExpectOneBlockLost(records, result);
  Ctl({"abandon", "shard-0", "--yes-lose-data"}, kRefusedExit, "etalonctl isolate shard-0");
  Ctl({"backup", "create", backups_, "--salvage", "shard-0"}, kRefusedExit,
      "can still acknowledge");
  Ctl({"isolate", "shard-0"});
  Ctl({"isolate", "shard-0", "--undo"});
  ASSERT_NO_FATAL_FAILURE(Write(kBuckets, "last"));

  Ctl({"isolate", "shard-0"});
  const Process first = collection_->Find(kReplica);
  collection_->Signal(first, SIGKILL);
  collection_->Await("the restart", [&] {
    return !collection_->IsAlive(first) && collection_->Info(kReplica).has_value();
  });
  const v1::ClientCall late = WriteCall("put", "a", "accounts", "late", "v");
  EXPECT_FALSE(collection_->router().Call(late, std::chrono::milliseconds(500)).ok());
  AwaitStatus("shard-0 is isolated");

  const std::string salvage = ReplaceShard();
  Ctl({"refill", backups_, "--backup", salvage, "--allow-partial", "--yes-lose-data"}, 0,
      fmt::format("Refilled {} buckets", kBuckets - incomplete.size()));
  Ctl({"refill", backups_, "--yes-lose-data"});
  for (auto& [key, value] : model_) {
    if (incomplete.contains(key % kBuckets)) value = backed_up.at(key);
  }
  Export({}, 0, &records);
  EXPECT_TRUE(records == model_);
  collection_->AwaitWhole();
}

TEST_F(Salvage, WithoutABackupItCostsOnlyTheDamagedBlocks) {
  ASSERT_NO_FATAL_FAILURE(Write(2'000, "old"));
  ASSERT_NO_FATAL_FAILURE(Checkpoint());
  FlipBitInRecords();
  FlipBitInMetadata();
  Records salvaged;
  const nlohmann::json result = Export({"--salvage", "shard-0"}, kIncompleteExit, &salvaged);
  EXPECT_THAT(model_.size() - salvaged.size(),
              ::testing::AllOf(::testing::Gt(0), ::testing::Le(200)));
  for (const auto& [key, value] : salvaged) EXPECT_EQ(value, model_.at(key));
  Ctl({"isolate", "shard-0"});
  Ctl({"refill", backups_, "--backup", ReplaceShard(), "--allow-partial", "--skip-damaged",
       "--yes-lose-data"},
      0, "the records of damaged files (" + result.at("gaps").at("incomplete").get<std::string>());
  Records records;
  Export({}, 0, &records);
  EXPECT_TRUE(records == salvaged);
}

TEST_F(Salvage, AStoppedReplicaIsReadWithoutAChange) {
  const std::string disk = collection_->DiskOf(kReplica);
  EXPECT_THAT(RunShell(ETALON_BIN_DIR "/etalon-storage --salvage --data '" + disk + "' 2>&1").text,
              ::testing::HasSubstr("in use by a running storage"));
  ASSERT_NO_FATAL_FAILURE(Write(2'000, "stored"));
  ASSERT_NO_FATAL_FAILURE(Checkpoint());
  const Records stored = model_;
  ASSERT_NO_FATAL_FAILURE(Write(kBuckets, "logged"));
  collection_->KillOperator();
  Kill(collection_->Find(kReplica));

  Records records;
  const nlohmann::json whole = ExportOffline(kIncompleteExit, &records);
  EXPECT_THAT(whole.at("gaps").at("outdated").get<std::string>(),
              ::testing::StartsWith("it is only as current as the directory of t-shard-0-0"));
  EXPECT_TRUE(records == model_);

  FlipBitInRecords();
  const nlohmann::json damaged = ExportOffline(kIncompleteExit, &records);
  ExpectOneBlockLost(records, damaged);
  FlipBitInRecords();

  // The writes from this one on are lost, and a normal start exits with 5.
  constexpr int kFirstLost = 9;
  FlipBitInLog(kFirstLost);
  for (int key = kFirstLost; key < kBuckets; ++key) model_[key] = stored.at(key);
  EXPECT_THAT(ExportOffline(kIncompleteExit, &records).at("gaps").at("outdated").get<std::string>(),
              ::testing::HasSubstr("has lost the end of its log"));
  EXPECT_TRUE(records == model_);

  FlipBitInMetadata();
  const nlohmann::json stateless = ExportOffline(kIncompleteExit, &records);
  EXPECT_THAT(stateless.at("gaps").at("outdated").get<std::string>(),
              ::testing::HasSubstr("cannot load its state"));
  EXPECT_EQ(stateless.at("gaps").at("incomplete"), "0-15");
  EXPECT_GE(records.size(), stored.size() - 100);
  for (const auto& [key, value] : records) EXPECT_EQ(value, stored.at(key));
}

TEST_F(Salvage, DamageToTheManifestAndToATablesIndexCostsTheOnlyReplicaNoRecord) {
  ASSERT_NO_FATAL_FAILURE(Write(2'000, "stored"));
  ASSERT_NO_FATAL_FAILURE(Checkpoint());
  ASSERT_NO_FATAL_FAILURE(Write(kBuckets, "logged"));
  collection_->KillOperator();
  Kill(collection_->Find(kReplica));

  const auto [size, table] = *Files(".sst").rbegin();
  const std::string dir = std::filesystem::path(table).parent_path();
  const std::string pointer = ReadText(dir + "/CURRENT");
  const std::string manifest = dir + '/' + pointer.substr(0, pointer.find('\n'));
  store::FlipBit(manifest, std::filesystem::file_size(manifest) / 2);
  for (std::uint64_t at = *store::EndOfDataBlocks(table); at < size; at += 100) {
    store::FlipBit(table, at);
  }

  Records records;
  EXPECT_FALSE(ExportOffline(kIncompleteExit, &records).contains("incompleteBuckets"));
  EXPECT_TRUE(records == model_);

  collection_->StartOperator();
  collection_->Leader("shard-0");
  Export({}, 0, &records);
  EXPECT_TRUE(records == model_);
}

class SalvageOfThree : public Salvage {
 protected:
  // The last writes are only in the logs.
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(StartReplicas(3));
    ASSERT_NO_FATAL_FAILURE(Write(2'000, "stored"));
    collection_->ExpectReplicasEqual();
    for (const std::string& replica : replicas_) ASSERT_NO_FATAL_FAILURE(Checkpoint(replica));
    ASSERT_NO_FATAL_FAILURE(Write(kBuckets, "logged"));
    collection_->ExpectReplicasEqual();
    collection_->KillOperator();
  }

  const std::vector<std::string> replicas_{"t-shard-0-0", "t-shard-0-1", "t-shard-0-2"};
};

TEST_F(SalvageOfThree, LogsThatAreDamagedInDifferentEntriesLoseNoWrite) {
  for (const std::string& replica : replicas_) Kill(collection_->Find(replica));
  FlipBitInLog(2, replicas_[0]);
  FlipBitInLog(6, replicas_[1]);
  FlipBitInLog(10, replicas_[2]);
  Records records;
  const nlohmann::json result = ExportOffline(kIncompleteExit, &records, replicas_);
  EXPECT_THAT(result.at("gaps").at("outdated").get<std::string>(),
              ::testing::StartsWith("it is only as current as the directory"));
  EXPECT_TRUE(records == model_);
}

TEST_F(SalvageOfThree, ADamagedLogDoesNotKeepAReplicaFromSupplyingItsTables) {
  Kill(collection_->Find(replicas_[0]));
  Kill(collection_->Find(replicas_[1]));
  FlipBitInLog(2, replicas_[0]);
  FlipBitInRecords(replicas_[2]);
  Records records;
  const nlohmann::json result =
      ExportOffline(kIncompleteExit, &records, {replicas_[0]},
                    {"--storage=" + collection_->Find(replicas_[2]).address});
  EXPECT_FALSE(result.contains("incompleteBuckets")) << result;
  EXPECT_TRUE(records == model_);
}

TEST(SalvageFixture, StaysReadable) {
  const TempDir dir;
  const auto exported = RunShell(fmt::format(
      "cd '{}' && tar --no-same-owner -xzf '{}/backup-salvage.tar.gz' && '{}/etalonctl' export "
      "--from-backup . --allow-partial --backup $(find . -name '2*.json' | xargs basename -s "
      ".json) 2>&1",
      dir.path(), ETALON_FIXTURES, ETALON_BIN_DIR));
  EXPECT_EQ(exported.code, 0);
  EXPECT_THAT(exported.text, ::testing::HasSubstr(R"("key":"1","value":"whole")"));
  EXPECT_THAT(exported.text, ::testing::HasSubstr("1 bucket is incomplete (1)"));
}

}  // namespace
}  // namespace etalon::e2e
