// Status questions on real shards: answered by a leader whose leadership is confirmed, or not at
// all.
#include <gtest/gtest.h>

#include "etalon/v1/peer.pb.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Questions, AreAnsweredOnlyByALeaderThatIsConfirmed) {
  SimWorld world(17);
  Cluster cluster(world, {});
  ASSERT_TRUE(cluster.Form(seconds(30)));
  world.RunFor(seconds(1));
  const NodeName asked = *cluster.LeaderOf(0);
  // The answer goes to whoever said last that it leads the other shard: a replica that the test
  // speaks for.
  const NodeName asker = *cluster.LeaderOf(1) == Cluster::StorageName(1, 0)
                             ? Cluster::StorageName(1, 1)
                             : Cluster::StorageName(1, 0);
  std::vector<std::uint64_t> answers;
  world.SetReceiver(asker, [&](const NodeName&, Lane, const std::string& bytes) {
    v1::NodeMessage message;
    if (message.ParseFromString(bytes) && message.has_transfer() && message.transfer().has_answer())
      answers.push_back(message.transfer().answer().number());
  });
  SimTransport line(world.net(), asker);
  const auto ask = [&](std::uint64_t number) {
    v1::NodeMessage message;
    message.set_collection(kCollection.value());
    v1::TransferMessage& transfer = *message.mutable_transfer();
    transfer.set_from_shard(Cluster::Uid(1).value());
    transfer.set_from_term(1000);
    transfer.set_to_shard(Cluster::Uid(0).value());
    transfer.mutable_question()->set_asker_term(1000);
    transfer.mutable_question()->set_number(number);
    transfer.mutable_question()->add_buckets(0);
    (void)line.Send(asked, Lane::kControl, message.SerializeAsString());
  };
  const storage::Shard& shard = *cluster.storage(asked)->shard();
  ASSERT_TRUE(shard.replica().HasLease());
  ask(1);
  world.RunFor(milliseconds(50));
  EXPECT_EQ(answers, std::vector<std::uint64_t>{1});

  // It still leads, as far as it knows, but nobody says so.
  for (const NodeName& follower : cluster.StoragesOf(0)) {
    if (follower != asked) world.net().Cut(asked, follower);
  }
  ASSERT_TRUE(world.RunUntil([&] { return !shard.replica().HasLease(); }, seconds(1)));
  ASSERT_TRUE(shard.is_leader());
  ask(2);
  world.RunFor(milliseconds(50));
  ASSERT_TRUE(shard.is_leader());
  EXPECT_EQ(answers, std::vector<std::uint64_t>{1});
  // They hear each other again before anybody else was elected: a fresh read index serves as well.
  world.net().HealAll();
  world.RunFor(seconds(1));
  EXPECT_TRUE(shard.is_leader());
  EXPECT_EQ(answers, (std::vector<std::uint64_t>{1, 2}));
}

}  // namespace
}  // namespace etalon::sim
