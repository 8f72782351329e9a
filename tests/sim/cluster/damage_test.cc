// What one shard does about blocks that it cannot read, without an operator.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <string>

#include "proto/wire.h"
#include "sim/cluster/cluster.h"
#include "sim/scenarios/disk_damage.h"
#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

class DamagedShard : public ::testing::Test {
 protected:
  void Form(int replicas, const storage::NodeOptions& node = SmallStorage()) {
    ClusterOptions options{
        .shards = 1, .replicas = replicas, .shards_with_buckets = 1, .node = node};
    options.stores = [this](const NodeName& name, Disk& disk) {
      return std::make_unique<store::DamagedStoreFactory>(
          std::make_unique<store::MemoryStoreFactory>(disk), disk, disks_.Of(name));
    };
    cluster_ = std::make_unique<Cluster>(world_, options);
    ASSERT_TRUE(cluster_->Form(std::chrono::seconds(30)));
    for (const char* key : {"a", "b", "c"}) ASSERT_TRUE(Write("put", key).ok());
    leader_ = *cluster_->LeaderOf(0);
    followers_ = cluster_->StoragesOf(0);
    std::erase(followers_, leader_);
  }

  void Spoil(const NodeName& name, const store::KeyRange& keys) {
    disks_.Of(name)->Add(disks_.Of(name)->current(), keys);
  }
  void SpoilRecord(const NodeName& name, const std::string& key) {
    const std::string stored = store::DataKey(RoutingValue(0), 12, SpaceId(1), key);
    Spoil(name, {stored, stored + '\0'});
  }
  void RestartWithoutState(const NodeName& name) {
    Spoil(name, {"", store::DataRange().begin});
    cluster_->Crash(name);
    cluster_->Restart(name);
  }

  Status Ask(const std::string& function, const std::string& args) {
    v1::ClientRequest request = CallOf("", function, args, std::chrono::seconds(5));
    request.mutable_call()->mutable_target()->set_bucket(0);
    RequestIdOf(request).set_client(1);
    RequestIdOf(request).set_sequence(++sequence_);
    const auto answer =
        cluster_->AskRouter(Cluster::RouterName(0), request, std::chrono::seconds(10));
    return answer ? StatusOf(*answer) : Internal("no answer");
  }
  // Unlike a put, an update reads its record when it is applied.
  Status Write(const std::string& function, const std::string& key, std::size_t bytes = 0) {
    v1::PutArgs args;
    args.set_value(std::string(bytes, 'v'));
    args.set_space("rows");
    args.set_key(key);
    return Ask(function, args.SerializeAsString());
  }
  Status Get(const std::string& key) {
    v1::GetArgs args;
    args.set_space("rows");
    args.set_key(key);
    return Ask("get", args.SerializeAsString());
  }
  v1::InfoResponse Info(const NodeName& name) {
    v1::AdminRequest request;
    request.mutable_info();
    return cluster_->AskReplica(name, request, std::chrono::seconds(1))
        .value_or(v1::AdminResponse())
        .info();
  }

  SimWorld world_{41};
  BadDisks disks_;
  std::unique_ptr<Cluster> cluster_;
  NodeName leader_;
  std::vector<NodeName> followers_;
  std::uint64_t sequence_ = 0;
};

TEST_F(DamagedShard, AnotherReplicaAnswersWhatTheLeaderCannotRead) {
  ASSERT_NO_FATAL_FAILURE(Form(3));
  SpoilRecord(leader_, "a");
  EXPECT_EQ(Get("a").ToString(), "OK");
  EXPECT_NE(cluster_->LeaderOf(0), leader_);
  EXPECT_THAT(Info(leader_).DebugString(), ::testing::HasSubstr("STORE_FAILURE"));

  v1::AdminRequest back;
  back.mutable_transfer_leader()->set_to(leader_);
  const auto refused = cluster_->AskShard(0, back, std::chrono::seconds(5));
  EXPECT_THAT(refused.value_or(v1::AdminResponse()).status().message(),
              ::testing::HasSubstr("cannot read all of its store"));
  EXPECT_THAT(cluster_->fatal(), ::testing::IsEmpty());
}

