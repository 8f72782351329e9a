#include "engine/transfer/source.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "engine/store/memory/memory_table_format.h"
#include "engine/transfer/testing/cluster.h"
#include "proto/format.h"
#include "proto/wire.h"

namespace etalon::transfer::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

ClusterOptions SourceOptions(int shards = 2) {
  ClusterOptions options;
  options.seed = 3;
  options.shards = shards;
  options.bucket_count = 4;
  return options;
}

void Pin(Cluster& cluster, std::uint32_t bucket) {
  v1::Control control;
  control.mutable_pin()->add_buckets(bucket);
  cluster.shard(0).Propose(control);
  cluster.RunFor(milliseconds(10));
}

// ---- step 0 -------------------------------------------------------------------------------------

TEST(SourceOrders, RefusedBeforeAnythingIsDone) {
  Cluster cluster(SourceOptions());
  Pin(cluster, 3);
  EXPECT_EQ(cluster.MoveAndWait(0, 1, {3}).reason(), Reason::kBucketIsPinned);
  EXPECT_EQ(cluster.MoveAndWait(0, 0, {1}).reason(), Reason::kMoveToSelf);
  EXPECT_EQ(cluster.MoveAndWait(0, 7, {1}).reason(), Reason::kNoSuchReplicaset);
  EXPECT_EQ(cluster.MoveAndWait(0, 1, {}).code(), Code::kInvalidArgument);
  EXPECT_EQ(cluster.MoveAndWait(1, 0, {1}).reason(), Reason::kWrongBucket);
  cluster.ChangeSettings([](v1::Settings& s) { s.mutable_shards(0)->set_locked(true); });
  cluster.RunFor(milliseconds(20));
  EXPECT_EQ(cluster.MoveAndWait(0, 1, {1}).reason(), Reason::kReplicasetIsLocked);
  EXPECT_EQ(cluster.shard(0).applied_controls.count("OPEN"), 0u);
}

TEST(SourceOrders, ABucketThatHasLeftIsSaidToBeWhereItWent) {
  Cluster cluster(SourceOptions(3));
  ASSERT_TRUE(cluster.MoveAndWait(0, 1, {1}).ok());
  const Status refused = cluster.MoveAndWait(0, 2, {1});
  EXPECT_EQ(refused.reason(), Reason::kWrongBucket);
  EXPECT_EQ(refused.hint().destination, Cluster::Uid(1));
  EXPECT_EQ(refused.hint().epoch, Epoch(2));
}

TEST(SourceOrders, ARefusalByTheTargetCostsNothing) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  cluster.shard(1).headroom = 0;
  EXPECT_EQ(cluster.MoveAndWait(0, 1, {1}).reason(), Reason::kNoSpaceForTransfer);
  cluster.shard(1).headroom = 1 << 30;
  cluster.ChangeSettings([](v1::Settings& s) { s.mutable_shards(1)->set_locked(true); });
  cluster.RunFor(milliseconds(20));
  EXPECT_EQ(cluster.MoveAndWait(0, 1, {1}).reason(), Reason::kReplicasetIsLocked);
  EXPECT_EQ(cluster.shard(0).applied_controls.count("OPEN"), 0u);
  EXPECT_EQ(cluster.shard(0).state().FindRow(1)->epoch, Epoch(1));
}

TEST(SourceOrders, ASilentTargetIsGivenUp) {
  Cluster cluster(SourceOptions());
  cluster.shard(1).silent = true;
  const SteadyTime began = cluster.now();
  EXPECT_EQ(cluster.MoveAndWait(0, 1, {1}).reason(), Reason::kUnreachableReplicaset);
  EXPECT_LE(cluster.now() - began, seconds(4));
  EXPECT_EQ(cluster.shard(0).applied_controls.count("OPEN"), 0u);
}

