// Admin.Purge, judged by searching the bytes of every file.
#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>

#include "sim/checkers/invariants.h"
#include "sim/cluster/catch_up_fixture.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"

namespace etalon::sim {
namespace {

class PurgeOfARecord : public CatchUpFixture {
 protected:
  static constexpr char kSecret[] = "the value that must go";
  static constexpr Duration kKeepLogFor = std::chrono::seconds(20);

  void SetUp() override {
    options_.shards = 2;
    options_.bucket_count = 1;
    options_.node.raft.keep_log_for = kKeepLogFor;
    options_.adjust = [](const NodeName&, storage::NodeOptions& node) { UseTinyTables(node); };
    Form();
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(Put(std::to_string(i), 500).ok());
    v1::PutArgs args;
    args.set_space("rows");
    args.set_key("50-secret");
    args.set_value(kSecret);
    ASSERT_TRUE(Call("put", args.SerializeAsString()).ok());
    v1::AdminRequest checkpoint;
    checkpoint.mutable_checkpoint();
    for (const NodeName& name : cluster_->StoragesOf(0)) {
      ASSERT_TRUE(CatchesUp(name));
      ASSERT_TRUE(cluster_->AskReplica(name, checkpoint, kPatience).has_value());
      ASSERT_EQ(Places(name), (std::set<std::string>{"log", "store"}));
    }
  }
  void TearDown() override { EXPECT_TRUE(cluster_->fatal().empty()) << cluster_->fatal()[0]; }

