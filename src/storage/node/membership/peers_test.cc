#include "storage/node/membership/peers.h"

#include <gtest/gtest.h>

#include <set>
#include <utility>

namespace etalon::storage {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr ShardUid kShardA{0xa}, kShardB{0xb};

class Net final : public Transport {
 public:
  SendResult Send(const NodeName&, Lane, std::string) override { return SendResult::kQueued; }
  void SetAddress(const NodeName& node, std::string_view address) override {
    addresses[node] = address;
  }
  bool Connect(const NodeName& node) override {
    dialed.push_back(node);
    return node != unreachable;
  }
  std::vector<NodeName> dialed;
  NodeName unreachable;
  std::map<NodeName, std::string> addresses;
};

class PeersTest : public ::testing::Test {
 protected:
  void Apply(std::vector<std::string> replicas_of_b) {
    v1::Topology topology;
    topology.set_version(++version);
    v1::ShardInfo& shard = *topology.add_shards();
    shard.set_uid(kShardB.value());
    for (const std::string& name : replicas_of_b) {
      v1::ReplicaInfo& replica = *shard.add_replicas();
      replica.set_name(name);
      if (name != "b-nowhere") replica.set_address(name + ":7000");
    }
    peers.SetTopology(topology, &net);
  }

  std::optional<NodeName> Ask(ShardUid shard) { return peers.LeaderOf(shard, now, true); }
  std::optional<NodeName> Tell(ShardUid shard) { return peers.LeaderOf(shard, now, false); }