TEST(SourceOrders, SlotsAreCountedAndABucketMovesOnce) {
  ClusterOptions options = SourceOptions();
  options.settings.set_max_sending(2);
  Cluster cluster(options);
  Shard& source = cluster.shard(0);
  const OrderId first = source.Move(Cluster::Uid(1), {0});
  const OrderId same = source.Move(Cluster::Uid(1), {0});
  EXPECT_EQ(source.finished.at(same).reason(), Reason::kTransferIsInProgress);
  const OrderId second = source.Move(Cluster::Uid(1), {1});
  const OrderId third = source.Move(Cluster::Uid(1), {2});
  EXPECT_EQ(source.finished.at(third).code(), Code::kResourceExhausted);
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_TRUE(source.finished.at(first).ok());
  EXPECT_TRUE(source.finished.at(second).ok());
}

// ---- the copy -----------------------------------------------------------------------------------

TEST(SourceCopy, ChunksAreBoundedAndResentWithTheSameBytes) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 150, 30'000);
  cluster.Fill(0, 2, 1, 900'000);  // larger than a chunk: one of its own
  cluster.lost = 300;
  std::map<std::uint64_t, std::string> seen;
  std::size_t largest = 0;
  std::size_t again = 0;
  std::uint64_t in_flight = 0;
  std::map<std::uint64_t, std::size_t> sizes;
  std::uint64_t acknowledged = 1;
  cluster.tap = [&](Shard&, transfer::Send& send) {
    if (send.message.has_progress()) {
      acknowledged = std::max(acknowledged, send.message.progress().next_number());
    }
    if (!send.message.has_chunk()) return true;
    const v1::Chunk& chunk = send.message.chunk().chunk();
    EXPECT_EQ(send.lane, chunk.last() ? Lane::kControl : Lane::kBulk);
    const auto [it, is_new] = seen.emplace(chunk.number(), chunk.SerializeAsString());
    if (!is_new) {
      ++again;
      EXPECT_EQ(it->second, chunk.SerializeAsString());
    }
    v1::ChunkPayload payload;
    EXPECT_TRUE(payload.ParseFromString(chunk.payload()));
    if (payload.records_size() > 1) largest = std::max(largest, chunk.payload().size());
    sizes[chunk.number()] = chunk.payload().size();
    std::uint64_t unacknowledged = 0;
    for (const auto& [number, size] : sizes) {
      if (number >= acknowledged) unacknowledged += size;
    }
    in_flight = std::max(in_flight, unacknowledged);
    return true;
  };
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {1, 2}).ok());
  EXPECT_GT(seen.size(), 5u);
  EXPECT_GT(again, 0u);
  EXPECT_LE(largest, kChunkBytes + 4096);
  EXPECT_LE(in_flight, (2u << 20) + (1u << 20));  // the window, and the one chunk that overfills it
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

TEST(SourceCopy, TheLimitOfBytesPerSecondHolds) {
  ClusterOptions options = SourceOptions();
  options.settings.set_max_transfer_bytes_per_second(1'000'000);
  Cluster cluster(options);
  cluster.Fill(0, 1, 60, 50'000);
  const SteadyTime began = cluster.now();
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {1}).ok());
  const Duration took = cluster.now() - began;
  EXPECT_GT(took, milliseconds(2400));
  EXPECT_LT(took, milliseconds(4000));
}

TEST(SourceCopy, ResultsOfRequestIdsTravelWithTheRestOfTheirLife) {
  Cluster cluster(SourceOptions());
  Status first;
  cluster.shard(0).ProposePut(1, "a", "1", 77, [&](const Status& s) { first = s; });
  cluster.RunFor(milliseconds(20));
  ASSERT_TRUE(first.ok());
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {1}).ok());
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.shard(1).state().live_request_ids(), 1u);
  cluster.shard(1).ProposePut(1, "a", "2", 77);  // the same request again
  cluster.RunFor(milliseconds(20));
  EXPECT_EQ(cluster.shard(1).Get(1, "a"), "1");
  // 600 s of life went with it, not more.
  cluster.RunFor(seconds(601));
  cluster.shard(1).ProposePut(1, "b", "3");
  cluster.shard(1).ProposePut(1, "b", "3");
  cluster.RunFor(milliseconds(20));
  EXPECT_EQ(cluster.shard(1).state().live_request_ids(), 0u);
}

