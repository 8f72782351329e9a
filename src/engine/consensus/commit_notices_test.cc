#include "engine/consensus/commit_notices.h"

#include <gtest/gtest.h>

#include <chrono>

#include "engine/consensus/testing/replica_sim.h"

namespace etalon::consensus {
namespace {

using std::chrono::milliseconds;

constexpr MemberId kFollower{2};

TEST(CommitNoticesTest, AQuietShardDelaysNothing) {
  CommitNotices notices;
  SteadyTime now;
  for (int i = 0; i < 3; ++i, now += CommitNotices::kDelay) {
    notices.OnEntries(kFollower, now);
    EXPECT_FALSE(notices.Hold(kFollower, "notice", now));
  }
  EXPECT_FALSE(notices.NextDue());
}

TEST(CommitNoticesTest, OnlyTheLastNoticeOfABurstIsSent) {
  CommitNotices notices;
  SteadyTime now;
  notices.OnEntries(kFollower, now);
  for (const char* notice : {"first", "second", "last"}) {
    now += milliseconds(6);
    notices.OnEntries(kFollower, now);
    EXPECT_FALSE(notices.NextDue());
    EXPECT_TRUE(notices.Hold(kFollower, notice, now));
    EXPECT_TRUE(notices.TakeDue(now).empty());
  }
  notices.Prune();
  ASSERT_EQ(notices.NextDue(), now + CommitNotices::kDelay);
  const auto due = notices.TakeDue(now + CommitNotices::kDelay);
  ASSERT_EQ(due.size(), 1U);
  EXPECT_EQ(due[0].second, "last");
  EXPECT_FALSE(notices.NextDue());
}

TEST(CommitNoticesTest, ABusyLeaderSendsOneMessagePerWriteAndFollower) {
  SimShard shard(1);
  shard.Form(3);
  SimNode& leader = shard.WaitForLeader();
  for (int burst = 0; burst < 10; ++burst) {
    const int before = leader.messages_sent();
    for (int i = 0; i < 50; ++i) {
      ASSERT_TRUE(leader.Write());
      shard.world.RunFor(milliseconds(7));
    }
    EXPECT_LT(leader.messages_sent() - before, 2 * 75);
    // This is much sooner than the next heartbeat.
    shard.world.RunFor(2 * CommitNotices::kDelay);
    EXPECT_EQ(shard.Other(leader).replica().status().commit, leader.log().Last());
  }
}

TEST(CommitNoticesTest, APromotionIsAnnouncedAtOnce) {
  SimShard shard(2);
  shard.Form(3);
  SimNode& added = shard.Add(4);
  shard.AddLearner(4);
  shard.Settle();
  shard.WriteSome(20);
  shard.Promote(4);
  shard.world.RunFor(CommitNotices::kDelay / 4);
  EXPECT_EQ(added.replica().members().voters.size(), 4U);
}

}  // namespace
}  // namespace etalon::consensus
