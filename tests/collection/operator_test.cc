// The operator dies at any moment, and the next one goes on; the manifest changes in every way that
// moves data or processes: calls do not notice.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <map>

#include "common/random.h"
#include "env/posix/os.h"
#include "tests/collection/load.h"

namespace etalon::e2e {
namespace {

class Operator : public ::testing::Test {
 protected:
  // Buckets by shard, of those that are led.
  std::map<std::string, std::uint64_t> Owned() const {
    std::map<std::string, std::uint64_t> owned;
    for (const Process& process : collection_.storages()) {
      const auto info = collection_.Info(process.name);
      if (info && info->lease()) owned[process.shard] = info->buckets().active();
    }
    return owned;
  }
  // The manifest asks for that many, and every one of them has its buckets.
  bool HasShards(int shards) {
    const auto owned = Owned();
    std::uint64_t sum = 0;
    for (const auto& [shard, active] : owned) {
      if (active == 0) return false;
      sum += active;
    }
    return static_cast<int>(owned.size()) == shards && sum == kBuckets &&
           static_cast<int>(collection_.storages().size()) == shards &&
           collection_.Conditions()["Ready"].status == "True";
  }
  // Kills one operator after another, each once it has said a few things, or nothing for a while;
  // then lets one live.
  void Survive(int kills) {
    for (int i = 0; i < kills; ++i) {
      const auto said = [&] { return Times(collection_.OperatorLog(), "\n"); };
      const int enough = said() + static_cast<int>(random_.Below(8));
      const auto late = std::chrono::steady_clock::now() + std::chrono::seconds(1);
      collection_.Await("it is time to kill the operator", [&] {
        return said() >= enough || std::chrono::steady_clock::now() > late;
      });
      collection_.KillOperator();
      ASSERT_NO_FATAL_FAILURE(collection_.StartOperator());
    }
  }
  std::map<std::string, pid_t> Pids() const {
    std::map<std::string, pid_t> out;
    for (const Process& process : collection_.storages()) out[process.name] = process.pid;
    return out;
  }

  static constexpr std::uint64_t kBuckets = 32;
  Collection collection_{Settings{
      .shards = 2, .replicas = 1, .buckets = kBuckets, .rebalance = true, .children_end = false}};
  Random random_{OsSeed()};
};

TEST_F(Operator, IsKilledAgainAndAgainWhileItScales) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  collection_.Await("two shards", [&] { return HasShards(2); });
  const auto pids = Pids();
  Load load(collection_, {.writers = 4, .try_other_routers = true});
  load.Start();
  load.AwaitProgress(5);

  // Nothing happens without a manifest that changed.
  ASSERT_NO_FATAL_FAILURE(Survive(1));
  load.AwaitProgress(5);
  EXPECT_EQ(Pids(), pids) << "a storage was started again";

  for (const int shards : {4, 3}) {
    collection_.Change([&](Settings* s) { s->shards = shards; });
    ASSERT_NO_FATAL_FAILURE(Survive(4));
    collection_.Await(std::to_string(shards) + " shards", [&] { return HasShards(shards); });
    load.AwaitProgress(5);
  }
  // A changed mind, both ways, in the middle.
  for (const int first : {2, 4}) {
    collection_.Change([&](Settings* s) { s->shards = first; });
    ASSERT_NO_FATAL_FAILURE(Survive(2));
    collection_.Change([&](Settings* s) { s->shards = 3; });
    ASSERT_NO_FATAL_FAILURE(Survive(2));
    collection_.Await("three shards again", [&] { return HasShards(3); });
  }
  load.Stop();
  load.ExpectNoFailure();
  load.ExpectAllStored();
  collection_.ExpectReplicasEqual();
  const auto now = Pids();
  for (const auto& [name, pid] : pids) EXPECT_EQ(now.count(name) ? now.at(name) : 0, pid) << name;
}

TEST_F(Operator, WeightsPoliciesAndReplicasChangeUnderLoad) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  collection_.Await("two shards", [&] { return HasShards(2); });
  Load load(collection_, {.writers = 4, .try_other_routers = true});
  load.Start();
  load.AwaitProgress(5);
  using Buckets = std::map<std::string, std::uint64_t>;
  for (const auto& [wish, buckets] : std::vector<std::pair<std::string, Buckets>>{
           {"weight: 300", {{"shard-0", 8}, {"shard-1", 24}}},
           {"policy: Draining", {{"shard-0", 32}, {"shard-1", 0}}},
           {"weight: 100", {{"shard-0", 16}, {"shard-1", 16}}}}) {
    const std::string line = "  shards: [{name: shard-1, " + wish + "}]\n";
    const Buckets& wanted = buckets;
    collection_.Change([&](Settings* s) { s->more = line; });
    collection_.Await(line, [&] { return Owned() == wanted; });
    load.AwaitProgress(5);
  }
  for (const int replicas : {3, 1}) {
    collection_.Change([&](Settings* s) { s->replicas = replicas; });
    collection_.AwaitWhole();
    collection_.Await("no other process is left", [&] {
      return collection_.storages().size() == static_cast<std::size_t>(2 * replicas);
    });
    load.AwaitProgress(5);
  }
  load.Stop();
  load.ExpectNoFailure();
  load.ExpectAllStored();
  collection_.ExpectReplicasEqual();
}

