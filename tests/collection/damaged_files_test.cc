// Unreadable sectors and flipped bits in the tables of running storages.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/bytes.h"
#include "common/random.h"
#include "engine/store/testing/tables.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"
#include "tests/collection/machines.h"

namespace etalon::e2e {
namespace {

class DamagedFilesTest : public ::testing::Test {
 protected:
  static constexpr int kRecords = 100;
  static constexpr std::size_t kValueBytes = 1000;

  explicit DamagedFilesTest(int replicas = 3, std::vector<std::string> environment = {})
      : collection_(Settings{.replicas = replicas,
                             .routers = 1,
                             .buckets = 4,
                             .rebalance = true,
                             .spaces = {"accounts, ttl: {}"},
                             .children_end = false,
                             .environment = std::move(environment),
                             .live_routers = true}) {
    collection_.SetBinDir(machines_.bin_dir());
  }

  // Afterwards each replica has the records in a table, and not in a cache. The operator is
  // stopped, so that it replaces nothing before the test has looked.
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(collection_.Start());
    Random random(1);
    for (int i = 0; i < kRecords; ++i) {
      const std::string customer = "customer-" + std::to_string(i);
      std::string& value = values_[customer];
      while (value.size() < kValueBytes) PutBe64(&value, random.Next());
      ASSERT_TRUE(Put(customer, "k", value).ok());
    }
    leader_ = collection_.Leader("shard-0");
    followers_ = collection_.Followers("shard-0");
    const std::uint64_t applied = collection_.AwaitInfo(leader_.name).applied_index();
    for (const Process& storage : collection_.storages()) {
      ASSERT_TRUE(collection_.Await(storage.name + " has the records", [&] {
        return collection_.AwaitInfo(storage.name).applied_index() >= applied;
      }));
      ASSERT_TRUE(collection_.storage(storage.name).Checkpoint(kCallDeadline).ok());
    }
    collection_.KillOperator();
  }

  Status Put(const std::string& customer, const std::string& key, const std::string& value) {
    return collection_.router()
        .Call(WriteCall("put", customer, "accounts", key, value), kCallDeadline)
        .status();
  }
  void ExpectAllRecords() {
    for (const auto& [customer, expected] : values_) {
      const auto value =
          ReadGet(collection_.router().Call(GetCall(customer, "accounts", "k"), kCallDeadline));
      ASSERT_TRUE(value.ok()) << customer << ": " << value.status().ToString();
      ASSERT_TRUE(*value == expected) << customer;
    }
  }

  std::string LargestTable(const Process& storage) const {
    std::map<std::uintmax_t, std::string> tables;
    for (const auto& entry :
         std::filesystem::recursive_directory_iterator(collection_.DiskOf(storage.name))) {
      if (entry.path().extension() == ".sst") tables[entry.file_size()] = entry.path();
    }
    return tables.rbegin()->second;
  }
  void FlipBit(const Process& storage, std::uint64_t offset) const {
    store::FlipBit(LargestTable(storage), offset);
  }
  void FailSector(const Process& storage, std::uint64_t offset) const {
    Machines::FailReads(collection_.DiskOf(storage.name), LargestTable(storage), offset);
  }

  bool AwaitVerdict(const Process& storage, v1::Integrity::State state) {
    return collection_.Await(storage.name + " is " + v1::Integrity::State_Name(state), [&] {
      return collection_.AwaitInfo(storage.name).integrity().state() == state;
    });
  }
  void ExpectHealed() {
    collection_.Await("no replica is damaged", [this] {
      return std::ranges::all_of(collection_.storages(), [this](const Process& storage) {
        const auto info = collection_.Info(storage.name);
        return info && info->formed() && info->integrity().state() == v1::Integrity::INTACT;
      });
    });
    collection_.AwaitWhole();
    const auto verified = collection_.Ctl({"status", "--verify"});
    EXPECT_EQ(verified.code, 0) << verified.text;
    ExpectAllRecords();
  }