// ---- giving up ----------------------------------------------------------------------------------

// Of the source or of the target: a locked shard neither sends nor receives.
class ALock : public ::testing::TestWithParam<int> {};
INSTANTIATE_TEST_SUITE_P(OfEitherSide, ALock, ::testing::Values(0, 1));

TEST_P(ALock, EndsWhatHasNotFrozen) {
  ClusterOptions options = SourceOptions();
  options.settings.set_max_transfer_bytes_per_second(2'000'000);
  Cluster cluster(options);
  cluster.Fill(0, 1, 30, 60'000);
  Shard& source = cluster.shard(0);
  const OrderId order = source.Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.shard(1).applied_controls.count("CHUNK") != 0; }));
  cluster.ChangeSettings([](v1::Settings& s) { s.mutable_shards(GetParam())->set_locked(true); });
  ASSERT_TRUE(cluster.RunUntil([&] { return source.finished.count(order) != 0; }));
  EXPECT_EQ(source.finished.at(order).reason(), Reason::kReplicasetIsLocked);
  EXPECT_EQ(source.applied_controls.count("SENDING"), 0u);
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

TEST_P(ALock, AfterTheFreezeLetsItFinish) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  cluster.probe = [&](Shard&, const v1::Control& control, bool before) {
    if (control.step().kind() != v1::TransferStep::SENDING || before) return;
    cluster.ChangeSettings([](v1::Settings& s) { s.mutable_shards(GetParam())->set_locked(true); });
  };
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {1}).ok());
}

// A new leader of the target may have judged it away; the source does not wait for its bound then.
TEST(SourceAborts, WhatTheTargetHadAndHasNoMoreIsGivenUpAtOnce) {
  ClusterOptions options = SourceOptions();
  options.settings.set_max_transfer_bytes_per_second(2'000'000);
  Cluster cluster(options);
  cluster.Fill(0, 1, 30, 60'000);
  Shard& source = cluster.shard(0);
  const OrderId order = source.Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.shard(1).applied_controls.count("CHUNK") != 0; }));
  cluster.shard(1).silent = true;  // it says nothing but this
  v1::TransferMessage gone;
  gone.set_from_shard(Cluster::Uid(1).value());
  gone.set_from_term(cluster.shard(1).term().value());
  *gone.mutable_progress()->mutable_id() = ToProto(source.opened.at(order));
  gone.mutable_progress()->set_state(v1::Progress::GONE);
  source.Deliver(gone);
  ASSERT_TRUE(cluster.RunUntil([&] { return source.finished.count(order) != 0; }, seconds(1)))
      << "without progress it takes 10 s";
  EXPECT_EQ(source.finished.at(order).reason(), Reason::kUnknownTransfer);
  EXPECT_EQ(source.applied_controls.at("ABORT"), 1);
  EXPECT_TRUE(cluster.Owns(0, 1));
  cluster.shard(1).silent = false;
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

TEST(SourceAborts, ATargetThatFallsSilentInTheFreezeStopsWritesForASecond) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  Shard& source = cluster.shard(0);
  SteadyTime frozen;
  cluster.probe = [&](Shard&, const v1::Control& control, bool before) {
    if (control.step().kind() != v1::TransferStep::SENDING || before) return;
    frozen = cluster.now();
    cluster.shard(1).silent = true;
  };
  const OrderId order = source.Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return source.held.size() == 1; }));
  ASSERT_TRUE(cluster.RunUntil([&] { return source.finished.count(order) != 0; }));
  EXPECT_GE(cluster.now() - frozen, seconds(1));
  EXPECT_LE(cluster.now() - frozen, milliseconds(1050));
  EXPECT_EQ(source.finished.at(order).reason(), Reason::kUnreachableReplicaset);
  ASSERT_EQ(source.released.size(), 1u);
  EXPECT_FALSE(source.released[0].second.moved.has_value()) << "the writes are tried again here";
  EXPECT_TRUE(cluster.Owns(0, 1));
  cluster.shard(1).silent = false;
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

