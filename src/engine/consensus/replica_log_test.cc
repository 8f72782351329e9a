// Followers that fell behind the log: snapshots, and how long the log is kept.
#include <gtest/gtest.h>

#include "engine/consensus/testing/replica_sim.h"

namespace etalon::consensus {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// A shard of three whose node 3 is so far behind that the logs of the others do not reach back to
// it.
void FallBehind(SimShard& shard, SimNode& behind) {
  behind.Crash();
  const LogIndex last = behind.state().at.index;
  SimNode& leader = shard.WaitForLeader();
  while (leader.log().First().value() <= last.value() + 1) {
    for (int i = 0; i < 10; ++i) leader.Write(500);
    shard.world.RunFor(milliseconds(5));
    ASSERT_LE(leader.log().SizeBytes(), 400u << 10) << "the log grows and is not trimmed";
  }
}

TEST(ReplicaLog, ADeadFollowerDoesNotPinTheLogAndGetsASnapshot) {
  SimShard shard(8);
  shard.Form(3);
  shard.WriteSome(20);
  SimNode& behind = shard.Other(shard.WaitForLeader());
  FallBehind(shard, behind);
  behind.Start();
  shard.Settle();
  EXPECT_EQ(shard.truth.restores, 1u);
  shard.WriteSome(20);
  behind.Crash();  // finds what it restored
  behind.Start();
  shard.WriteSome(20);
  shard.Settle();
  EXPECT_EQ(shard.truth.restores, 1u);
}

TEST(ReplicaLog, ASilentFollowerIsNotWaitedForLong) {
  SimShard shard(26);
  shard.Form(3);
  shard.WriteSome(20);
  SimNode& leader = shard.WaitForLeader();
  leader.AllowLog(64 << 20);
  shard.Other(leader).Crash();
  const auto write_for = [&](Duration duration) {
    (void)shard.Every([&] { return !leader.Write(500); }, duration);
  };
  write_for(seconds(4));
  EXPECT_GT(leader.log().SizeBytes(), 1u << 20);
  write_for(seconds(2));
  EXPECT_LT(leader.log().SizeBytes(), 300u << 10);
}

// Writes go on while a follower's disk takes its time for a snapshot, and while what came after it
// is on a slow line: five times what the log may keep for nobody.
TEST(ReplicaLog, TheLogIsKeptForAFollowerThatWouldNeedAnotherSnapshot) {
  constexpr std::uint64_t kBytes = 500 << 10;
  SimShard shard(24);
  shard.options.message_bytes = 16 << 10;
  shard.options.inflight_messages = 2;
  shard.Form(3);
  shard.WriteSome(20);
  SimNode& behind = shard.Other(shard.WaitForLeader());
  FallBehind(shard, behind);
  SimNode& leader = shard.WaitForLeader();
  leader.AllowLog(2 * kBytes);
  behind.Start();
  ASSERT_TRUE(shard.RunUntil([&] { return behind.sinks() == 1; }));
  shard.world.disk(behind.name()).SetLatency(milliseconds(500), milliseconds(500));
  for (std::uint64_t written = 0; written < kBytes; written += 500) {
    leader.Write(500);
    shard.world.RunFor(milliseconds(1));
  }
  ASSERT_EQ(shard.truth.restores, 0u);
  shard.world.disk(behind.name()).SetLatency(microseconds(20), microseconds(200));
  shard.world.net().options().reorder = false;  // as on a stream: what is sent again takes time
  shard.world.net().Clog(leader.name(), behind.name(), 400'000, seconds(20));
  ASSERT_TRUE(shard.RunUntil([&] { return shard.truth.restores == 1; }));
  EXPECT_TRUE(shard.Every([&] {
    leader.Write(500);
    shard.world.RunFor(milliseconds(3));
    return behind.state().at.index.value() + 20 > leader.log().Last().value();
  })) << "it never gets level";
  EXPECT_EQ(shard.truth.restores, 1u);
  shard.world.net().HealAll();
  shard.WriteSome(20);
  shard.world.RunFor(seconds(1));
  EXPECT_LT(leader.log().SizeBytes(), 200u << 10) << "what everybody has is kept";
}

TEST(ReplicaLog, TheLogIsNeverTrimmedAboveTheCheckpoint) {
  SimShard shard(9);
  shard.Form(1);
  shard.WaitForLeader();
  SimNode& node = shard.At(1);
  shard.WriteSome(200);
  node.HoldCheckpoints(true);
  for (int i = 0; i < 1000; ++i) {
    node.Write(500);
    shard.world.RunFor(milliseconds(1));
    ASSERT_LE(node.log().First().value(), node.CheckpointIndex().value() + 1);
  }
  EXPECT_GT(node.log().SizeBytes(), 400u << 10);  // four times the bound
  node.HoldCheckpoints(false);
  shard.WriteSome(100);
  shard.world.RunFor(seconds(1));
  EXPECT_LT(node.log().SizeBytes(), 200u << 10);
  EXPECT_GT(node.log().First().value(), 900u);
}

TEST(ReplicaLog, ABrokenStreamBeginsAnew) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    SimShard shard(seed);
    shard.Form(3);
    shard.WriteSome(20);
    SimNode& behind = shard.Other(shard.WaitForLeader());
    FallBehind(shard, behind);
    behind.Start();
    SimNode& leader = shard.WaitForLeader();
    const auto streaming = [&] {
      const auto progress = leader.replica().GetProgress(behind.id());
      return progress && progress->state == Progress::State::kSnapshot;
    };
    ASSERT_TRUE(shard.RunUntil(streaming));
    shard.world.RunFor(milliseconds(shard.world.random().Below(6)));
    switch (seed % 3) {
      case 0:
        leader.Crash();
        break;
      case 1:
        behind.Crash();
        behind.Start();
        break;
      case 2:
        shard.world.net().Isolate(behind.name());
        shard.world.RunFor(seconds(7));
        EXPECT_FALSE(streaming());  // given up: the follower is not waited for
        shard.world.net().Join(behind.name());
        break;
    }
    EXPECT_TRUE(
        shard.RunUntil([&] { return behind.state().at.index >= shard.truth.floor; }, seconds(30)));
    EXPECT_GE(shard.truth.restores + shard.truth.late_swaps, 1u);
    if (!leader.up()) leader.Start();
    shard.Settle();
    EXPECT_EQ(behind.sinks(), 0) << "what was given up keeps its space";
  }
}

