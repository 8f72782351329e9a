// What a replica takes for durable: its log is trimmed up to there.
#include <gtest/gtest.h>

#include "sim/cluster/cluster.h"
#include "sim/workloads/chains.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Checkpoint, CountsForWhatWasAppliedWhenItBegan) {
  SimWorld world(23);
  Cluster cluster(world, {});
  ASSERT_TRUE(cluster.Form(seconds(30)));
  Chains chains(cluster, {.keys = 24});
  chains.Start();
  world.RunFor(seconds(1));
  const NodeName leader = *cluster.LeaderOf(0);
  const storage::Shard& shard = *cluster.storage(leader)->shard();
  // Its followers commit meanwhile.
  world.disk(leader).SetLatency(milliseconds(60), milliseconds(60));
  v1::AdminRequest request;
  request.mutable_checkpoint();
  bool done = false;
  cluster.Admin(leader, request, [&](const v1::AdminResponse& answer) {
    EXPECT_EQ(answer.status().code(), 0u) << answer.status().message();
    done = true;
  });
  world.RunFor(milliseconds(10));
  ASSERT_FALSE(done);
  const LogIndex begun = shard.state().applied_index();
  ASSERT_TRUE(world.RunUntil([&] { return done; }, seconds(20)));
  ASSERT_GT(shard.state().applied_index().value(), begun.value() + 5);
  EXPECT_LE(shard.checkpoint_index(), begun);
  EXPECT_GT(shard.checkpoint_index().value() + 20, begun.value());
  chains.Stop();
}

}  // namespace
}  // namespace etalon::sim
