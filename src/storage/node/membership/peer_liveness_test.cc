#include "storage/node/membership/peer_liveness.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <vector>

namespace etalon::storage {
namespace {

class PeerLivenessTest : public ::testing::Test {
 protected:
  static SteadyTime Millis(int n) { return SteadyTime(std::chrono::milliseconds(n)); }
  void Receive(std::uint64_t from, int at_millis) {
    v1::RaftMessage message;
    message.set_from(from);
    peers_.OnMessage(message, Millis(at_millis));
  }

  PeerLiveness peers_;
};

TEST_F(PeerLivenessTest, AMemberIsAliveForASecondAfterItsLastMessage) {
  EXPECT_FALSE(peers_.IsAlive(MemberId(2), Millis(0)));
  Receive(2, 100);
  EXPECT_TRUE(peers_.IsAlive(MemberId(2), Millis(1099)));
  EXPECT_FALSE(peers_.IsAlive(MemberId(2), Millis(1100)));
}

TEST_F(PeerLivenessTest, ANewLeaderGivesMembersASecondToRespond) {
  peers_.OnBecameLeader(Millis(5000));
  Receive(3, 5500);
  EXPECT_FALSE(peers_.IsUnresponsive(MemberId(2), Millis(5999)));
  EXPECT_TRUE(peers_.IsUnresponsive(MemberId(2), Millis(6000)));
  EXPECT_FALSE(peers_.IsUnresponsive(MemberId(3), Millis(6000)));
}

TEST_F(PeerLivenessTest, OnlyRecentlySeenVotersCountTowardsAMajority) {
  std::vector<v1::MemberInfo> members(5);
  for (std::size_t i = 0; i < members.size(); ++i) members[i].set_member(i + 1);
  members[4].set_learner(true);
  const auto lost = [&](int at_millis) {
    return peers_.CheckMajorityLost(members, MemberId(1), Millis(at_millis)).ok();
  };
  Receive(2, 0);
  Receive(5, 0);
  Receive(99, 0);
  EXPECT_TRUE(lost(0)) << "two of four voters are no majority";
  Receive(3, 1000);
  EXPECT_FALSE(lost(1999));
  EXPECT_TRUE(lost(2000));
}

TEST_F(PeerLivenessTest, LagCountsFromTheLastReportAtWhichTheMemberWasCaughtUp) {
  const MemberId member(2);
  peers_.OnBecameLeader(Millis(1000));
  EXPECT_EQ(peers_.LagOf(member, Millis(1500)), std::chrono::milliseconds(500));
  Receive(2, 2000);
  peers_.OnProgress(member, LogIndex(10), LogIndex(10));
  Receive(2, 3000);
  peers_.OnProgress(member, LogIndex(10), LogIndex(20));
  EXPECT_EQ(peers_.LagOf(member, Millis(3500)), std::chrono::milliseconds(1500));
  peers_.OnBecameLeader(Millis(9000));
  EXPECT_EQ(peers_.LagOf(member, Millis(9100)), std::chrono::milliseconds(100));
}

}  // namespace
}  // namespace etalon::storage
