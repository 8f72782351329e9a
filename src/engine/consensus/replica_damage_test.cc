// Replicas that cannot read what they need to apply an entry.
#include <gtest/gtest.h>

#include "engine/consensus/testing/replica_sim.h"

namespace etalon::consensus {
namespace {

// Three replicas in the roles that they have at the start.
class ReplicaDamage : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  ReplicaDamage() {
    shard_.Form(3);
    shard_.WriteSome(5);
    shard_.Settle();
    leader_ = &shard_.WaitForLeader();
    for (auto& [id, node] : shard_.nodes) {
      if (node.get() != leader_) (stuck_ == nullptr ? stuck_ : healthy_) = node.get();
    }
  }

  bool Elects(const SimNode* node) {
    return shard_.RunUntil([&] { return node->leads(); });
  }

  SimShard shard_{GetParam()};
  SimNode* leader_ = nullptr;
  SimNode* stuck_ = nullptr;
  SimNode* healthy_ = nullptr;
};

TEST_P(ReplicaDamage, TwoStuckFollowersStillCommitAndCatchUpAfterwards) {
  stuck_->FailReads(true);
  healthy_->FailReads(true);
  const LogIndex applied = stuck_->state().at.index;
  const Term term = leader_->replica().status().term;
  for (int second = 0; second < 15; ++second) {
    shard_.WriteSome(3);
    shard_.world.RunFor(std::chrono::seconds(1));
  }
  EXPECT_EQ(stuck_->state().at.index, applied);
  EXPECT_EQ(leader_->replica().status().term, term);
  stuck_->FailReads(false);
  healthy_->FailReads(false);
  shard_.Settle();
}

TEST_P(ReplicaDamage, AStuckLeaderStepsDownAndVotes) {
  stuck_->Crash();
  leader_->FailReads(true);
  ASSERT_TRUE(leader_->Write());
  ASSERT_TRUE(Elects(healthy_));
  shard_.WriteSome(5);
  EXPECT_FALSE(leader_->leads());
}

TEST_P(ReplicaDamage, AStuckReplicaPassesItsLongerLogToTheCandidate) {
  stuck_->FailReads(true);
  shard_.world.net().Isolate(healthy_->name());
  shard_.WriteSome(100);
  leader_->Crash();
  shard_.world.net().Join(healthy_->name());
  ASSERT_TRUE(Elects(healthy_));
  shard_.WriteSome(1);
  EXPECT_GT(healthy_->state().at.index, LogIndex(105));
}

TEST_P(ReplicaDamage, AHandoffReplacesUncommittedEntriesInAHigherTerm) {
  SimNode* const former = leader_;
  shard_.world.net().Isolate(former->name());
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(former->Write());
  ASSERT_TRUE(shard_.RunUntil([&] { return stuck_->leads() || healthy_->leads(); }));
  SimNode* const next = stuck_->leads() ? stuck_ : healthy_;
  SimNode* const follower = stuck_->leads() ? healthy_ : stuck_;
  follower->FailReads(true);
  shard_.WriteSome(5);
  const Term term = next->replica().status().term;
  next->Crash();
  shard_.world.net().Join(former->name());
  ASSERT_TRUE(shard_.RunUntil([&] { return former->log().TermAt(former->log().Last()) == term; }));
  EXPECT_GT(former->replica().status().term, term);
  ASSERT_TRUE(Elects(former));
  shard_.WriteSome(1);
}

TEST_P(ReplicaDamage, ASnapshotReplacesTheEntryThatCannotBeApplied) {
  stuck_->FailReads(true);
  const LogIndex applied = stuck_->state().at.index;
  ASSERT_TRUE(shard_.Every([&] {
    leader_->Write(500);
    return stuck_->state().at.index != applied;
  }));
  EXPECT_EQ(shard_.truth.restores, 1U);
  stuck_->FailReads(false);
  shard_.WriteSome(5);
  shard_.Settle();
}

TEST_P(ReplicaDamage, APausedReplicaAppliesNothingUntilItResumes) {
  leader_->replica().PauseApplying(true);
  const LogIndex applied = leader_->state().at.index;
  ASSERT_TRUE(shard_.RunUntil([&] { return stuck_->leads() || healthy_->leads(); }));
  shard_.WriteSome(5);
  EXPECT_EQ(leader_->state().at.index, applied);
  leader_->replica().PauseApplying(false);
  shard_.Settle();
}

INSTANTIATE_TEST_SUITE_P(Seeds, ReplicaDamage, ::testing::Range<std::uint64_t>(1, 4));

}  // namespace
}  // namespace etalon::consensus
