// Shard 0 has lost a part of its history. The other shards are given what they received in it.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "engine/transfer/testing/cluster.h"
#include "proto/wire.h"

namespace etalon::transfer::testing {
namespace {

class Rollback : public ::testing::Test {
 protected:
  static constexpr std::uint32_t kBucketCount = 3000;  // They take several pages.

  Rollback() { cluster_.check_owners = false; }

  static ClusterOptions Options() {
    ClusterOptions options;
    options.bucket_count = kBucketCount;
    options.format = kMaxFormat;
    return options;
  }

  // Gives shard 2 a complete copy, by a transfer at an index that shard 0 has used again.
  TransferId Prepare(BucketId bucket) {
    const TransferId id{Cluster::Uid(0), Term(1), LogIndex(1)};
    v1::Control control;
    control.mutable_rebase()->set_level(bucket.level);
    Apply(2, control);
    *control.mutable_receiving()->mutable_id() = ToProto(id);
    control.mutable_receiving()->set_level(bucket.level);
    FillSet({{bucket.number, Epoch(1)}}, control.mutable_receiving()->mutable_set());
    Apply(2, control);
    v1::Chunk& chunk = *control.mutable_chunk();
    *chunk.mutable_id() = ToProto(id);
    chunk.set_number(1);
    chunk.set_last(true);
    chunk.set_hash(bucket::ChainChunk(0, 1, 0));
    chunk.mutable_position()->set_source_term(1);
    chunk.mutable_position()->set_source_index(2);
    Apply(2, control);
    return id;
  }
  void Decide(const TransferId& id, v1::TransferStep::Kind kind) {
    v1::Control control;
    *control.mutable_step()->mutable_id() = ToProto(id);
    control.mutable_step()->set_kind(kind);
    Apply(2, control);
  }
  void Activate(BucketId bucket) { Decide(Prepare(bucket), v1::TransferStep::ACTIVATE); }
  void Apply(int shard, const v1::Control& control) {
    cluster_.shard(shard).Propose(control,
                                  [](const Status& s) { EXPECT_TRUE(s.ok()) << s.ToString(); });
    cluster_.RunFor(std::chrono::milliseconds(10));
  }
  void Wait() { cluster_.RunFor(std::chrono::minutes(1)); }
  std::string AlertOf(int shard) {
    const auto& alerts = cluster_.shard(shard).alerts;
    return alerts.empty() ? "" : alerts.begin()->first;
  }

