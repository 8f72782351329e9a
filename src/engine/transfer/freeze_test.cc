// For how long nobody can write buckets that move, and who waits for whom meanwhile.
#include <gtest/gtest.h>

#include <functional>

#include "engine/transfer/source.h"
#include "engine/transfer/testing/cluster.h"

namespace etalon::transfer::testing {
namespace {

using std::chrono::milliseconds;

ClusterOptions FreezeOptions(int shards = 2) {
  ClusterOptions options;
  options.seed = 3;
  options.shards = shards;
  options.bucket_count = 4;
  return options;
}

// What is still on its way would be waited for while nobody can write the buckets.
TEST(Freeze, BucketsFreezeWhenTheirCopyHasArrived) {
  ClusterOptions options = FreezeOptions();
  options.settings.set_max_freeze_millis(500);
  Cluster cluster(options);
  cluster.Fill(0, 1, 30, kChunkBytes / 3);
  Shard& source = cluster.shard(0);
  int chunks = 0;
  cluster.tap = [&](Shard&, transfer::Send& send) {
    if (send.lane == Lane::kBulk) ++chunks;
    // Of the last one the target says that it is prepared.
    if (send.message.progress().state() == v1::Progress::RECEIVING) {
      EXPECT_TRUE(source.held.empty());
    }
    return true;
  };
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {1}).ok());
  EXPECT_GT(chunks, 5);
}

TEST(Freeze, CopiesWaitWhileOthersAreFrozen) {
  Cluster cluster(FreezeOptions(3));
  cluster.Fill(0, 1, 3, 1000);
  cluster.Fill(0, 2, 100, 30'000);
  Shard& source = cluster.shard(0);
  int before = 0;
  int after = 0;
  cluster.tap = [&](Shard&, transfer::Send& send) {
    if (send.lane != Lane::kBulk) return true;
    EXPECT_TRUE(source.held.empty());
    ++(source.finished.empty() ? before : after);
    return true;
  };
  const OrderId small = source.Move(Cluster::Uid(1), {1});
  const OrderId large = source.Move(Cluster::Uid(2), {2});
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_TRUE(source.finished.at(small).ok());
  EXPECT_TRUE(source.finished.at(large).ok());
  EXPECT_GT(before, 0);
  EXPECT_GT(after, 0);
}

TEST(Freeze, WritesDuringTheCopyArriveAndTheFreezeIsShort) {
  Cluster cluster(FreezeOptions());
  cluster.Fill(0, 1, 100, 30'000);
  SteadyTime frozen;
  Duration freeze{};
  cluster.probe = [&](Shard& shard, const v1::Control& control, bool before) {
    if (before) return;
    if (control.step().kind() == v1::TransferStep::SENDING) frozen = cluster.now();
    if (control.step().kind() == v1::TransferStep::ACTIVATE) freeze = cluster.now() - frozen;
    (void)shard;
  };
  bool moving = true;
  std::function<void()> write = [&] {
    if (!moving) return;
    cluster.RandomWrite(20);
    cluster.After(milliseconds(1), [&] { write(); });
  };
  write();
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {1}).ok());
  moving = false;
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
  EXPECT_GT(freeze, Duration::zero());
  // Four commits of at most 2 ms, five messages of at most 0.5 ms, and the 5 ms of data.
  EXPECT_LT(freeze, milliseconds(20));
}

}  // namespace
}  // namespace etalon::transfer::testing
