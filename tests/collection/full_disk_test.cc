// A storage whose disk is full, in the middle of its life and at its start.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <filesystem>

#include "tests/collection/load.h"
#include "tests/collection/machines.h"

namespace etalon::e2e {
namespace {

using ::testing::HasSubstr;

class FullDiskTest : public ::testing::Test {
 protected:
  FullDiskTest() { collection_.SetBinDir(machines_.bin_dir()); }

  void SetFull(const std::string& storage, bool full) {
    Machines::SetFull(collection_.DiskOf(storage), full);
  }

  Status Put(const std::string& customer, const std::string& key, const std::string& value) {
    return collection_.router()
        .Call(WriteCall("put", customer, "accounts", key, value), kCallDeadline)
        .status();
  }
  std::optional<std::string> Get(const std::string& customer, const std::string& key) {
    auto value =
        ReadGet(collection_.router().Call(GetCall(customer, "accounts", key), kCallDeadline));
    EXPECT_TRUE(value.ok()) << value.status().ToString();
    return value.ok() ? *value : std::nullopt;
  }
  bool Alerts(const std::string& storage, const std::string& code) {
    const auto info = collection_.Info(storage);
    if (!info) {
      ADD_FAILURE() << storage << " does not answer";
      return false;
    }
    return std::any_of(info->alerts().begin(), info->alerts().end(),
                       [&](const v1::Alert& a) { return a.code() == code; });
  }

  Machines machines_;
  Collection collection_{Settings{.buckets = 4}};
};

TEST_F(FullDiskTest, OfAllReplicas) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  Load load(collection_);
  load.Start();
  load.AwaitProgress(20);
  const std::vector<Process> storages = collection_.storages();
  for (const Process& storage : storages) SetFull(storage.name, true);
  collection_.Await("writes are refused",
                    [&] { return Put("probe", "k", "v").reason() == Reason::kDiskFull; });
  // Until then, leadership can pass to a replica that has not noticed its own full disk.
  for (const Process& storage : storages) {
    collection_.Await(storage.name + " has noticed",
                      [&] { return Times(collection_.LogOf(storage.name), "disk_full") > 0; });
  }
  load.Stop();

  // Said clearly, to the caller and to whoever looks.
  const Status refused = Put("probe", "refused", "v");
  EXPECT_EQ(refused.code(), Code::kResourceExhausted);
  EXPECT_EQ(refused.reason(), Reason::kDiskFull);
  EXPECT_THAT(refused.message(), HasSubstr("disk is full"));
  EXPECT_TRUE(Alerts(collection_.Leader("shard-0").name, "DISK_FULL"));
  collection_.Await("the condition Available says why", [&] {
    const Condition available = collection_.Conditions()["Available"];
    return available.status == "False" && available.reason == "DiskFull";
  });
  EXPECT_EQ(collection_.Conditions()["Ready"].reason, "DiskFull");
  // Nothing that was said before is lost, and all of it can be read.
  load.ExpectAllStored();
  EXPECT_EQ(Get("probe", "refused"), std::nullopt);
  for (const Process& storage : storages) SetFull(storage.name, false);
  collection_.Await("writes are taken again", [&] { return Put("probe", "healed", "v").ok(); });
  for (const Process& storage : storages)  // none was started again
    EXPECT_EQ(collection_.Find(storage.name).pid, storage.pid);
  load.ExpectAllStored();
  collection_.ExpectReplicasEqual();
}

// At a bad time: the store has to make something durable, and stops.
TEST_F(FullDiskTest, OfTheLeader) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  Load load(collection_);
  load.Start();
  load.AwaitProgress(20);
  load.Stop();
  ASSERT_TRUE(Put("probe", "before", "v").ok());
  const Process leader = collection_.Leader("shard-0");
  SetFull(leader.name, true);
  const Status checkpoint = collection_.storage(leader.name).Checkpoint(kCallDeadline);
  EXPECT_EQ(checkpoint.reason(), Reason::kDiskFull) << checkpoint.ToString();
  EXPECT_EQ(Get("probe", "before"), "v");
  // Other replicas have room, and one of them takes over by itself.
  collection_.Await("writes go on elsewhere", [&] { return Put("probe", "elsewhere", "v").ok(); });
  const Process other = collection_.Leader("shard-0");
  EXPECT_NE(other.name, leader.name);
  // One that cannot write is not handed anything, and the try leaves the leader as it was.
  EXPECT_NE(collection_.Ctl({"switchover", "shard-0", leader.name}).code, 0);
  EXPECT_TRUE(Put("probe", "elsewhere too", "v").ok());
  EXPECT_NE(collection_.Leader("shard-0").name, leader.name);

  SetFull(leader.name, false);
  // Soon, and not with the next checkpoint that is due anyway.
  collection_.Await(
      "the store works again",
      [&] { return !Alerts(leader.name, "DISK_FULL") && !Alerts(leader.name, "STORE_FAILURE"); },
      kPatience / 3);
  collection_.AwaitWhole();
  EXPECT_EQ(collection_.Find(leader.name).pid, leader.pid);  // it was not started again
  // Whoever leads by now: on a busy machine another one may have been elected meanwhile.
  collection_.Await("it can lead again", [&] {
    return collection_.Ctl({"switchover", "shard-0", leader.name}).code == 0;
  });
  EXPECT_EQ(collection_.Leader("shard-0").name, leader.name);
  EXPECT_TRUE(Put("probe", "last", "v").ok());
  for (const char* key : {"before", "elsewhere", "elsewhere too", "last"})
    EXPECT_EQ(Get("probe", key), "v") << key;
  load.ExpectAllStored();
  collection_.ExpectReplicasEqual();
}

TEST_F(FullDiskTest, AtTheStartOfAStorage) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  Load load(collection_);
  load.Start();
  load.AwaitProgress(5);
  const Process follower = collection_.Followers("shard-0").front();
  SetFull(follower.name, true);
  collection_.Signal(follower, SIGKILL);
  collection_.Await("it says that its disk is full", [&] {
    return collection_.LogOf(follower.name).find("free some space") != std::string::npos;
  });
  load.AwaitProgress(5);
  SetFull(follower.name, false);
  collection_.AwaitWhole();
  load.Stop();
  load.ExpectNoFailure();
  load.ExpectAllStored();
  collection_.ExpectReplicasEqual();
  // It is the same disk: nothing was put aside or fetched anew.
  EXPECT_TRUE(std::filesystem::is_empty(collection_.dir() + "/retired"));
}

}  // namespace
}  // namespace etalon::e2e