TEST(ReplicaLog, ASnapshotThatFindsNoPlaceIsOfferedAgainNowAndThen) {
  SimShard shard(23);
  shard.Form(3);
  shard.WriteSome(20);
  SimNode& behind = shard.Other(shard.WaitForLeader());
  FallBehind(shard, behind);
  SimNode& leader = shard.WaitForLeader();
  leader.RefuseSnapshots(true);
  behind.RefuseRestores(true);
  behind.Start();
  shard.world.RunFor(seconds(5));
  leader.RefuseSnapshots(false);
  shard.world.RunFor(seconds(10));
  EXPECT_GE(leader.snapshots_started(), 5);
  EXPECT_LE(leader.snapshots_started(), 11);
  EXPECT_EQ(shard.truth.restores, 0u);
  behind.RefuseRestores(false);
  shard.Settle();
  EXPECT_EQ(shard.truth.restores, 1u);
}

TEST(ReplicaLog, ACrashAnywhereInARestoreLeavesTheOldOrTheNewState) {
  std::uint64_t late = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    SimShard shard(seed);
    shard.options.snapshot.chunk_bytes = 4000;
    shard.Form(3);
    shard.WriteSome(20);
    SimNode& behind = shard.Other(shard.WaitForLeader());
    FallBehind(shard, behind);
    behind.Start();
    const LogIndex before = behind.state().at.index;
    ASSERT_TRUE(shard.RunUntil(
        [&] { return behind.log().First() > before.Next(); }));  // the log has the snapshot
    shard.world.RunFor(std::chrono::microseconds(shard.world.random().Below(1500)));
    behind.Crash();
    behind.Start();  // the harness checks that the log's base and a generation fit
    shard.Settle();
    late += shard.truth.late_swaps;
  }
  EXPECT_GT(late, 0u);  // the log's base had to name the state
}

}  // namespace
}  // namespace etalon::consensus
