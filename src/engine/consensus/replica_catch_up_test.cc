// Replicas that wait to apply, members that are absent for long, and unequal election timeouts.
#include <gtest/gtest.h>

#include "engine/consensus/testing/replica_sim.h"

namespace etalon::consensus {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

void WriteLargeEntriesFor(SimShard& shard, Duration duration) {
  shard.Every(
      [&] {
        if (SimNode* leader = shard.Leader()) leader->Write(500);
        return false;
      },
      duration);
}

TEST(ReplicaCatchUp, ALeaderThatWaitsToApplyKeepsLeadingAndCommitting) {
  SimShard shard(1);
  shard.Form(3);
  shard.WriteSome(5);
  shard.Settle();
  SimNode& leader = shard.WaitForLeader();
  const RaftStatus before = leader.replica().status();
  const LogIndex applied = leader.state().at.index;
  leader.DelayApplies(seconds(4));
  WriteLargeEntriesFor(shard, seconds(3));
  EXPECT_EQ(leader.state().at.index, applied);
  EXPECT_GT(shard.Other(leader).state().at.index.value(), applied.value() + 2000);
  leader.Read();
  EXPECT_EQ(shard.truth.lease_reads, 1U);
  leader.DelayApplies({});
  shard.Settle();
  EXPECT_EQ(leader.replica().status().term, before.term);
}

TEST(ReplicaCatchUp, ALeaderWhoseWaitDoesNotEndStepsDown) {
  SimShard shard(2);
  shard.Form(3);
  SimNode& leader = shard.WaitForLeader();
  leader.DelayApplies(minutes(1));
  leader.Write();
  EXPECT_TRUE(shard.RunUntil([&] { return shard.Leader() && shard.Leader() != &leader; }));
}

TEST(ReplicaCatchUp, ASnapshotReplacesTheEntriesThatWait) {
  SimShard shard(3);
  shard.Form(3);
  shard.WriteSome(5);
  SimNode& slow = shard.Other(shard.WaitForLeader());
  slow.DelayApplies(seconds(8));
  shard.WriteSome(5);
  slow.DelayApplies({});
  shard.world.net().Isolate(slow.name());
  WriteLargeEntriesFor(shard, seconds(1));
  shard.world.net().Join(slow.name());
  ASSERT_TRUE(shard.RunUntil([&] { return shard.truth.restores == 1; }, seconds(5)));
  shard.WriteSome(5);
  shard.Settle(seconds(1));
  shard.world.RunFor(seconds(8));  // The obsolete wait ends.
  shard.WriteSome(5);
  shard.Settle();
}

TEST(ReplicaCatchUp, LeadershipAndPromotionWaitForTheAppliedIndex) {
  SimShard shard(4);
  shard.Form(2);
  shard.Add(3);
  shard.AddLearner(3);
  shard.WriteSome(20);
  shard.Settle();
  shard.world.RunFor(seconds(1));
  SimNode& leader = shard.WaitForLeader();
  Replica& replica = leader.replica();
  const MemberId voter = shard.Other(leader).id();
  replica.NoteApplied(voter, LogIndex(3));
  replica.NoteApplied(MemberId(3), LogIndex(3));
  EXPECT_EQ(replica.BestSuccessor(), std::nullopt);
  EXPECT_EQ(shard.Transfer(voter.value()).code(), Code::kUnavailable);
  EXPECT_EQ(replica.AddVoter(MemberId(3), "").status().code(), Code::kUnavailable);
  replica.NoteApplied(voter, leader.state().at.index);
  EXPECT_EQ(replica.BestSuccessor(), voter);
  replica.NoteApplied(MemberId(3), std::nullopt);  // Version 0.1.0 is judged by its log.
  EXPECT_TRUE(replica.AddVoter(MemberId(3), "").ok());
}

TEST(ReplicaCatchUp, AFollowerThatHasYetToApplyItsLogLosesTheElection) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SimShard shard(seed);
    shard.Form(3);
    shard.WriteSome(5);
    SimNode& leader = shard.WaitForLeader();
    SimNode& slow = shard.Other(leader);
    slow.DelayApplies(seconds(8));
    shard.WriteSome(20);
    shard.world.RunFor(milliseconds(500));
    leader.Crash();
    ASSERT_TRUE(shard.RunUntil([&] { return shard.Leader() != nullptr; }, seconds(3)));
    EXPECT_NE(shard.Leader(), &slow) << "seed " << seed;
  }
}

