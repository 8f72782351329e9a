// How much log a shard keeps, and what still works when its volumes are full.
#include <gtest/gtest.h>

#include "sim/cluster/catch_up_fixture.h"

namespace etalon::sim {
namespace {

using LogSpaceTest = CatchUpFixture;

// The defaults on a volume of 256 MiB with 400 MB of writes, all divided by 256.
TEST_F(LogSpaceTest, ASmallVolumeDoesNotFillWithLog) {
  options_.node.raft.log_bytes = 1U << 20U;
  options_.node.raft.keep_log_for = std::chrono::minutes(15);
  options_.node.checkpoint_bytes = 128U << 10U;
  options_.node.reserve_bytes = 256U << 10U;
  Form();
  for (const NodeName& name : cluster_->storages()) world_.disk(name).SetCapacity(1U << 20U);
  cluster_->Crash(Follower());
  world_.RunFor(std::chrono::seconds(2));
  WriteLog(1'600'000);
  world_.RunFor(std::chrono::seconds(2));
  EXPECT_TRUE(Put("key", 10).ok());
  EXPECT_LT(world_.disk(Leader()).used(), 512U << 10U);
}

TEST_F(LogSpaceTest, AReplicaThatWasAwayForMinutesNeedsNoSnapshot) {
  options_.node.raft.log_bytes = 128U << 10U;
  options_.node.raft.keep_log_for = storage::NodeOptions().raft.keep_log_for;
  options_.node.checkpoint_bytes = 64U << 10U;
  options_.node.log_cache_bytes = 16U << 10U;
  Form();
  const NodeName away = Follower();
  cluster_->Crash(away);
  WriteLog(1'500'000);
  world_.RunFor(std::chrono::minutes(2));
  const NodeName leader = Leader();
  cluster_->Crash(leader);
  cluster_->Restart(leader);
  cluster_->Restart(away);
  ASSERT_TRUE(CatchesUp(away));
  EXPECT_EQ(CountFiles(away, "store/"), 1 + CountFiles(away, "store/g-form/"));
  EXPECT_TRUE(
      world_.RunUntil([&] { return ShardOf(leader).log().SizeBytes() <= 256U << 10U; }, kPatience));
}

TEST_F(LogSpaceTest, DeletesAndOutgoingMovesWorkOnFullVolumes) {
  options_.shards = options_.shards_with_buckets = 2;
  Form();
  ASSERT_TRUE(Put("deleted", 1000).ok());
  ASSERT_TRUE(Put("moved", 1000).ok());
  for (const NodeName& name : cluster_->StoragesOf(0)) {
    world_.disk(name).SetCapacity(world_.disk(name).used() + options_.node.reserve_bytes / 2);
  }
  world_.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(Put("rejected", 10).reason(), Reason::kDiskFull);
  v1::DeleteArgs args;
  args.set_space("rows");
  args.set_key("deleted");
  EXPECT_TRUE(Call("delete", args.SerializeAsString()).ok());

  v1::AdminRequest move;
  move.mutable_send()->set_bucket(0);
  move.mutable_send()->set_target(Cluster::Uid(1).value());
  ASSERT_TRUE(cluster_->AdminUntilOk(0, move, kPatience));
  EXPECT_TRUE(world_.RunUntil(
      [&] {
        return cluster_->LeaderState(1)->CheckWrite(RoutingValue(0), Epoch()).ok() &&
               cluster_->LeaderState(0)->outgoing().empty();
      },
      kPatience));
}

}  // namespace
}  // namespace etalon::sim
