// Reports of a similar system, built on ours: docs/internals/transfer.md names what prevents each.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <variant>
#include <vector>

#include "engine/transfer/peers.h"
#include "engine/transfer/testing/cluster.h"
#include "proto/wire.h"

namespace etalon::transfer::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

ClusterOptions RecipeOptions(int shards, std::uint64_t seed = 5) {
  ClusterOptions options;
  options.seed = seed;
  options.shards = shards;
  options.bucket_count = 4;
  return options;
}

// A1 (data loss): the target's leader acknowledged a chunk and was lost with it. Here a chunk
// counts once it is applied, and the source keeps it until then.
TEST(Recipes, A1_TargetLeaderIsLostAfterItTookAChunk) {
  Cluster cluster(RecipeOptions(2));
  cluster.Fill(0, 1, 20, 60'000);  // several chunks
  int chunks = 0;
  cluster.probe = [&](Shard& shard, const v1::Control& control, bool before) {
    if (control.has_chunk() && before && ++chunks % 2 == 0 && chunks <= 6) shard.ChangeLeader(0);
  };
  const OrderId order = cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).finished.count(order) != 0; }));
  EXPECT_TRUE(cluster.shard(0).finished.at(order).ok());
  EXPECT_GE(chunks, 6);
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
  EXPECT_TRUE(cluster.Owns(1, 1));
}

// A2 (doubled buckets): SENT is written and the source's master switches at once.
TEST(Recipes, A2_SourceLeaderChangesAroundSent) {
  for (const std::size_t survive : {0u, 1u}) {
    Cluster cluster(RecipeOptions(2));
    cluster.Fill(0, 1, 5, 10);
    bool done = false;
    cluster.probe = [&](Shard& shard, const v1::Control& control, bool before) {
      if (control.step().kind() != v1::TransferStep::SENT || !before || done) return;
      done = true;
      shard.ChangeLeader(survive);
    };
    cluster.shard(0).Move(Cluster::Uid(1), {1});
    ASSERT_TRUE(cluster.RunUntil([&] { return done; }));
    cluster.RunFor(seconds(30));
    ASSERT_TRUE(cluster.RunUntilIdle());
    EXPECT_EQ(cluster.CheckAtRest(), "");
    EXPECT_EQ(cluster.Owns(1, 1), survive == 1);
  }
}

// A3: a long stored function writes on while its bucket is to be sent. The transfer waits a bounded
// time, then backs off; nothing is refused at apply that a replica could choke on.
TEST(Recipes, A3_LongStoredFunctionHoldsTheBucket) {
  Cluster cluster(RecipeOptions(2));
  cluster.Fill(0, 1, 5, 10);
  cluster.shard(0).refs[1] = 1;
  const OrderId order = cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).closed.count(1) != 0; }));
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).closed.count(1) == 0; }, seconds(1)));
  EXPECT_EQ(cluster.shard(0).finished.count(order), 0u);
  EXPECT_EQ(cluster.shard(0).applied_controls.count("SENDING"), 0u);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).closed.count(1) != 0; }));
  cluster.shard(0).refs[1] = 0;
  cluster.shard(0).FeedSource(RefsReleased{});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).finished.count(order) != 0; },
                               milliseconds(300)));
  EXPECT_TRUE(cluster.shard(0).finished.at(order).ok());
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

TEST(Recipes, A3_AFunctionThatNeverEndsEndsTheTransfer) {
  Cluster cluster(RecipeOptions(2));
  cluster.shard(0).refs[1] = 1;
  const OrderId order = cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).finished.count(order) != 0; }));
  EXPECT_EQ(cluster.shard(0).finished.at(order).reason(), Reason::kBucketIsLocked);
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
  EXPECT_TRUE(cluster.Owns(0, 1));
}

// A5 and A8: the message that activates is stuck; the bucket moves on from the target, then the
// message arrives.
TEST(Recipes, A5_A8_StuckMessagesArriveAfterTheBucketMovedOn) {
  Cluster cluster(RecipeOptions(3));
  cluster.Fill(0, 1, 5, 10);
  std::vector<transfer::Send> stuck;
  cluster.tap = [&](Shard&, transfer::Send& send) {
    stuck.push_back(send);  // everything arrives, and once more at the end
    return true;
  };
  cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(1, 1); }));
  cluster.shard(1).Move(Cluster::Uid(2), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(2, 1); }));
  ASSERT_TRUE(cluster.RunUntilIdle());
  const std::vector<transfer::Send> again = stuck;
  ASSERT_GT(again.size(), 10u);
  for (const transfer::Send& send : again) {
    cluster.Find(send.to)->Deliver(send.message);
    cluster.RunFor(milliseconds(1));
  }
  cluster.RunFor(seconds(30));
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
  EXPECT_TRUE(cluster.Owns(2, 1));
}

