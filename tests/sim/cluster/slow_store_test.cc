// Disks that do not keep up with the stores. All replicas of a shard apply the same log, so they
// fall behind together: if whoever leads went on until a store refuses to apply, nobody could lead.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/store/testing/wrapped_store.h"
#include "proto/wire.h"
#include "sim/cluster/cluster.h"
#include "sim/scenarios/moves.h"

namespace etalon::sim {
namespace {

using std::chrono::seconds;

class SlowStores : public ::testing::Test {
 protected:
  SlowStores()
      : cluster(world, {.stores = [this](const NodeName& name, Disk& disk) {
                  return std::make_unique<store::SlowStoreFactory>(
                      std::make_unique<store::MemoryStoreFactory>(disk), room[name]);
                }}) {}
  void SetUp() override {
    ASSERT_TRUE(cluster.Form(seconds(30)));
    leader = *cluster.LeaderOf(0);
    term = Term0();
  }

  void SetRoom(store::Room left) {
    for (const NodeName& name : cluster.StoragesOf(0)) room[name] = left;
  }
  Term Term0() { return cluster.storage(leader)->shard()->replica().status().term; }
  // By the leader of the shard, which no router asks again.
  Status Ask(int shard, const std::string& function, std::uint64_t bucket,
             const std::string& args) {
    v1::Call call;
    call.set_function(function);
    call.set_routing_value(bucket);
    call.set_args(args);
    const auto reply = cluster.CallStorage(*cluster.LeaderOf(shard), call, seconds(5));
    return reply ? FromProto(reply->status()) : Internal("no answer");
  }
  Status Put(int shard, std::uint64_t bucket, const std::string& key, std::size_t bytes = 10) {
    v1::PutArgs args;
    args.set_space("rows");
    args.set_key(key);
    args.set_value(std::string(bytes, 'v'));
    return Ask(shard, "put", bucket, args.SerializeAsString());
  }
  Status Get(int shard, std::uint64_t bucket, const std::string& key) {
    v1::GetArgs args;
    args.set_space("rows");
    args.set_key(key);
    return Ask(shard, "get", bucket, args.SerializeAsString());
  }
  std::set<std::string> Alerts() {
    std::set<std::string> codes;
    for (const auto& alert : storage::StorageAlerts(cluster.storage(leader)->shard()->Facts()))
      codes.insert(alert.code);
    return codes;
  }
  void ExpectTheSameLeader() {
    EXPECT_EQ(cluster.LeaderOf(0), leader);
    EXPECT_EQ(Term0(), term);
  }

  SimWorld world{31};
  std::map<NodeName, store::Room> room;
  Cluster cluster;
  NodeName leader;  // of shard 0
  Term term;
};

TEST_F(SlowStores, NewWritesAreRefusedAndReadsGoOn) {
  ASSERT_TRUE(Put(0, 0, "k").ok());
  SetRoom(30);
  for (int i = 0; i < 100; ++i) ASSERT_EQ(Put(0, 0, "k").reason(), Reason::kOverloaded);
  world.RunFor(seconds(5));
  ExpectTheSameLeader();
  EXPECT_TRUE(Get(0, 0, "k").ok());
  EXPECT_EQ(Alerts(), std::set<std::string>{"STORE_OVERLOADED"});
  SetRoom(std::nullopt);
  world.RunFor(seconds(1));  // The followers report it with their next response.
  EXPECT_TRUE(Put(0, 0, "k").ok());
  EXPECT_EQ(Alerts(), std::set<std::string>{});
}

TEST_F(SlowStores, WritesWaitForTheFollowersThatAMajorityNeeds) {
  std::vector<NodeName> followers = cluster.StoragesOf(0);
  std::erase(followers, leader);
  room[followers.at(0)] = 30;
  world.RunFor(seconds(1));
  ASSERT_TRUE(Put(0, 0, "k").ok());
  room[followers.at(1)] = 30;
  world.RunFor(seconds(1));
  for (int i = 0; i < 100; ++i) ASSERT_EQ(Put(0, 0, "k").reason(), Reason::kOverloaded);
  ExpectTheSameLeader();
  EXPECT_TRUE(Get(0, 0, "k").ok());
  SetRoom(std::nullopt);
  world.RunFor(seconds(1));
  EXPECT_TRUE(Put(0, 0, "k").ok());
}

// Received data is written like any other.
TEST_F(SlowStores, ABucketThatArrivesWaits) {
  const std::uint32_t bucket = cluster.LeaderState(1)->rows().begin()->first;
  for (int i = 0; i < 20; ++i)
    ASSERT_TRUE(Put(1, bucket, "k" + std::to_string(i), 300'000).ok());  // a chunk each
  SetRoom(10);
  const Move move{1, 0, bucket, 0, cluster.LeaderState(1)->FindRow(bucket)->epoch};
  Order(cluster, move);
  world.RunFor(seconds(3));
  ExpectTheSameLeader();
  EXPECT_FALSE(cluster.LeaderState(0)->incoming().empty());
  EXPECT_TRUE(Put(1, bucket, "k").ok()) << "it is served where it was";
  SetRoom(std::nullopt);
  EXPECT_TRUE(world.RunUntil(
      [&] {
        const std::optional<bucket::Row> row = cluster.LeaderState(0)->FindRow(bucket);
        return row && row->status == bucket::RowStatus::kActive;
      },
      seconds(20)));
  EXPECT_TRUE(Get(0, bucket, "k19").ok());
}

}  // namespace
}  // namespace etalon::sim
