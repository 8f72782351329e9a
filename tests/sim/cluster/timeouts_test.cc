// The election and sync timeouts of a storage, by default and when they are raised.
#include <gtest/gtest.h>

#include <chrono>

#include "sim/cluster/catch_up_fixture.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class TimeoutsTest : public CatchUpFixture {
 protected:
  bool IsReplacedWithin(const NodeName& leader, Duration limit) {
    return world_.RunUntil([&] { return cluster_->LeaderOf(0).value_or(leader) != leader; }, limit);
  }
  NodeName CrashTheLeader() {
    Form();
    NodeName leader = Leader();
    cluster_->Crash(leader);
    return leader;
  }
  // New settings give the leader an entry that it cannot sync.
  NodeName HangTheLeadersDisk() {
    Form();
    NodeName leader = Leader();
    world_.disk(leader).SetLatency(kPatience, kPatience);
    v1::AdminRequest request;
    *request.mutable_apply_settings()->mutable_settings() = cluster_->settings();
    request.mutable_apply_settings()->mutable_settings()->set_version(1000);
    cluster_->Admin(leader, request, [](const v1::AdminResponse&) {});
    return leader;
  }
};

TEST_F(TimeoutsTest, ByDefaultADeadLeaderIsReplacedWithinSeconds) {
  EXPECT_TRUE(IsReplacedWithin(CrashTheLeader(), seconds(3)));
}

TEST_F(TimeoutsTest, FollowersWaitForARaisedElectionTimeout) {
  options_.node.election_timeout = seconds(4);
  const NodeName leader = CrashTheLeader();
  EXPECT_FALSE(IsReplacedWithin(leader, milliseconds(3500)));
  EXPECT_TRUE(IsReplacedWithin(leader, seconds(15)));
}

TEST_F(TimeoutsTest, ByDefaultALeaderWithAHungDiskIsReplacedWithinSeconds) {
  EXPECT_TRUE(IsReplacedWithin(HangTheLeadersDisk(), seconds(4)));
}

TEST_F(TimeoutsTest, ALeaderWaitsForARaisedSyncTimeout) {
  options_.node.sync_timeout = seconds(20);
  const NodeName leader = HangTheLeadersDisk();
  EXPECT_FALSE(IsReplacedWithin(leader, seconds(19)));
  EXPECT_TRUE(IsReplacedWithin(leader, seconds(5)));
}

}  // namespace
}  // namespace etalon::sim