// A5: the target's confirmation is lost, and the bucket is sent on before the source knows.
TEST(Recipes, A5_TargetSendsOnBeforeTheSourceHasItsConfirmation) {
  Cluster cluster(RecipeOptions(3));
  cluster.Fill(0, 1, 5, 10);
  bool cut = false;
  cluster.tap = [&](Shard& from, transfer::Send& send) {
    if (from.uid() != Cluster::Uid(1) || send.to != Cluster::Uid(0)) return true;
    return !cut;
  };
  cluster.probe = [&](Shard&, const v1::Control& control, bool before) {
    if (control.step().kind() == v1::TransferStep::ACTIVATE && !before) cut = true;
  };
  const OrderId order = cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(1, 1); }));
  cluster.shard(1).Move(Cluster::Uid(2), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(2, 1); }));
  cluster.RunFor(seconds(5));
  EXPECT_EQ(cluster.shard(0).finished.count(order), 0u);
  EXPECT_TRUE(cluster.shard(0).held.empty()) << "held writes are let go after a while";
  cut = false;
  cluster.probe = {};
  cluster.tap = {};
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_TRUE(cluster.shard(0).finished.at(order).ok());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

// A7: one source, parallel sends to two targets that fail in the middle.
TEST(Recipes, A7_ParallelSendsToTwoTargetsThatFail) {
  Cluster cluster(RecipeOptions(3));
  for (std::uint32_t b = 0; b < 4; ++b) cluster.Fill(0, b, 5, 10);
  int chunks = 0;
  cluster.probe = [&](Shard& shard, const v1::Control& control, bool before) {
    if (control.has_chunk() && before && ++chunks <= 4) shard.ChangeLeader(chunks % 2 ? 0 : 9);
  };
  for (std::uint32_t b = 0; b < 4; ++b)
    cluster.shard(0).Move(Cluster::Uid(1 + static_cast<int>(b % 2)), {b});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).finished.size() == 4; }));
  cluster.RunFor(seconds(20));
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

// A9: the write that freezes the source is slow; meanwhile others come to their conclusions.
TEST(Recipes, A9_SlowCommitOfSendingAndOfSent) {
  for (const v1::TransferStep::Kind slow : {v1::TransferStep::SENDING, v1::TransferStep::SENT}) {
    Cluster cluster(RecipeOptions(2));
    cluster.Fill(0, 1, 5, 10);
    bool once = false;
    cluster.probe = [&](Shard&, const v1::Control& control, bool before) {
      if (control.step().kind() != slow || !before || once) return;
      once = true;
      cluster.RunFor(seconds(3));  // all others go on
    };
    const OrderId order = cluster.shard(0).Move(Cluster::Uid(1), {1});
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(0).finished.count(order) != 0; }));
    EXPECT_TRUE(once);
    cluster.RunFor(seconds(20));
    ASSERT_TRUE(cluster.RunUntilIdle());
    EXPECT_EQ(cluster.CheckAtRest(), "");
  }
}

// A13: a destination that has no row yet must not be named to anybody.
TEST(Recipes, A13_WritesDuringAMoveAreSentNowhereBeforeTheCommitPoint) {
  Cluster cluster(RecipeOptions(2));
  cluster.Fill(0, 1, 5, 10);
  int seen = 0;
  cluster.probe = [&](Shard& shard, const v1::Control& control, bool) {
    const Status status = shard.state().CheckWrite(RoutingValue(1), Epoch());
    const bool source = shard.uid() == Cluster::Uid(0);
    if (status.reason() != Reason::kTransferIsInProgress) return;
    EXPECT_FALSE(status.hint().destination.has_value());
    if (source) {
      EXPECT_FALSE(cluster.shard(0).held.empty()) << "in SENDING the leader holds writes";
    }
    ++seen;
    (void)control;
  };
  cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(1, 1); }));
  EXPECT_GT(seen, 2);
  ASSERT_TRUE(cluster.RunUntilIdle());
  ASSERT_EQ(cluster.shard(0).released.size(), 1u);
  EXPECT_EQ(cluster.shard(0).released[0].second.moved, Cluster::Uid(1));
  const Status after = cluster.shard(0).state().CheckWrite(RoutingValue(1), Epoch());
  EXPECT_EQ(after.reason(), Reason::kWrongBucket);
  EXPECT_EQ(after.hint().destination, Cluster::Uid(1));
  EXPECT_EQ(after.hint().epoch, Epoch(2));
}