TEST_F(DamagedShard, StuckFollowersKeepTheQuorumAndContinueWhenTheFailurePasses) {
  ASSERT_NO_FATAL_FAILURE(Form(3));
  for (const NodeName& name : followers_) SpoilRecord(name, "a");
  for (int i = 0; i < 20; ++i) {
    ASSERT_EQ(Write("update", "a").ToString(), "OK");
    world_.RunFor(std::chrono::seconds(1));
  }
  for (const NodeName& name : followers_) {
    EXPECT_TRUE(Info(name).integrity().stuck());
    disks_.Of(name)->Clear();
  }
  world_.RunFor(std::chrono::seconds(10));
  for (const NodeName& name : followers_) {
    EXPECT_FALSE(Info(name).integrity().stuck());
    EXPECT_EQ(Info(name).applied_index(), Info(leader_).applied_index());
  }
}

TEST_F(DamagedShard, AStuckFollowerThatHasDroppedEntriesGetsASnapshotWhenTheQuorumNeedsIt) {
  storage::NodeOptions node = SmallStorage();
  node.log_segment_bytes = 16 << 10;
  node.raft.log_bytes = 16 << 10;
  ASSERT_NO_FATAL_FAILURE(Form(3, node));
  SpoilRecord(followers_[0], "a");
  ASSERT_TRUE(Write("update", "a").ok());
  const auto gap = [&] { return Info(leader_).last_index() - Info(followers_[0]).last_index(); };
  for (int i = 0; gap() < 5; ++i) {
    ASSERT_LT(i, 2000);
    ASSERT_EQ(Write("put", "b", 1000).ToString(), "OK");
  }
  ASSERT_TRUE(Info(followers_[0]).integrity().stuck());
  cluster_->Crash(leader_);
  world_.RunFor(std::chrono::seconds(15));
  EXPECT_EQ(Write("update", "a").ToString(), "OK");
  EXPECT_FALSE(Info(followers_[0]).integrity().stuck());
}

TEST_F(DamagedShard, ReplicasWithoutTheirStateElectTheOneThatHasIt) {
  ASSERT_NO_FATAL_FAILURE(Form(3));
  RestartWithoutState(leader_);
  RestartWithoutState(followers_[0]);
  EXPECT_EQ(Write("update", "a").ToString(), "OK");
  const v1::Integrity integrity = Info(leader_).integrity();
  EXPECT_TRUE(integrity.without_state());
  EXPECT_EQ(integrity.state(), v1::Integrity::DAMAGED);
  EXPECT_THAT(cluster_->fatal(), ::testing::IsEmpty());
}

TEST_F(DamagedShard, AReplicaWithoutStateAndLeaderRestartsOnTheSameDisk) {
  ASSERT_NO_FATAL_FAILURE(Form(3));
  for (const NodeName& name : followers_) cluster_->Crash(name);
  RestartWithoutState(leader_);
  ASSERT_TRUE(world_.RunUntil([&] { return !cluster_->fatal().empty(); }, std::chrono::minutes(2)));
  EXPECT_THAT(cluster_->fatal().front(), ::testing::HasSubstr("STORAGE_IS_DISABLED"));
}

TEST_F(DamagedShard, TheOnlyReplicaFailsJustTheCallsThatNeedTheBlock) {
  ASSERT_NO_FATAL_FAILURE(Form(1));
  SpoilRecord(leader_, "a");
  const Status update = Write("update", "a");
  EXPECT_EQ(update.code(), Code::kDataLoss);
  EXPECT_THAT(update.message(), ::testing::HasSubstr(leader_ + " cannot read its disk"));
  EXPECT_EQ(Get("a").code(), Code::kDataLoss);
  EXPECT_EQ(Write("update", "b").ToString(), "OK");
  EXPECT_EQ(Get("c").ToString(), "OK");
}

TEST_F(DamagedShard, TheOnlyReplicaSaysWhyItIsStuck) {
  ASSERT_NO_FATAL_FAILURE(Form(1));
  ASSERT_FALSE(Write("update", "absent").ok());
  // The replay of that write meets the damage.
  cluster_->Crash(leader_, CrashKind::kProcess);
  Spoil(leader_, store::DataRange());
  cluster_->Restart(leader_);
  world_.RunFor(std::chrono::seconds(10));
  EXPECT_FALSE(Get("b").ok());
  EXPECT_THAT(Info(leader_).DebugString(), ::testing::HasSubstr(leader_ + " cannot apply its log"));
  disks_.Of(leader_)->Clear();
  world_.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(Write("update", "b").ToString(), "OK");
}

}  // namespace
}  // namespace etalon::sim