  Cluster cluster_{Options()};
  Shard& stale_ = cluster_.shard(0);
};

TEST_F(Rollback, ARestartedShardServesButSendsNothingUntilEveryShardHasAnswered) {
  Activate({0, 2999});
  cluster_.shard(2).silent = true;
  stale_.Restart();
  Wait();
  EXPECT_TRUE(cluster_.Owns(0, 2999));
  EXPECT_EQ(AlertOf(0), "COMPARISON_PENDING");
  EXPECT_TRUE(cluster_.MoveAndWait(0, 1, {2999}).message().ends_with("shard-2"));
  EXPECT_EQ(stale_.comparison().Compared(), std::vector{Cluster::Uid(1)});

  cluster_.shard(2).silent = false;
  Wait();
  EXPECT_EQ(stale_.state().counts().quarantined(), 1U);
  EXPECT_FALSE(cluster_.Owns(0, 2999));
  EXPECT_TRUE(cluster_.Owns(2, 2999));
  EXPECT_TRUE(cluster_.MoveAndWait(0, 1, {1}).ok());
}

TEST_F(Rollback, AQuarantinedCopyStillOutranksAnOlderOne) {
  Activate({0, 1});
  v1::Control control;
  control.mutable_quarantine()->set_bucket(1);
  control.mutable_quarantine()->set_epoch(2);
  control.mutable_quarantine()->set_own_seen(2);
  Apply(2, control);
  ASSERT_TRUE(cluster_.Owns(0, 1));
  cluster_.shard(2).Restart();
  Wait();
  EXPECT_EQ(stale_.state().counts().quarantined(), 1U);
}

TEST_F(Rollback, AnElectionDoesNotWaitForAnAbsentShard) {
  cluster_.shard(2).silent = true;
  stale_.ChangeLeader(0);
  Wait();
  EXPECT_TRUE(cluster_.MoveAndWait(0, 1, {1}).ok());
  EXPECT_EQ(AlertOf(0), "");
}

TEST_F(Rollback, AShardWaitsForTheTopologyThatAnotherOneHas) {
  v1::Control control;
  *control.mutable_topology() = cluster_.topology();
  control.mutable_topology()->set_version(2);
  Apply(1, control);
  stale_.Restart();
  Wait();
  EXPECT_EQ(cluster_.MoveAndWait(0, 1, {1}).reason(), Reason::kTransferPending);
  Apply(0, control);
  EXPECT_TRUE(cluster_.MoveAndWait(0, 1, {1}).ok());
}

TEST_F(Rollback, OnlyTheHalfThatHasLeftIsQuarantined) {
  Activate({1, kBucketCount + 5});
  stale_.Restart();
  Wait();
  EXPECT_EQ(stale_.state().counts().quarantined(), 1U);
  EXPECT_TRUE(cluster_.Owns(0, 5));
  EXPECT_FALSE(cluster_.Owns(0, kBucketCount + 5));
}

TEST_F(Rollback, AHeldCopyOutlastsTheGrowthOfTheLogAndKeepsItsBucketInPlace) {
  const TransferId id = Prepare({0, 1});
  stale_.Restart();
  cluster_.Fill(0, 2, 10, 10);
  Wait();
  EXPECT_EQ(AlertOf(2), "HELD_TRANSFER");
  EXPECT_FALSE(stale_.comparison().Settled().ok()) << "the source must not retire";
  EXPECT_FALSE(cluster_.MoveAndWait(0, 1, {1}).ok());
  EXPECT_TRUE(cluster_.MoveAndWait(0, 1, {2}).ok());

  Decide(id, v1::TransferStep::TARGET_GARBAGE);
  Wait();
  EXPECT_TRUE(cluster_.MoveAndWait(0, 1, {1}).ok());
}

TEST_F(Rollback, AHeldCopyKeepsItsBucketInPlaceAfterItIsQuarantined) {
  Decide(Prepare({0, 1}), v1::TransferStep::QUARANTINE);
  stale_.Restart();
  Wait();
  EXPECT_FALSE(cluster_.MoveAndWait(0, 1, {1}).ok());
}

TEST_F(Rollback, ASentCopyIsKeptIfItsBucketCameBackInTheLostHistory) {
  cluster_.probe = [this](Shard&, const v1::Control& control, bool) {
    if (control.step().kind() == v1::TransferStep::ACTIVATE) stale_.silent = true;
  };
  stale_.Move(Cluster::Uid(1), {1});
  Wait();
  ASSERT_TRUE(cluster_.MoveAndWait(1, 2, {1}).ok());
  v1::Control open;
  open.mutable_open()->set_target(Cluster::Uid(0).value());
  FillSet({{1, Epoch(3)}}, open.mutable_open()->mutable_set());
  Apply(2, open);
  const TransferId back = cluster_.shard(2).state().FindRow(1)->transfer;
  for (const auto kind :
       {v1::TransferStep::SENDING, v1::TransferStep::SENT, v1::TransferStep::SOURCE_GARBAGE}) {
    Decide(back, kind);
  }
  stale_.silent = false;
  cluster_.shard(2).silent = true;
  stale_.Restart();
  Wait();
  cluster_.shard(2).silent = false;
  Wait();
  EXPECT_EQ(stale_.state().counts().sent(), 1U);
  EXPECT_EQ(AlertOf(0), "LOST_BUCKETS");
}

TEST_F(Rollback, AFinishedCopyWaitsForTheComparison) {
  cluster_.Fill(0, 1, 2000, 1000);
  stale_.Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster_.RunUntil([&] { return !cluster_.shard(1).state().incoming().empty(); }));
  cluster_.shard(2).silent = true;
  stale_.Restart();
  Wait();
  EXPECT_TRUE(cluster_.Owns(0, 1));
  cluster_.shard(2).silent = false;
  Wait();
  EXPECT_TRUE(cluster_.Owns(1, 1));
}

TEST_F(Rollback, TheOnlyCopyOutlastsTheRemovalOfItsSource) {
  stale_.silent = true;
  Prepare({0, 1});
  cluster_.ChangeTopology([](v1::Topology& topology) {
    topology.mutable_shards()->DeleteSubrange(0, 1);
    topology.add_removed_shards(Cluster::Uid(0).value());
  });
  Wait();
  EXPECT_EQ(AlertOf(2), "HELD_TRANSFER");
  EXPECT_EQ(cluster_.shard(2).state().counts().receiving(), 1U);
}

TEST_F(Rollback, ACopyIsNotResumedIfTheTargetHasWritesOfLostEntries) {
  cluster_.Fill(0, 1, 2000, 1000);
  cluster_.tap = [](Shard&, Send& send) {
    if (!send.message.has_chunk()) return true;
    v1::Chunk& chunk = *send.message.mutable_chunk()->mutable_chunk();
    chunk.mutable_position()->set_source_index(chunk.position().source_index() + 50);
    return chunk.number() == 1;
  };
  stale_.Move(Cluster::Uid(1), {1});
  cluster_.RunFor(std::chrono::seconds(1));
  cluster_.tap = {};
  // The log grows past that index, and the leader changes again, before the target is asked.
  stale_.silent = true;
  stale_.Restart();
  cluster_.Fill(0, 2, 100, 10);
  stale_.silent = false;
  stale_.Restart();
  Wait();
  EXPECT_EQ(stale_.applied_controls["ABORT"], 1);
  EXPECT_EQ(cluster_.CheckAtRest(), "");
}

}  // namespace
}  // namespace etalon::transfer::testing