  Net net;
  Peers peers;
  SteadyTime now{std::chrono::hours(1)};
  std::uint64_t version = 0;
};

TEST_F(PeersTest, AnImpostorClaimsWhatIsKnownToBeAnothers) {
  v1::MemberInfo member;
  member.set_member(1);
  member.set_name("a-0");
  peers.SetMembers({member});
  EXPECT_FALSE(peers.IsImpostor("a-0", MemberId(1)));
  EXPECT_TRUE(peers.IsImpostor("a-1", MemberId(1)));
  EXPECT_FALSE(peers.IsImpostor("a-0", MemberId(2))) << "its disk may have been replaced";

  v1::Topology topology;
  for (const auto& [uid, name] : {std::pair(kShardA, "a-0"), std::pair(kShardB, "b-0")}) {
    v1::ShardInfo& shard = *topology.add_shards();
    shard.set_uid(uid.value());
    shard.add_replicas()->set_name(name);
  }
  peers.SetTopology(topology, &net);
  EXPECT_FALSE(peers.IsImpostor("b-0", kShardB));
  EXPECT_TRUE(peers.IsImpostor("a-0", kShardB));
  EXPECT_FALSE(peers.IsImpostor("b-1", kShardB)) << "it may be a new replica";
  EXPECT_FALSE(peers.IsImpostor("b-0", ShardUid(0xc))) << "the shard may have been created again";
}

TEST_F(PeersTest, AddressesGoToTheTransport) {
  Apply({"b-0", "b-nowhere"});
  EXPECT_EQ(net.addresses, (std::map<NodeName, std::string>{{"b-0", "b-0:7000"}}));
  EXPECT_EQ(Tell(kShardB), "b-0");
  EXPECT_EQ(Tell(kShardB), "b-nowhere");
}

TEST_F(PeersTest, TheNewestAddressOfEachReplicaStays) {
  v1::Topology moved;
  moved.set_version(2);
  v1::ReplicaInfo& replica = *moved.add_shards()->add_replicas();
  replica.set_name("b-0");
  replica.set_address("[::1]:8000");
  peers.SetAddresses(moved, &net);
  Apply({"b-0", "b-1"});  // version 1, from the disk
  Apply({"b-0", "b-1"});  // version 2, from the log
  EXPECT_EQ(net.addresses,
            (std::map<NodeName, std::string>{{"b-0", "[::1]:8000"}, {"b-1", "b-1:7000"}}));
  EXPECT_EQ(peers.addresses_version(), 2u);
  Apply({"b-0"});
  EXPECT_EQ(net.addresses["b-0"], "b-0:7000");
}

TEST(IsForCollection, OnlyRequestsOfClientsMayOmitTheCollection) {
  v1::NodeMessage message;
  message.mutable_ping();
  EXPECT_TRUE(IsForCollection(message, CollectionId(7)));
  message.mutable_raft();
  EXPECT_FALSE(IsForCollection(message, CollectionId(7)));
  message.set_collection(7);
  EXPECT_TRUE(IsForCollection(message, CollectionId(7)));
  EXPECT_FALSE(IsForCollection(message, CollectionId(8)));
}

TEST_F(PeersTest, AShardThatTheTopologyDoesNotNameIsUnknown) {
  Apply({"b-0"});
  EXPECT_EQ(Ask(kShardA), std::nullopt);
  EXPECT_EQ(Tell(kShardA), std::nullopt);
  peers.LeaderHint(kShardA, "a-0", Term(5));  // does not make it known
  EXPECT_EQ(Ask(kShardA), std::nullopt);
}

TEST_F(PeersTest, EveryMemberIsDialedAndALastingLackOfAConnectionIsCounted) {
  const auto at = [](int millis) { return SteadyTime(std::chrono::milliseconds(millis)); };
  std::vector<v1::MemberInfo> members(2);
  for (std::size_t i = 0; i < members.size(); ++i) {
    members[i].set_member(i + 1);
    members[i].set_name("a-" + std::to_string(i));
  }
  peers.SetMembers(members);
  net.unreachable = "a-1";
  peers.ConnectMembers(&net, at(0));
  EXPECT_EQ(net.dialed, (std::vector<NodeName>{"a-0", "a-1"}));
  EXPECT_EQ(peers.UnconnectedMembers(), 1U) << "it has never been connected";
  net.unreachable = "a-0";
  peers.ConnectMembers(&net, at(999));
  EXPECT_EQ(peers.UnconnectedMembers(), 0U);
  peers.ConnectMembers(&net, at(1000));
  EXPECT_EQ(peers.UnconnectedMembers(), 1U);
  peers.SetMembers({members[1]});
  EXPECT_EQ(peers.UnconnectedMembers(), 0U);
}

TEST_F(PeersTest, WithoutAHintReplicasAreAskedInTurn) {
  Apply({"b-0", "b-1", "b-2"});
  std::vector<NodeName> asked;
  for (int i = 0; i < 4; ++i) asked.push_back(*Ask(kShardB));
  EXPECT_EQ(asked, (std::vector<NodeName>{"b-0", "b-1", "b-2", "b-0"}));
}

TEST_F(PeersTest, TheHintOfTheHighestTermStands) {
  Apply({"b-0", "b-1", "b-2"});
  peers.LeaderHint(kShardB, "b-1", Term(5));
  EXPECT_EQ(Ask(kShardB), "b-1");
  peers.LeaderHint(kShardB, "b-0", Term(4));
  EXPECT_EQ(Ask(kShardB), "b-1") << "an old word";
  peers.LeaderHint(kShardB, "b-2", Term(5));
  EXPECT_EQ(Ask(kShardB), "b-2") << "of one term the later word";
  peers.LeaderSeen(kShardB, "b-0", Term(6));
  EXPECT_EQ(Ask(kShardB), "b-0");
}

TEST_F(PeersTest, AReplicaThatDoesNotLeadAndKnowsNobodyIsNotAskedAgainAtOnce) {
  Apply({"b-0", "b-1"});
  peers.LeaderHint(kShardB, "b-0", Term(5));
  peers.LeaderHint(kShardB, "", Term(5));
  const NodeName first = *Ask(kShardB);
  EXPECT_NE(*Ask(kShardB), first);
}

// A leader whose machine is gone says nothing, and the next one need not have a reason to write.
TEST_F(PeersTest, ALeaderThatIsMuteIsNotTheOnlyOneAsked) {
  Apply({"b-0", "b-1", "b-2"});
  peers.LeaderSeen(kShardB, "b-1", Term(5));
  EXPECT_EQ(Ask(kShardB), "b-1");
  now += milliseconds(999);
  EXPECT_EQ(Ask(kShardB), "b-1");
  now += milliseconds(1);
  std::set<NodeName> asked;
  for (int i = 0; i < 3; ++i) asked.insert(*Ask(kShardB));
  EXPECT_EQ(asked, (std::set<NodeName>{"b-0", "b-1", "b-2"}));
  EXPECT_EQ(Tell(kShardB), "b-1") << "what wants no answer goes where the leader was";
  peers.LeaderHint(kShardB, "b-2", Term(6));
  EXPECT_EQ(Ask(kShardB), "b-2");
}

TEST_F(PeersTest, ALeaderThatWasToldSomethingLongAgoIsNotMute) {
  Apply({"b-0", "b-1", "b-2"});
  peers.LeaderSeen(kShardB, "b-1", Term(5));
  EXPECT_EQ(Tell(kShardB), "b-1");
  now += minutes(10);
  EXPECT_EQ(Ask(kShardB), "b-1");
  peers.LeaderSeen(kShardB, "b-1", Term(5));  // it answers
  now += minutes(10);
  EXPECT_EQ(Ask(kShardB), "b-1");
  Apply({"b-0", "b-1"});  // does not make it talk
  now += seconds(1);
  EXPECT_EQ(Ask(kShardB), "b-0");
}

TEST_F(PeersTest, ANewTopologyKeepsTheLeaderThatStays) {
  Apply({"b-0", "b-1"});
  peers.LeaderHint(kShardB, "b-1", Term(5));
  Apply({"b-0", "b-1", "b-2"});
  EXPECT_EQ(Ask(kShardB), "b-1");
  Apply({"b-0", "b-2"});
  EXPECT_EQ(Ask(kShardB), "b-0") << "nobody asks one that has left";
  peers.LeaderHint(kShardB, "b-2", Term(4));
  EXPECT_EQ(Ask(kShardB), "b-2") << "asked in turn: the older term did not count";
  peers.LeaderHint(kShardB, "b-0", Term(5));
  EXPECT_EQ(Ask(kShardB), "b-0");
}

TEST_F(PeersTest, MembersAreKnownByTheirDisks) {
  v1::MemberInfo member;
  member.set_member(11);
  member.set_name("a-0");
  peers.SetMembers({member});
  EXPECT_EQ(peers.NameOf(MemberId(11)), "a-0");
  EXPECT_EQ(peers.MemberOf("a-0"), MemberId(11));
  EXPECT_EQ(peers.NameOf(MemberId(12)), std::nullopt);
  EXPECT_EQ(peers.MemberOf("a-1"), std::nullopt);
}

TEST_F(PeersTest, ABlankDiskLearnsWhomToAnswer) {
  peers.Learn(MemberId(11), "a-0");
  EXPECT_EQ(peers.NameOf(MemberId(11)), "a-0");
  EXPECT_EQ(peers.MemberOf("a-0"), std::nullopt) << "hearsay makes no member";
  // What the log says counts more.
  v1::MemberInfo member;
  member.set_member(11);
  member.set_name("a-7");
  peers.SetMembers({member});
  EXPECT_EQ(peers.NameOf(MemberId(11)), "a-7");
}

}  // namespace
}  // namespace etalon::storage