// It has no word of its own to wait for: nobody is asked, and writes go on.
TEST(SourceAborts, ANewLeaderTakesAFreezeBackAtOnce) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  Shard& source = cluster.shard(0);
  bool frozen = false;
  cluster.probe = [&](Shard&, const v1::Control& control, bool before) {
    if (control.step().kind() != v1::TransferStep::SENDING || before) return;
    frozen = true;
    cluster.shard(1).silent = true;
  };
  source.Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return frozen; }));
  source.ChangeLeader(source.unapplied());
  const SteadyTime changed = cluster.now();
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.Owns(0, 1) && source.state().outgoing().empty(); }));
  EXPECT_LT(cluster.now() - changed, milliseconds(500)) << "the bound of a freeze is a second";
  cluster.shard(1).silent = false;
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

TEST(SourceAborts, ASilentTargetNeverMakesItFreeze) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  cluster.shard(0).refs[1] = 1;  // holds it at the gate
  const OrderId order = cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).closed.count(1) != 0; }));
  cluster.shard(1).silent = true;
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).closed.count(1) == 0; }));
  cluster.shard(0).refs[1] = 0;
  cluster.shard(0).FeedSource(RefsReleased{});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).finished.count(order) != 0; }));
  EXPECT_FALSE(cluster.shard(0).finished.at(order).ok());
  EXPECT_EQ(cluster.shard(0).applied_controls.count("SENDING"), 0u);
}

TEST(SourceAborts, ACancelledOrderEndsUnlessItHasFrozen) {
  ClusterOptions options = SourceOptions();
  options.settings.set_max_transfer_bytes_per_second(2'000'000);
  Cluster cluster(options);
  cluster.Fill(0, 1, 30, 60'000);
  Shard& source = cluster.shard(0);
  StartTransfer order;
  order.order = 500;
  order.target = Cluster::Uid(1);
  order.buckets = {1};
  order.issuer = Cluster::Uid(1);
  source.FeedSource(order);
  order.order = 501;
  order.buckets = {2};
  order.issuer = ShardUid();  // by hand: not the rebalancer's to cancel
  source.FeedSource(order);
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.shard(1).applied_controls.count("CHUNK") != 0; }));
  source.FeedSource(CancelOrders{"the weights changed"});
  ASSERT_TRUE(cluster.RunUntil([&] { return source.finished.size() == 2; }));
  EXPECT_EQ(source.finished.at(500).code(), Code::kAborted);
  EXPECT_EQ(source.finished.at(500).message(), "the weights changed");
  EXPECT_TRUE(source.finished.at(501).ok());
}

TEST(SourceAborts, ARemovedTargetEndsTheCopy) {
  ClusterOptions options = SourceOptions(3);
  options.settings.set_max_transfer_bytes_per_second(2'000'000);
  Cluster cluster(options);
  cluster.Fill(0, 1, 30, 60'000);
  Shard& source = cluster.shard(0);
  const OrderId order = source.Move(Cluster::Uid(2), {1});
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.shard(2).applied_controls.count("CHUNK") != 0; }));
  cluster.shard(2).silent = true;
  cluster.ChangeTopology([](v1::Topology& t) {
    t.mutable_shards()->RemoveLast();
    t.add_removed_shards(Cluster::Uid(2).value());
  });
  ASSERT_TRUE(cluster.RunUntil([&] { return source.finished.count(order) != 0; }, seconds(2)));
  EXPECT_FALSE(source.finished.at(order).ok());
  EXPECT_TRUE(cluster.Owns(0, 1));
}

// ---- after the commit point ---------------------------------------------------------------------