TEST(ReplicaCatchUp, AFollowerTakesNoMoreLogThanItCanApply) {
  SimShard shard(8);
  shard.options.message_bytes = 8 << 10;
  shard.options.inflight_messages = 4;
  shard.Form(3);
  shard.WriteSome(5);
  SimNode& leader = shard.WaitForLeader();
  SimNode& slow = shard.Other(leader);
  leader.AllowLog(16 << 20);
  slow.DelayApplies(milliseconds(500));
  WriteLargeEntriesFor(shard, seconds(3));
  EXPECT_GT(leader.log().SizeBytes(), 3 * slow.BudgetForLog().lagging);
  EXPECT_LT(slow.log().SizeBytes(), 2 * slow.BudgetForLog().lagging);
  slow.DelayApplies({});
  shard.Settle();
  EXPECT_EQ(shard.truth.restores, 0U);
}

TEST(ReplicaCatchUp, PressureRisesBeforeTheLogPassesASnapshotThatIsBeingCopied) {
  SimShard shard(9);
  shard.Form(3);
  shard.WriteSome(5);
  SimNode& leader = shard.WaitForLeader();
  SimNode& copying = shard.Other(leader);
  copying.Crash();
  WriteLargeEntriesFor(shard, seconds(2));
  leader.AllowLog(2 << 20);
  const LogIndex index = leader.state().at.index;
  const auto copy_until = [&](double pressure) {
    return shard.Every([&] {
      leader.replica().KeepLogFor(copying.id(), index);
      leader.Write(500);
      return leader.replica().log_pressure() >= pressure;
    });
  };
  ASSERT_TRUE(copy_until(0.01));
  EXPECT_LT(leader.replica().log_pressure(), 1);
  EXPECT_GT(leader.log().SizeBytes(), 1U << 20);
  ASSERT_TRUE(copy_until(1));
  EXPECT_LE(leader.log().First(), index.Next());
  shard.world.RunFor(seconds(6));
  EXPECT_EQ(leader.replica().log_pressure(), 0) << "an unresponsive member slows nobody";
}

TEST(ReplicaCatchUp, TheNextLeaderHasKeptTheLogForAnAbsentMember) {
  SimShard shard(5);
  shard.options.keep_log_for = minutes(15);
  shard.Form(3);
  for (auto& [id, node] : shard.nodes) node->AllowLog(64U << 20U);
  WriteLargeEntriesFor(shard, seconds(3));
  shard.world.RunFor(seconds(2));
  for (auto& [id, node] : shard.nodes) {
    EXPECT_LE(node->log().SizeBytes(), shard.options.log_bytes) << "nobody needs more";
  }
  SimNode& absent = shard.Other(shard.WaitForLeader());
  absent.Crash();
  WriteLargeEntriesFor(shard, seconds(1));
  shard.world.RunFor(minutes(5));
  shard.WaitForLeader().Crash();
  absent.Start();
  shard.Settle();
  EXPECT_EQ(shard.truth.restores, 0U);
}

TEST(ReplicaCatchUp, ACorruptOldSegmentThatMustBeAppliedFailsTheLog) {
  SimShard shard(7);
  shard.Form(1);
  SimNode& node = shard.WaitForLeader();
  node.HoldCheckpoints(true);
  WriteLargeEntriesFor(shard, seconds(1));
  node.Crash();
  shard.world.disk(node.name()).FlipBit("log/0000000004.seg", 10'000, 0);
  node.Start();
  EXPECT_TRUE(shard.RunUntil([&] { return node.log_failed(); }));
}

TEST(ReplicaCatchUp, ALongElectionTimeoutDoesNotLengthenTheLease) {
  SimShard shard(6);
  shard.options.election_ticks = 100;
  shard.Form(3);
  SimNode& leader = shard.WaitForLeader(minutes(1));
  ASSERT_TRUE(shard.RunUntil([&] { return leader.replica().HasLease(); }));
  shard.world.net().Isolate(leader.name());
  // The voters could restart with the shortest timeout and elect another leader after it.
  shard.world.RunFor(milliseconds(450));
  EXPECT_FALSE(leader.replica().HasLease());
  shard.world.RunFor(seconds(3));
  EXPECT_EQ(shard.Leader(), &leader);
}

}  // namespace
}  // namespace etalon::consensus