// B18: a transfer that is stuck delays no other.
TEST(Recipes, B18_OneStuckTransferDelaysNoOther) {
  Cluster cluster(RecipeOptions(3));
  for (std::uint32_t b = 0; b < 4; ++b) cluster.Fill(0, b, 3, 10);
  cluster.probe = [&](Shard& shard, const v1::Control& control, bool before) {
    if (control.step().kind() == v1::TransferStep::SENT && before &&
        shard.state().outgoing().begin()->second.target == Cluster::Uid(1)) {
      cluster.shard(1).silent = true;  // the target falls silent past the commit point
    }
  };
  cluster.shard(0).Move(Cluster::Uid(1), {0});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(1).silent; }));
  cluster.probe = {};
  cluster.RunFor(seconds(40));
  EXPECT_EQ(cluster.shard(0).alerts.size(), 1u);
  EXPECT_EQ(cluster.shard(0).alerts.begin()->first, "STUCK_TRANSFER");
  EXPECT_EQ(cluster.shard(0).source().slots_in_use(), 0u);
  for (std::uint32_t b = 1; b < 4; ++b) {
    const OrderId order = cluster.shard(0).Move(Cluster::Uid(2), {b});
    ASSERT_TRUE(
        cluster.RunUntil([&] { return cluster.shard(0).finished.count(order) != 0; }, seconds(2)));
    EXPECT_TRUE(cluster.shard(0).finished.at(order).ok());
  }
  cluster.shard(1).silent = false;
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
}

// X1 and X2: states that only the loss of a majority's disks can make. Nothing is deleted, nothing
// loops, both are told.
v1::Control ReceivingOf(std::uint32_t bucket, const TransferId& id, std::uint64_t epoch = 1) {
  v1::Control control;
  *control.mutable_receiving()->mutable_id() = ToProto(id);
  v1::BucketEpoch& b = *control.mutable_receiving()->add_set();
  b.set_bucket(bucket);
  b.set_epoch(epoch);
  return control;
}
v1::Control LastChunkOf(const TransferId& id) {
  v1::Control control;
  *control.mutable_chunk()->mutable_id() = ToProto(id);
  control.mutable_chunk()->set_number(1);
  control.mutable_chunk()->set_last(true);
  control.mutable_chunk()->set_hash(bucket::ChainChunk(0, 1, 0));
  return control;
}
// Of a transfer from shard 0 that is beyond the end of its log.
TransferId LostId(std::uint64_t number) {
  return {Cluster::Uid(0), Term(1), LogIndex(1'000'000 + number)};
}
// The shard becomes the owner at the epoch after that, by a transfer that shard 0 never heard of.
void OwnFromElsewhere(Cluster& cluster, int shard, std::uint32_t bucket, std::uint64_t epoch = 1) {
  v1::Control activate;
  *activate.mutable_step()->mutable_id() = ToProto(LostId(bucket));
  activate.mutable_step()->set_kind(v1::TransferStep::ACTIVATE);
  cluster.shard(shard).Propose(ReceivingOf(bucket, LostId(bucket), epoch));
  cluster.shard(shard).Propose(LastChunkOf(LostId(bucket)));
  cluster.shard(shard).Propose(activate);
}

void MeetTheNewOwner(bool by_an_order) {
  Cluster cluster(RecipeOptions(2));
  cluster.Fill(0, 1, 5, 10);
  Shard& source = cluster.shard(0);
  cluster.check_owners = false;
  OwnFromElsewhere(cluster, 1, 1);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(1, 1); }, seconds(1)));
  EXPECT_TRUE(cluster.Owns(0, 1));
  if (by_an_order) {  // to send it there, which is refused
    const OrderId order = source.Move(Cluster::Uid(1), {1});
    ASSERT_TRUE(cluster.RunUntil([&] { return source.finished.count(order) != 0; }));
    EXPECT_FALSE(source.finished.at(order).ok());
  } else {  // somebody says so
    source.Suspect(Cluster::Uid(1));
  }
  ASSERT_TRUE(cluster.RunUntil(
      [&] { return source.state().FindRow(1)->status == bucket::RowStatus::kQuarantined; },
      seconds(5)));
  cluster.RunFor(milliseconds(10));
  EXPECT_EQ(source.alerts.begin()->first, "DOUBLED_BUCKETS");
  EXPECT_EQ(source.state().FindRow(1)->own_seen, Epoch(2));
  EXPECT_TRUE(source.Get(1, "r0").has_value()) << "the data is kept";
  EXPECT_TRUE(cluster.Owns(1, 1)) << "the newer owner goes on";
}