// Moves bucket 1 of shard 0 to shard 1 until SENT is applied; then shard 1 hears and says nothing.
void MoveUntilSent(Cluster& cluster) {
  cluster.probe = [&cluster](Shard&, const v1::Control& control, bool before) {
    if (control.step().kind() == v1::TransferStep::SENT && !before) cluster.shard(1).silent = true;
  };
  cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(1).silent; }));
  cluster.probe = {};
}

// Makes an answer that of a shard without its disks; nothing else that it says is let through.
bool KnowsNothing(transfer::Send& send) {
  for (v1::BucketAnswer& b : *send.message.mutable_answer()->mutable_buckets()) {
    b.clear_marks();
    b.clear_row();
    b.clear_prepared();
  }
  return send.message.answer().buckets_size() > 0;
}

bucket::RowStatus StatusOf(Cluster& cluster, int shard, std::uint32_t bucket) {
  return cluster.shard(shard).state().FindRow(bucket)->status;
}

TEST(SourceSent, DataIsKeptAndTheAlertStandsWhileTheTargetKnowsNothing) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  MoveUntilSent(cluster);
  // The target comes back without its disks: it answers, and knows nothing.
  cluster.shard(1).silent = false;
  cluster.tap = [](Shard& from, transfer::Send& send) {
    return from.uid() == Cluster::Uid(0) ? !send.message.has_activate() : KnowsNothing(send);
  };
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.shard(0).alerts.empty(); }, seconds(10)));
  EXPECT_EQ(cluster.shard(0).alerts.begin()->first, "LOST_BUCKETS");
  cluster.RunFor(seconds(20));
  EXPECT_EQ(StatusOf(cluster, 0, 1), bucket::RowStatus::kSent);
  EXPECT_EQ(cluster.shard(0).RecordsInStore(), 3u);
  cluster.tap = {};  // the disks are found again
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_TRUE(cluster.shard(0).alerts.empty());
  EXPECT_TRUE(cluster.Owns(1, 1));
}

// A person decides that the target has really lost them (docs/internals/transfer.md).
TEST(SourceSent, WhatTheTargetLostIsTakenBackByAPerson) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  MoveUntilSent(cluster);
  Shard& source = cluster.shard(0);
  const TransferId x = source.state().outgoing().begin()->first;
  cluster.tap = [](Shard& from, transfer::Send& send) {
    if (from.uid() != Cluster::Uid(0)) return KnowsNothing(send);
    return !send.message.has_activate() && !send.message.has_answer();
  };
  cluster.RunFor(seconds(1));  // what is on its way is heard by nobody
  cluster.shard(1).silent = false;
  ASSERT_TRUE(cluster.RunUntil([&] { return !source.alerts.empty(); }, seconds(10)));
  v1::Control control;
  control.mutable_step()->set_kind(v1::TransferStep::TAKE_BACK);
  control.mutable_step()->set_own_seen(1);
  *control.mutable_step()->mutable_id() = ToProto(x);
  source.Propose(control);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(0, 1); }, seconds(5)));
  EXPECT_TRUE(source.alerts.empty());
  ASSERT_EQ(source.finished.size(), 1u);
  EXPECT_FALSE(source.finished.begin()->second.ok()) << "it did not move";
  EXPECT_EQ(source.RecordsInStore(), 3u);
  // Another one to the same target needs it to have forgotten x: the copy is still there, held.
  cluster.tap = {};
  Shard& target = cluster.shard(1);
  ASSERT_TRUE(cluster.RunUntil(
      [&] {
        return target.alerts.count({"HELD_TRANSFER", ToString(x)}) != 0;
      },
      seconds(20)));
  EXPECT_EQ(StatusOf(cluster, 1, 1), bucket::RowStatus::kReceiving) << "nobody may use it";
  control.mutable_step()->set_kind(v1::TransferStep::TARGET_GARBAGE);
  target.Propose(control);
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_TRUE(target.alerts.empty());
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {1}).ok());
  EXPECT_TRUE(cluster.Owns(1, 1));
}

