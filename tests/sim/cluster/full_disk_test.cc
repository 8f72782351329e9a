// A leader whose disk is full hands over to a replica that has room, as long as a majority has
// some. Then the shard refuses writes and goes on reading.
#include <gtest/gtest.h>

#include <string>

#include "proto/wire.h"
#include "sim/cluster/cluster.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

using std::chrono::seconds;

class FullDisks : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(cluster.Form(seconds(30))); }

  void Fill(const NodeName& name) {
    SimDisk& disk = world.disk(name);
    disk.SetCapacity(disk.used() + cluster.options().node.reserve_bytes / 2);
  }
  Status Ask(const std::string& function, const std::string& args) {
    v1::ClientRequest request = CallOf("", function, args, seconds(3));
    request.mutable_call()->mutable_target()->set_bucket(0);
    const auto answer = cluster.AskRouter(Cluster::RouterName(0), request, seconds(10));
    return answer ? FromProto(answer->call().status()) : Internal("no answer");
  }
  Status Put() {
    v1::PutArgs args;
    args.set_space("rows");
    args.set_key("k");
    args.set_value("v");
    return Ask("put", args.SerializeAsString());
  }
  Status Get() {
    v1::GetArgs args;
    args.set_space("rows");
    args.set_key("k");
    return Ask("get", args.SerializeAsString());
  }

  void WriteFor(Duration time) {
    for (const SteadyTime end = world.now() + time; world.now() < end;) {
      const Status status = Put();
      ASSERT_TRUE(status.ok()) << status.ToString();
    }
  }

  SimWorld world{37};
  Cluster cluster{world, {}};
};

TEST_F(FullDisks, TheLeaderHandsOverToAReplicaWithRoom) {
  const NodeName first = *cluster.LeaderOf(0);
  Fill(first);
  // None is refused: it looks once a second, and its reserve is for that long.
  ASSERT_NO_FATAL_FAILURE(WriteFor(seconds(5)));
  const NodeName second = *cluster.LeaderOf(0);
  EXPECT_NE(second, first);

  // Whatever the third one takes fills one of these two as well.
  Fill(second);
  world.RunFor(seconds(3));
  EXPECT_EQ(Put().reason(), Reason::kDiskFull);
  const Term term = cluster.storage(second)->shard()->replica().status().term;
  world.RunFor(seconds(30));
  EXPECT_EQ(cluster.LeaderOf(0), second);
  EXPECT_EQ(cluster.storage(second)->shard()->replica().status().term, term);
  EXPECT_TRUE(Get().ok());
  world.disk(first).SetCapacity(SimDisk::kAmple);
  EXPECT_TRUE(world.RunUntil([&] { return cluster.LeaderOf(0) != second; }, seconds(5)));
  ASSERT_NO_FATAL_FAILURE(WriteFor(seconds(5)));
}

// The leader has room, and nobody else.
TEST_F(FullDisks, FollowersWithoutRoomStopWritesToo) {
  const NodeName leader = *cluster.LeaderOf(0);
  for (const NodeName& name : cluster.StoragesOf(0))
    if (name != leader) Fill(name);
  world.RunFor(seconds(3));
  EXPECT_EQ(Put().reason(), Reason::kDiskFull);
  EXPECT_TRUE(Get().ok());
  EXPECT_EQ(cluster.LeaderOf(0), leader);
  // With one of them gone the other is needed for every write.
  const NodeName follower = cluster.StoragesOf(0)[leader == cluster.StoragesOf(0)[0] ? 1 : 0];
  world.disk(follower).SetCapacity(SimDisk::kAmple);
  world.RunFor(seconds(2));
  EXPECT_TRUE(Put().ok());
  cluster.Crash(follower);
  world.RunFor(seconds(2));
  EXPECT_EQ(Put().reason(), Reason::kDiskFull);
}

}  // namespace
}  // namespace etalon::sim