TEST(Recipes, X1_ASourceThatLostItsSentMeetsTheNewOwner) {
  MeetTheNewOwner(true);
  MeetTheNewOwner(false);
}

// X1: a copy that was released by hand meets one that moved on to the same epoch meanwhile. Either
// copy may be the newer one, so both stop, although only one is told.
TEST(Recipes, X1_OfTwoOwnersAtOneEpochNeitherGoesOn) {
  Cluster cluster(RecipeOptions(3));
  cluster.Fill(0, 1, 5, 10);
  ASSERT_TRUE(cluster.MoveAndWait(0, 1, {1}).ok());
  ASSERT_TRUE(cluster.RunUntilIdle());
  ASSERT_TRUE(cluster.MoveAndWait(1, 0, {1}).ok());
  ASSERT_TRUE(cluster.RunUntilIdle());
  cluster.check_owners = false;
  OwnFromElsewhere(cluster, 2, 1, 2);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(2, 1); }, seconds(1)));
  ASSERT_EQ(cluster.shard(0).state().FindRow(1)->epoch, cluster.shard(2).state().FindRow(1)->epoch);
  cluster.shard(0).Suspect(Cluster::Uid(2));
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.Owns(0, 1); }, seconds(5)));
  EXPECT_EQ(cluster.shard(0).state().FindRow(1)->status, bucket::RowStatus::kQuarantined);
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.Owns(2, 1); }, seconds(5)));
  EXPECT_EQ(cluster.shard(2).state().FindRow(1), cluster.shard(0).state().FindRow(1));
}

// X1: beside a row that can only be quarantined others of the same shard are resolved as ever.
TEST(Recipes, X1_ADoubledBucketDelaysNoOtherThatWasLeftInFlight) {
  Cluster cluster(RecipeOptions(2));
  cluster.check_owners = false;
  for (std::uint32_t b = 0; b < 4; ++b) cluster.Fill(0, b, 5, 10);
  Shard& source = cluster.shard(0);
  OwnFromElsewhere(cluster, 1, 1);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(1, 1); }, seconds(1)));
  cluster.tap = [](Shard&, transfer::Send&) { return false; };  // nobody hears anybody
  for (std::uint32_t b : {1u, 2u, 3u}) {
    v1::Control open;
    open.mutable_open()->set_target(Cluster::Uid(1).value());
    v1::BucketEpoch& member = *open.mutable_open()->add_set();
    member.set_bucket(b);
    member.set_epoch(1);
    source.Propose(open);
  }
  ASSERT_TRUE(cluster.RunUntil([&] { return source.state().outgoing().size() == 3; }, seconds(1)));
  for (const auto& [id, x] : source.state().outgoing()) {
    v1::Control sending;
    *sending.mutable_step()->mutable_id() = ToProto(id);
    sending.mutable_step()->set_kind(v1::TransferStep::SENDING);
    source.Propose(sending);
  }
  ASSERT_TRUE(cluster.RunUntil([&] { return source.state().counts().sending() == 3; }, seconds(1)));
  source.ChangeLeader(9);  // it finds them all in SENDING, of which one is owned elsewhere
  cluster.tap = {};
  ASSERT_TRUE(cluster.RunUntil([&] { return source.state().outgoing().empty(); }, seconds(5)));
  source.Suspect(Cluster::Uid(1));
  ASSERT_TRUE(cluster.RunUntil(
      [&] { return source.state().FindRow(1)->status == bucket::RowStatus::kQuarantined; },
      seconds(5)));
  for (std::uint32_t b : {2u, 3u}) {
    EXPECT_TRUE(cluster.Owns(0, b));
    EXPECT_TRUE(cluster.MoveAndWait(0, 1, {b}).ok());
    EXPECT_TRUE(cluster.Owns(1, b));
  }
}