TEST(SourceSent, AnswersToQuestionsOfAnEarlierStateOrTermCountForNothing) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  MoveUntilSent(cluster);
  Shard& source = cluster.shard(0);
  const TransferId x = source.state().outgoing().begin()->first;
  v1::TransferMessage message;
  message.set_from_shard(Cluster::Uid(1).value());
  message.set_from_term(cluster.shard(1).term().value());
  v1::Answer& answer = *message.mutable_answer();
  answer.mutable_id()->set_source(x.source.value());
  answer.mutable_id()->set_term(x.term.value());
  answer.mutable_id()->set_index(x.index.value());
  answer.set_shard(Cluster::Uid(1).value());
  answer.set_asker_term(source.term().value());
  answer.set_number(1);  // asked before the row was SENT
  answer.add_buckets()->set_bucket(1);
  source.Deliver(message);
  answer.set_number(1'000'000);
  answer.set_asker_term(source.term().value() - 1);
  source.Deliver(message);
  EXPECT_TRUE(source.alerts.empty());
  EXPECT_EQ(source.raised.size(), 0u);
  // The same words to a question of now are heard.
  answer.set_asker_term(source.term().value());
  source.Deliver(message);
  EXPECT_EQ(source.raised.count("LOST_BUCKETS"), 1u);
  // And a deposed leader of the target is not.
  message.set_from_term(cluster.shard(1).term().value() - 1);
  answer.mutable_buckets(0)->mutable_marks()->set_own(2);
  source.Deliver(message);
  EXPECT_EQ(StatusOf(cluster, 0, 1), bucket::RowStatus::kSent);
  EXPECT_FALSE(source.alerts.empty());
}

TEST(SourceSent, ARemovedTargetWhoseBucketsMovedOnIsNotWaitedFor) {
  Cluster cluster(SourceOptions(4));
  cluster.Fill(0, 1, 3, 100);
  bool cut = false;
  cluster.tap = [&](Shard& from, transfer::Send& send) {
    return !cut || from.uid() != Cluster::Uid(1) || send.to != Cluster::Uid(0);
  };
  cluster.probe = [&](Shard&, const v1::Control& control, bool before) {
    if (control.step().kind() == v1::TransferStep::ACTIVATE && !before) cut = true;
  };
  cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(1, 1); }));
  ASSERT_TRUE(cluster.MoveAndWait(1, 2, {1}).ok());
  cluster.shard(1).silent = true;
  cluster.shard(3).silent = true;  // not everybody answers; enough do
  cluster.probe = {};
  cluster.RunFor(seconds(2));
  EXPECT_EQ(StatusOf(cluster, 0, 1), bucket::RowStatus::kSent);
  cluster.ChangeTopology([](v1::Topology& t) {
    t.mutable_shards()->DeleteSubrange(1, 1);
    t.add_removed_shards(Cluster::Uid(1).value());
  });
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).Idle(); }, seconds(20)));
  EXPECT_EQ(cluster.shard(0).state().FindRow(1), std::nullopt);
  EXPECT_TRUE(cluster.Owns(2, 1));
}

TEST(SourceSent, ARemovedTargetWhoseBucketsNobodyOwnsKeepsTheData) {
  Cluster cluster(SourceOptions(3));
  cluster.Fill(0, 1, 3, 100);
  MoveUntilSent(cluster);
  cluster.shard(2).silent = true;
  cluster.ChangeTopology([](v1::Topology& t) {
    t.mutable_shards()->DeleteSubrange(1, 1);
    t.add_removed_shards(Cluster::Uid(1).value());
  });
  cluster.RunFor(seconds(20));
  EXPECT_EQ(cluster.shard(0).raised.count("LOST_BUCKETS"), 0u) << "shard 2 has not answered";
  cluster.shard(2).silent = false;
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).raised.count("LOST_BUCKETS") != 0; }));
  cluster.RunFor(seconds(60));
  EXPECT_EQ(StatusOf(cluster, 0, 1), bucket::RowStatus::kSent);
  EXPECT_EQ(cluster.shard(0).RecordsInStore(), 3u);
}