  Machines machines_;
  Collection collection_;
  std::map<std::string, std::string> values_;
  Process leader_;
  std::vector<Process> followers_;
};

TEST_F(DamagedFilesTest, ReadsAvoidABadSectorOfTheLeaderUntilItPasses) {
  FailSector(leader_, 50'000);
  ExpectAllRecords();
  ASSERT_TRUE(AwaitVerdict(leader_, v1::Integrity::DAMAGED));
  EXPECT_NE(collection_.Leader("shard-0").name, leader_.name);
  const std::string status = collection_.Ctl({"status"}).text;
  EXPECT_THAT(status, ::testing::ContainsRegex(leader_.name + " +follower[^\n]*red, DAMAGED"));
  EXPECT_THAT(status, ::testing::ContainsRegex("STORE_FAILURE: " + leader_.name +
                                               "[^\n]*Input/output error"));
  const auto exported = collection_.Ctl({"export"});
  EXPECT_EQ(Times(exported.text, "customer-"), kRecords) << exported.text;

  Machines::HealReads(collection_.DiskOf(leader_.name));
  AwaitVerdict(leader_, v1::Integrity::INTACT);
  EXPECT_TRUE(collection_.IsAlive(leader_));
}

TEST_F(DamagedFilesTest, VerifyNamesTwoDamagedFollowersAndTheShardKeepsServing) {
  FlipBit(followers_.at(0), 30'000);
  FlipBit(followers_.at(1), 70'000);
  const auto verified = collection_.Ctl({"status", "--verify"});
  EXPECT_NE(verified.code, 0);
  for (const Process& follower : followers_) {
    EXPECT_THAT(verified.text, ::testing::HasSubstr(follower.name + ": damaged"));
    EXPECT_TRUE(collection_.IsAlive(follower));
  }
  EXPECT_EQ(Times(verified.text, "red, DAMAGED"), 2) << verified.text;
  EXPECT_TRUE(Put("new", "k", "v").ok());
  ExpectAllRecords();

  ASSERT_NO_FATAL_FAILURE(collection_.StartOperator());
  ExpectHealed();
}

TEST_F(DamagedFilesTest, VerifyDoesNotPassAReplicaThatIsDown) {
  const Process& down = followers_.at(0);
  collection_.Signal(down, SIGKILL);
  ASSERT_TRUE(collection_.Await("it has ended", [&] { return !collection_.IsAlive(down); }));
  const auto verified = collection_.Ctl({"status", "--verify"});
  EXPECT_NE(verified.code, 0);
  EXPECT_THAT(verified.text, ::testing::ContainsRegex(down.name + ": [^\n]*repeat the command"));
}

TEST_F(DamagedFilesTest, ASplitContinuesFromAnotherReplica) {
  // Each bucket has a damaged block.
  for (std::uint64_t at = 10'000; at < 90'000; at += 10'000) FailSector(leader_, at);
  collection_.Change([](Settings* settings) { settings->shards = 2; });
  ASSERT_NO_FATAL_FAILURE(collection_.StartOperator());
  collection_.Await("the new shard has buckets", [this] {
    return std::ranges::any_of(collection_.storages(), [this](const Process& storage) {
      const auto info = collection_.Info(storage.name);
      return storage.shard == "shard-1" && info && info->buckets().active() > 0;
    });
  });
  EXPECT_THAT(collection_.LogOf(leader_.name), ::testing::HasSubstr("store_suspect"));
  ExpectAllRecords();
}

TEST_F(DamagedFilesTest, ANewReplicaDoesNotInheritTheDamageOfItsLeader) {
  FlipBit(leader_, 50'000);
  collection_.LoseDisk(followers_.at(0));
  ASSERT_NO_FATAL_FAILURE(collection_.StartOperator());
  collection_.Await("the snapshot meets the damage",
                    [this] { return Times(collection_.LogOf(leader_.name), "store_suspect") > 0; });
  ExpectHealed();
  EXPECT_EQ(Times(collection_.LogOf(followers_.at(0).name), "store_suspect"), 0);
}

TEST_F(DamagedFilesTest, ABackupFallsBackToTheLeader) {
  FailSector(followers_.at(0), 30'000);
  FlipBit(followers_.at(1), 70'000);
  const TempDir location;
  const auto made = collection_.Ctl({"backup", "create", location.path()});
  ASSERT_EQ(made.code, 0) << made.text;
  collection_.Await("the backup has met damage", [this] {
    return Times(collection_.LogOf(followers_[0].name) + collection_.LogOf(followers_[1].name),
                 "store_suspect") > 0;
  });
  const auto exported = collection_.Ctl({"export", "--from-backup", location.path()});
  EXPECT_EQ(Times(exported.text, "customer-"), kRecords) << exported.text;
}

TEST_F(DamagedFilesTest, ASweepContinuesOnAnotherReplica) {
  for (std::uint64_t at = 10'000; at < 90'000; at += 10'000) FailSector(leader_, at);
  const auto put = collection_.Ctl({"put", "accounts", "brief", "k", "v", "--ttl", "1"});
  ASSERT_EQ(put.code, 0) << put.text;
  ASSERT_TRUE(AwaitVerdict(leader_, v1::Integrity::DAMAGED));
  collection_.Await("another replica has removed the record", [this] {
    return std::ranges::any_of(followers_, [this](const Process& follower) {
      return collection_.AwaitInfo(follower.name).counters().at("expired_records_removed") > 0;
    });
  });
  ExpectAllRecords();
}

class ScrubTest : public DamagedFilesTest {
 protected:
  ScrubTest() : DamagedFilesTest(1, {"ETALON_SCRUB_INTERVAL_HOURS=0.0002"}) {}
};

TEST_F(ScrubTest, FindsDamageThatNobodyReads) {
  FlipBit(leader_, 50'000);
  ASSERT_TRUE(AwaitVerdict(leader_, v1::Integrity::DAMAGED));
  EXPECT_TRUE(Put("new", "k", "v").ok());
}

}  // namespace
}  // namespace etalon::e2e