// X2: a copy that the source knows nothing of, as it lost the end of its log. The whole one is kept
// and alerted, the half one deleted, and neither keeps any other bucket from moving.
TEST(Recipes, X2_ACopyThatItsSourceForgotDelaysNoOther) {
  Cluster cluster(RecipeOptions(2));
  for (std::uint32_t b = 0; b < 4; ++b) cluster.Fill(0, b, 5, 10);
  Shard& target = cluster.shard(1);
  target.Propose(ReceivingOf(1, LostId(1)));
  target.Propose(LastChunkOf(LostId(1)));
  target.Propose(ReceivingOf(2, LostId(2)));
  ASSERT_TRUE(cluster.RunUntil([&] { return target.state().incoming().size() == 2; }, seconds(1)));
  ASSERT_TRUE(cluster.RunUntil([&] { return !target.state().FindRow(2); }, seconds(20)));
  ASSERT_TRUE(
      cluster.RunUntil([&] { return target.raised.count("HELD_TRANSFER") == 1; }, seconds(20)));
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {2}).ok());
  EXPECT_TRUE(cluster.MoveAndWait(0, 1, {3}).ok());
  EXPECT_FALSE(cluster.MoveAndWait(0, 1, {1}).ok()) << "something of it is there";
  EXPECT_TRUE(cluster.Owns(0, 1)) << "its owner goes on";
  ASSERT_EQ(target.state().incoming().size(), 1u);
  EXPECT_EQ(target.state().FindRow(1)->status, bucket::RowStatus::kReceiving) << "kept";
  EXPECT_EQ(target.alerts.begin()->first, "HELD_TRANSFER");
}

// A6: no command makes a bucket that was given away writable again, nor one that arrives.
TEST(Recipes, A6_WhatIsInFlightCannotBeTurnedByHand) {
  Cluster cluster(RecipeOptions(2));
  cluster.Fill(0, 1, 5, 10);
  cluster.probe = [&](Shard&, const v1::Control& control, bool before) {
    if (control.step().kind() == v1::TransferStep::SENT && !before) cluster.shard(1).silent = true;
  };
  cluster.shard(0).Move(Cluster::Uid(1), {1});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.shard(1).silent; }));
  cluster.probe = {};
  for (int shard : {0, 1}) {
    std::vector<Status> answers;
    for (const bool to_active : {true, false}) {
      v1::Control release;
      release.mutable_release()->set_bucket(1);
      release.mutable_release()->set_to_active(to_active);
      release.mutable_release()->set_own_seen(1);
      cluster.shard(shard).Propose(release, [&](const Status& s) { answers.push_back(s); });
    }
    for (const bool unpin : {true, false}) {
      v1::Control pin;
      pin.mutable_pin()->add_buckets(1);
      pin.mutable_pin()->set_unpin(unpin);
      cluster.shard(shard).Propose(pin, [&](const Status& s) { answers.push_back(s); });
    }
    ASSERT_TRUE(cluster.RunUntil([&] { return answers.size() == 4; }, seconds(1)));
    for (const Status& answer : answers) EXPECT_FALSE(answer.ok()) << shard;
  }
  EXPECT_EQ(cluster.shard(0).state().FindRow(1)->status, bucket::RowStatus::kSent);
  cluster.shard(1).silent = false;
  ASSERT_TRUE(cluster.RunUntilIdle());
  EXPECT_EQ(cluster.CheckAtRest(), "");
  EXPECT_TRUE(cluster.Owns(1, 1));
}

// B20: a second trouble of the same kind about the same thing is told like the first.
TEST(Recipes, B20_AnotherTextOfAStandingAlertIsTold) {
  AlertBook book;
  Output out;
  book.Raise(AlertCode::kStuckTransfer, "x", "waits for a", &out);
  book.Raise(AlertCode::kStuckTransfer, "x", "waits for a", &out);
  EXPECT_EQ(out.actions.size(), 1u) << "not again and again";
  book.Raise(AlertCode::kStuckTransfer, "x", "waits for b", &out);
  book.Raise(AlertCode::kStuckTransfer, "y", "waits for b", &out);
  book.Raise(AlertCode::kLostBuckets, "x", "lost", &out);
  ASSERT_EQ(out.actions.size(), 4u);
  EXPECT_EQ(std::get<Alert>(out.actions[1]).text, "waits for b");
  out = {};
  book.ClearAll("x", &out);
  EXPECT_EQ(out.actions.size(), 2u);
}

}  // namespace
}  // namespace etalon::transfer::testing