TEST(SourceSent, PhasesAreShownWithWhatTheyWaitFor) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 1, 3, 100);
  MoveUntilSent(cluster);
  cluster.RunFor(milliseconds(10));
  const auto shown = cluster.shard(0).source().Describe(cluster.now());
  ASSERT_EQ(shown.size(), 1u);
  EXPECT_EQ(shown[0].phase(), "sent");
  EXPECT_EQ(shown[0].waiting_for(), "shard-1 to confirm that it serves the buckets");
  EXPECT_EQ(shown[0].buckets(0), 1u);
}

// Returns the bytes of the chunks that a copy sends to a target that acknowledges none.
std::uint64_t BytesInFlight(std::uint64_t budget) {
  Cluster cluster(SourceOptions());
  cluster.Fill(0, 0, 4000, 1000);
  std::map<std::uint64_t, std::uint64_t> sizes;
  cluster.tap = [&](Shard&, Send& send) {
    if (send.message.has_progress()) send.message.mutable_progress()->set_budget(budget);
    if (!send.message.has_chunk()) return true;
    sizes[send.message.chunk().chunk().number()] = send.message.chunk().chunk().payload().size();
    return false;
  };
  cluster.shard(0).Move(Cluster::Uid(1), {0});
  cluster.RunUntil([] { return false; }, std::chrono::seconds(2));
  std::uint64_t bytes = 0;
  for (const auto& [number, size] : sizes) bytes += size;
  return bytes;
}

TEST(SourceCopy, ASlowedCopyHasASmallerWindow) {
  EXPECT_EQ(BytesInFlight(/*budget=*/0) >> 18U, 8U);
  EXPECT_EQ(BytesInFlight(/*budget=*/100U << 20U) >> 18U, 2U);
}

// Returns the rates of the first two tables of a slowed move whose target takes none. If
// `overwrite` is set, all records are written again between them.
std::vector<std::uint64_t> RatesOfTables(bool overwrite) {
  ClusterOptions options = SourceOptions();
  options.format = kTableChunkFormat;
  options.source.tables = {.format = store::NewMemoryTableFormat(), .min_bytes = 10'000};
  options.source.stream = {.chunk_bytes = 1000, .window_bytes = 100'000};
  options.source.rate_unit = 1000;
  Cluster cluster(options);
  cluster.Fill(0, 0, 400, 1000);
  std::map<std::uint64_t, std::uint64_t> rates;
  cluster.tap = [&](Shard&, Send& send) {
    if (send.message.has_progress()) {
      send.message.mutable_progress()->set_table_format(options.source.tables.format_id());
      send.message.mutable_progress()->set_budget(50'000);
    }
    const v1::ChunkMessage& sent = send.message.chunk();
    if (sent.chunk().table()) rates[sent.chunk().number()] = sent.rate();
    return !sent.chunk().table();
  };
  cluster.shard(0).Move(Cluster::Uid(1), {0});
  EXPECT_TRUE(cluster.RunUntil([&] { return rates.size() == 1; }));
  if (overwrite) cluster.Fill(0, 0, 400, 1000);
  EXPECT_TRUE(cluster.RunUntil([&] { return rates.size() == 2; }));
  std::vector<std::uint64_t> in_order;
  in_order.reserve(rates.size());
  for (const auto& [number, rate] : rates) in_order.push_back(rate);
  return in_order;
}

TEST(SlowedTables, AreSentAtFullSpeedWhileForwardedWritesQueue) {
  EXPECT_EQ(RatesOfTables(/*overwrite=*/false), (std::vector<std::uint64_t>{50'000, 50'000}));
  EXPECT_EQ(RatesOfTables(/*overwrite=*/true), (std::vector<std::uint64_t>{50'000, 0}));
}

}  // namespace
}  // namespace etalon::transfer::testing