  // The top directories with a file that contains the secret.
  std::set<std::string> Places(const NodeName& name, const std::string& below = "") {
    std::set<std::string> places;
    for (const std::string& path : world_.disk(name).Files()) {
      const bool holds = ReadWhole(world_.disk(name), path)->find(kSecret) != std::string::npos;
      if (holds && path.starts_with(below)) places.insert(path.substr(0, path.find('/')));
    }
    return places;
  }
  void DeleteSecret(int shard, bool with_previous = false) {
    v1::MutateArgs args;
    v1::Change& change = *args.add_changes();
    change.set_space("rows");
    change.set_key("50-secret");
    change.set_delete_(true);
    if (with_previous) change.set_previous(v1::PREVIOUS_VALUE);
    v1::Call call;
    call.set_function("mutate");
    call.set_args(args.SerializeAsString());
    call.mutable_request()->set_client(1);
    call.mutable_request()->set_ttl_millis(20'000);
    const auto reply = cluster_->CallStorage(cluster_->LeaderOf(shard).value(), call, kPatience);
    ASSERT_TRUE(FromProto(reply.value().status()).ok()) << reply->status().message();
  }

  // Asks the replica once, and returns what it waits for.
  std::string Poll(const NodeName& name) {
    const int shard = cluster_->ShardOf(name);
    if (indexes_[shard] == 0)
      indexes_[shard] = cluster_->LeaderState(shard)->applied_index().value();
    v1::AdminRequest request;
    request.mutable_purge()->set_shard(Cluster::Uid(shard).value());
    request.mutable_purge()->set_purge(7);
    request.mutable_purge()->set_min_index(indexes_[shard]);
    request.mutable_purge()->set_routing_value(0);
    const v1::AdminResponse response = cluster_->AskReplica(name, request, kPatience).value();
    EXPECT_TRUE(response.has_purge()) << response.status().message();
    EXPECT_EQ(response.purge().done(), response.purge().waiting_for().empty());
    if (response.purge().done()) {
      EXPECT_EQ(Places(name), std::set<std::string>()) << name;
    }
    return response.purge().waiting_for();
  }
  // Polls the running replicas until all are done. Returns everything that they waited for.
  std::string PurgeAll(Duration limit = kPatience, bool expect_done = true) {
    std::string waits;
    bool done = false;
    for (const auto end = world_.now() + limit; !done && world_.now() < end;) {
      done = true;
      for (const NodeName& name : cluster_->storages()) {
        const std::string wait = cluster_->IsUp(name) ? Poll(name) : "";
        done = done && wait.empty();
        if (waits.find(wait) == std::string::npos) waits += wait + "; ";
      }
      world_.RunFor(std::chrono::milliseconds(200));
    }
    EXPECT_EQ(done, expect_done) << waits;
    return waits;
  }
  void ExpectEqualAfterAPowerLoss() {
    for (const NodeName& name : cluster_->storages()) cluster_->Crash(name);
    for (const NodeName& name : cluster_->storages()) cluster_->Restart(name);
    world_.RunFor(std::chrono::seconds(5));
    std::string why;
    EXPECT_TRUE(ReplicasEqual(*cluster_, &why)) << why;
    EXPECT_EQ(cluster_->LeaderState(0)->Checksum()->records() +
                  cluster_->LeaderState(1)->Checksum()->records(),
              100U);
  }

 private:
  std::uint64_t indexes_[2] = {};
};

TEST_F(PurgeOfARecord, CoversTheLogAndTheStoreWithoutASnapshot) {
  DeleteSecret(0);
  PurgeAll(std::chrono::seconds(5));
  for (const NodeName& name : cluster_->storages()) EXPECT_EQ(CountFiles(name, "g-files."), 0U);
  ExpectEqualAfterAPowerLoss();
}

TEST_F(PurgeOfARecord, WaitsForAPreviousValueToExpireInAnIdleShard) {
  DeleteSecret(0, /*with_previous=*/true);
  const NodeName follower = Follower();
  ASSERT_TRUE(CatchesUp(follower));
  cluster_->Crash(follower);
  cluster_->Restart(follower);
  EXPECT_NE(PurgeAll().find("results of retryable calls"), std::string::npos);
}

TEST_F(PurgeOfARecord, CoversTheFormerOwnerAndTheTableFilesOfAMove) {
  Order(*cluster_, PickMove(*cluster_, 0, 1).value());
  ASSERT_TRUE(world_.RunUntil([&] { return !cluster_->LeaderState(0)->FindRow(0); }, kPatience));
  EXPECT_TRUE(Places(cluster_->LeaderOf(1).value()).contains("tables"));
  DeleteSecret(1);
  EXPECT_NE(PurgeAll().find("the removal of tables/"), std::string::npos);
  ExpectEqualAfterAPowerLoss();
}

TEST_F(PurgeOfARecord, WaitsForAMoveThatHasCopiedTheRecord) {
  const NodeName target = cluster_->LeaderOf(1).value();
  for (const NodeName& name : cluster_->StoragesOf(1)) {
    world_.disk(name).SetLatency(std::chrono::milliseconds(5), std::chrono::milliseconds(5));
  }
  Order(*cluster_, PickMove(*cluster_, 0, 1).value());
  ASSERT_TRUE(world_.RunUntil([&] { return !Places(target, "tables/").empty(); }, kPatience));
  DeleteSecret(0);
  EXPECT_NE(Poll(Leader()).find("transfers"), std::string::npos);
  PurgeAll();
  ExpectEqualAfterAPowerLoss();
}

TEST_F(PurgeOfARecord, KeepsTheLogForAnAbsentMemberUntilItReturns) {
  const NodeName away = Follower();
  cluster_->Crash(away);
  DeleteSecret(0);
  EXPECT_NE(PurgeAll(kKeepLogFor / 2, /*expect_done=*/false).find("needs its log"),
            std::string::npos);
  EXPECT_EQ(Places(Leader()), std::set<std::string>{"log"});
  cluster_->Restart(away);
  PurgeAll();
  EXPECT_EQ(CountFiles(away, "g-files."), 0U);
}

TEST_F(PurgeOfARecord, GivesUpOnAnAbsentMemberWhichLaterLosesItsOldStore) {
  const NodeName away = Follower();
  cluster_->Crash(away);
  DeleteSecret(0);
  PurgeAll();
  cluster_->Restart(away);
  PurgeAll();
  EXPECT_GT(CountFiles(away, "g-files."), 0U);
  ExpectEqualAfterAPowerLoss();
}

TEST_F(PurgeOfARecord, WaitsForAnExportAndStartsAgainAfterASnapshot) {
  const NodeName away = Follower();
  cluster_->Crash(away);
  ASSERT_TRUE(Put("missed", 1).ok());
  ASSERT_TRUE(CatchesUp(Leader()));
  ShardOf(Leader()).log().Withhold(ShardOf(Leader()).state().applied_index());
  world_.disk(away).SetLatency(std::chrono::milliseconds(300), std::chrono::milliseconds(300));
  cluster_->Restart(away);
  const NodeName leader = Leader();
  ASSERT_TRUE(
      world_.RunUntil([&] { return !Places(leader, "store/g-export.").empty(); }, kPatience));
  DeleteSecret(0);
  PurgeAll(3 * kPatience);
  EXPECT_GT(CountFiles(away, "g-files."), 0U);
}

TEST_F(PurgeOfARecord, AReplicaOfAnotherShardRefuses) {
  v1::AdminRequest request;
  request.mutable_purge()->set_shard(Cluster::Uid(1).value());
  const auto response = cluster_->AskReplica(Leader(), request, kPatience);
  EXPECT_EQ(FromProto(response.value().status()).reason(), Reason::kForeignDisk);
}

}  // namespace
}  // namespace etalon::sim