TEST(StoppedCollection, IsNeitherReadyNorAvailable) {
  Collection collection(Settings{.replicas = 1, .routers = 1});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  collection.StopOperator();
  const std::string status = collection.Ctl({"status"}).text;
  EXPECT_THAT(status, testing::ContainsRegex("Ready +False +the operator stopped"));
  EXPECT_THAT(status, testing::ContainsRegex("Available +False +the operator stopped"));
}

TEST(StoppedCollection, IsNotReadyAfterItsOperatorWasKilled) {
  Collection collection(Settings{.replicas = 1, .routers = 1});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  collection.KillOperator();
  EXPECT_THAT(collection.Ctl({"status"}).text,
              testing::ContainsRegex("Ready +Unknown +the operator is not running"));
}

TEST(RecreatedCollection, FindsItsDataBeyondShardNum) {
  Collection old(Settings{.replicas = 1, .routers = 1});
  ASSERT_NO_FATAL_FAILURE(old.Start());
  const std::string id = ToHex(old.AwaitInfo("t-shard-0-0").collection());
  old.LoseDisk(old.Find("t-shard-0-0"));
  old.Await("the loss is reported", [&] { return old.Conditions()["Stalled"].status == "True"; });
  ASSERT_EQ(old.Ctl({"abandon", "shard-0", "--yes-lose-data"}).code, 0);
  ASSERT_EQ(old.Ctl({"repair", "--create-empty", "--yes-lose-data"}).code, 0);
  old.AwaitWhole();
  ASSERT_EQ(old.Ctl({"put", "accounts", "alice", "a", "kept"}).code, 0);
  old.StopOperator();

  Collection next(Settings{.replicas = 1, .routers = 1});
  std::filesystem::create_directories(next.dir() + "/storage");
  std::filesystem::rename(old.DiskOf("t-shard-1-0"), next.DiskOf("t-shard-1-0"));
  ASSERT_NO_FATAL_FAILURE(next.StartOperator());
  ASSERT_TRUE(next.Await("Stalled names the ID", [&] {
    return next.Conditions()["Stalled"].message.ends_with("etalon.dev/adopt: " + id);
  }));
  next.Change([&](Settings* s) { s->annotations = "etalon.dev/adopt: '" + id + "'"; });
  next.AwaitWhole();
  EXPECT_EQ(next.Ctl({"get", "accounts", "alice", "a", "--raw"}).text, "kept");
}

TEST(Abandon, CanBeRepeatedBeforeTheStoragesHaveAppliedTheRemoval) {
  Collection collection(Settings{.shards = 2, .replicas = 1, .routers = 1});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  const std::string uid = ToHex(collection.AwaitInfo("t-shard-1-0").shard());
  collection.LoseDisk(collection.Find("t-shard-1-0"));
  collection.Await("the loss is reported",
                   [&] { return collection.Conditions()["Stalled"].status == "True"; });
  // Storages receive a topology only after the routers, so this holds the removal back.
  const Process router = collection.routers().at(0);
  collection.Signal(router, SIGSTOP);
  collection.Change([&](Settings* s) {
    s->shards = 1;
    s->annotations = "etalon.dev/abandon: '" + uid + "'";
  });
  collection.Await("the shard is stopped", [&] { return collection.storages().size() == 1; });
  collection.SignalOperator(SIGSTOP);
  collection.Signal(router, SIGCONT);
  const auto early = collection.Ctl({"abandon", "shard-1", "--yes-lose-data", "--wait", "0"});
  collection.SignalOperator(SIGCONT);
  EXPECT_EQ(early.code, 4) << early.text;
  EXPECT_THAT(early.text, testing::HasSubstr("TopologyConverged: waiting for router"));
  const auto repeated = collection.Ctl({"abandon", "shard-1", "--yes-lose-data"});
  EXPECT_EQ(repeated.code, 0) << repeated.text;
}

}  // namespace
}  // namespace etalon::e2e
