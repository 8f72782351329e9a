// What a person decides for buckets that no rule settles any more.
#include "engine/bucket/shard_state.h"
#include "engine/bucket/testing/shard.h"

namespace etalon::bucket::testing {
namespace {

using Step = v1::TransferStep;

TEST(ReleaseTest, OfAQuarantine) {
  Shard a;
  a.DoAll({PutCall(1, "k", "v"), PutCall(2, "k", "v")});
  ASSERT_TRUE(a.Do(QuarantineCommand(1, 1, 7)).ok());
  ASSERT_TRUE(a.Do(ReleaseCommand(1, true)).ok());
  EXPECT_EQ(*a.sm->FindRow(1), (Row{.status = RowStatus::kActive, .epoch = Epoch(8)}))
      << "above the owner that was seen";
  EXPECT_EQ(a.sm->FindMarks(1).own, Epoch(8));
  EXPECT_EQ(a.Get(1, "k"), "v");

  ASSERT_TRUE(a.Do(QuarantineCommand(2, 1, 7)).ok());
  ASSERT_TRUE(a.Do(ReleaseCommand(2, false)).ok());
  const TransferId x = a.Opened();
  EXPECT_EQ(a.StatusOf(2), RowStatus::kGarbage);
  EXPECT_EQ(a.sm->outgoing().at(x).target, ShardUid());
  EXPECT_EQ(a.observer.told.back(), "row 2 GARBAGE") << "not opened: nothing is sent";
  EXPECT_FALSE(a.sm->CheckRead(RoutingValue(2), Epoch()).hint().destination.has_value());
  EXPECT_EQ(a.Get(2, "k"), "v");
  ASSERT_TRUE(a.Do(StepCommand(Step::REMOVE, x)).ok());
  EXPECT_EQ(a.sm->FindRow(2), std::nullopt);
  EXPECT_EQ(a.Get(2, "k"), std::nullopt);
}

// Buckets 1 and 2 with a record each, SENT to B.
TransferId SendTwo(Shard& a, const std::string& task = "") {
  a.DoAll({PutCall(1, "k", "v"), PutCall(2, "k", "v")});
  EXPECT_TRUE(a.Do(OpenCommand(kB, 0, {{1, 1}, {2, 1}}, task)).ok());
  const TransferId x = a.Opened();
  EXPECT_TRUE(a.Do(StepCommand(Step::SENDING, x)).ok());
  EXPECT_TRUE(a.Do(StepCommand(Step::SENT, x)).ok());
  return x;
}

TransferId ReceiveOne(Shard& b, bool whole) {
  const TransferId x{kA, Term(1), LogIndex(5)};
  EXPECT_TRUE(b.Do(ReceivingCommand(x, 0, {{1, 4}})).ok());
  ChunkCutter cutter(x);
  v1::ChunkPayload payload;
  v1::ChunkRecord& record = *payload.add_records();
  record.set_key(store::DataKey(RoutingValue(1), b.sm->bucket_count(), SpaceId(1), "k"));
  record.set_value("arrived");
  EXPECT_TRUE(b.Do(cutter.Cut(payload)).ok());
  if (whole) {
    EXPECT_TRUE(b.Do(cutter.Cut(v1::ChunkPayload(), true)).ok());
  }
  return x;
}

TEST(ReleaseTest, TheBucketsOfAQuarantinedSetAreDecidedSeparately) {
  Shard a;
  ASSERT_TRUE(a.Do(StepCommand(Step::QUARANTINE, SendTwo(a))).ok());
  a.Restart();
  EXPECT_TRUE(a.sm->outgoing().empty());
  ASSERT_TRUE(a.Do(ReleaseCommand(1, true)).ok());
  EXPECT_EQ(a.sm->FindRow(1)->epoch, Epoch(3)) << "the target had it at 2";
  EXPECT_EQ(a.Get(1, "k"), "v");
  EXPECT_EQ(a.StatusOf(2), RowStatus::kQuarantined);

  Shard b(kB);
  EXPECT_FALSE(b.Do(StepCommand(Step::QUARANTINE, ReceiveOne(b, false))).ok()) << "a partial copy";
}

TEST(ReleaseTest, SeveralBucketsAreReleasedTogetherOrNotAtAll) {
  Shard a;
  ASSERT_TRUE(a.Do(StepCommand(Step::QUARANTINE, SendTwo(a))).ok());
  v1::Control release = ReleaseCommand(2, false);
  for (const std::uint32_t bucket : {1U, 2U, 3U}) release.mutable_release()->add_more(bucket);
  EXPECT_FALSE(a.Do(release).ok()) << "bucket 3 is active";
  EXPECT_EQ(a.sm->counts().quarantined(), 2U);
  release.mutable_release()->mutable_more()->RemoveLast();
  ASSERT_TRUE(a.Do(release).ok());
  EXPECT_EQ(a.sm->outgoing().at(a.Opened()).set,
            (std::vector<BucketEpoch>{{1, Epoch(1)}, {2, Epoch(1)}}));
}

TEST(ReleaseTest, WhatWasSentIsTakenBackAboveTheTarget) {
  Shard a;
  const TransferId x = SendTwo(a);
  ASSERT_TRUE(a.Do(StepCommand(Step::TAKE_BACK, x)).ok());
  for (const std::uint32_t bucket : {1u, 2u}) {
    EXPECT_EQ(*a.sm->FindRow(bucket), (Row{.status = RowStatus::kActive, .epoch = Epoch(3)}))
        << "the target would have had 2";
    EXPECT_EQ(a.sm->FindMarks(bucket).own, Epoch(3));
    EXPECT_EQ(a.Get(bucket, "k"), "v");
  }
  EXPECT_TRUE(a.sm->outgoing().empty());
  EXPECT_EQ(a.Do(StepCommand(Step::SOURCE_GARBAGE, x)).reason(), Reason::kBucketInvalidUpdate);
  a.DoAll({PutCall(1, "k", "later")});
  EXPECT_EQ(a.Get(1, "k"), "later");
}

TEST(ReleaseTest, WhatWasReceivedIsServed) {
  Shard b(kB);
  const TransferId x = ReceiveOne(b, true);
  ASSERT_TRUE(b.Do(StepCommand(Step::SERVE, x)).ok());
  EXPECT_EQ(*b.sm->FindRow(1), (Row{.status = RowStatus::kActive, .epoch = Epoch(6)}));
  EXPECT_EQ(b.sm->FindMarks(1).own, Epoch(6));
  EXPECT_EQ(b.Get(1, "k"), "arrived");
  EXPECT_TRUE(b.sm->incoming().empty());
  for (const auto late : {Step::ACTIVATE, Step::SERVE, Step::TARGET_GARBAGE}) {
    EXPECT_EQ(b.Do(StepCommand(late, x)).reason(), Reason::kBucketInvalidUpdate);
  }
}

TEST(ReleaseTest, APartIsNotServed) {
  Shard b(kB);
  const TransferId x = ReceiveOne(b, false);
  EXPECT_EQ(b.Do(StepCommand(Step::SERVE, x)).reason(), Reason::kBucketInvalidUpdate);
  EXPECT_EQ(b.StatusOf(1), RowStatus::kReceiving);
}

// A rule may still end them; whoever is to be asked is asked by the leader (storage/node/admin.cc).
TEST(ReleaseTest, ItIsNoWayRoundATransfer) {
  Shard a;
  SendTwo(a);
  Shard b(kB);
  ReceiveOne(b, true);
  for (const bool to_active : {true, false}) {
    EXPECT_EQ(a.Do(ReleaseCommand(1, to_active, 0, 9)).reason(), Reason::kBucketInvalidUpdate);
    EXPECT_EQ(b.Do(ReleaseCommand(1, to_active, 0, 9)).reason(), Reason::kBucketInvalidUpdate);
  }
}

TEST(ReleaseTest, WhatIsNowhereIsServedEmptyAboveEveryEpoch) {
  Shard a;
  const TransferId x = SendTwo(a);
  ASSERT_TRUE(a.Do(StepCommand(Step::SOURCE_GARBAGE, x)).ok());
  ASSERT_TRUE(a.Do(StepCommand(Step::REMOVE, x)).ok());
  EXPECT_EQ(a.Do(ReleaseCommand(1, false, 0, 9)).reason(), Reason::kBucketInvalidUpdate);
  EXPECT_EQ(a.Do(ReleaseCommand(1, true, 0, kEpochEnd)).code(), Code::kInvalidArgument);
  EXPECT_EQ(a.StatusOf(1), std::nullopt);
  ASSERT_TRUE(a.Do(ReleaseCommand(2, true)).ok());
  EXPECT_EQ(a.sm->FindMarks(2).own, Epoch(3)) << "above what it left with, and what B was given";
  ASSERT_TRUE(a.Do(ReleaseCommand(1, true, 0, 9)).ok());
  EXPECT_EQ(*a.sm->FindRow(1), (Row{.status = RowStatus::kActive, .epoch = Epoch(10)}));
  EXPECT_EQ(a.Get(1, "k"), std::nullopt);
}

// The other side may have handed its copy on, to any shard and any epoch.
TEST(ReleaseTest, WhateverIsServedAgainStandsAboveWhatAnyShardNames) {
  Shard a;
  const TransferId sent = SendTwo(a);
  ASSERT_TRUE(a.Do(QuarantineCommand(3, 1, 7)).ok());
  Shard b(kB);
  const TransferId held = ReceiveOne(b, true);
  const auto expect = [](Shard& shard, std::uint32_t bucket, auto decide) {
    const auto before = shard.StatusOf(bucket);
    EXPECT_EQ(shard.Do(decide(0)).reason(), Reason::kBucketInvalidUpdate) << "nobody was asked";
    EXPECT_EQ(shard.Do(decide(kEpochEnd)).code(), Code::kInvalidArgument);
    EXPECT_EQ(shard.StatusOf(bucket), before);
    ASSERT_TRUE(shard.Do(decide(20 + bucket)).ok());
    EXPECT_EQ(shard.sm->FindRow(bucket)->epoch, Epoch(21 + bucket));
    EXPECT_EQ(shard.sm->FindMarks(bucket).own, Epoch(21 + bucket));
  };
  expect(a, 1, [&](std::uint64_t seen) { return StepCommand(Step::TAKE_BACK, sent, seen); });
  expect(b, 1, [&](std::uint64_t seen) { return StepCommand(Step::SERVE, held, seen); });
  expect(a, 3, [&](std::uint64_t seen) { return ReleaseCommand(3, true, 0, seen); });
  expect(b, 2, [&](std::uint64_t seen) { return ReleaseCommand(2, true, 0, seen); });
}

TEST(ReleaseTest, NothingIsDecidedForASoundBucket) {
  Shard a;
  ASSERT_TRUE(a.Do(PinCommand({3})).ok());
  for (const std::uint32_t bucket : {0u, 3u}) {
    EXPECT_EQ(a.Do(ReleaseCommand(bucket, true, 0, 9)).reason(), Reason::kBucketInvalidUpdate);
    EXPECT_EQ(a.Do(ReleaseCommand(bucket, false)).reason(), Reason::kBucketInvalidUpdate);
  }
}

TEST(ReleaseTest, PartsThatStandDifferentlyAreNamedAlone) {
  Shard a;
  ASSERT_TRUE(a.Do(RebaseCommand(1)).ok());
  ASSERT_TRUE(a.Do(QuarantineCommand(1, 1, 5, 1)).ok());
  EXPECT_EQ(a.Do(ReleaseCommand(1, true, 0)).reason(), Reason::kBucketInvalidUpdate);
  ASSERT_TRUE(a.Do(ReleaseCommand(1, true, 1)).ok());
  EXPECT_EQ(a.sm->FindRow(1)->epoch, Epoch(6));
}

TEST(ReleaseTest, ASplitWhoseBucketsAreTakenBackIsAborted) {
  for (const bool done : {false, true}) {
    Shard a;
    ASSERT_TRUE(a.Do(SplitCommand("t7", kB)).ok());
    const TransferId x = SendTwo(a, "t7");
    if (done) {
      v1::Settings settings;
      settings.set_version(1);
      settings.add_closed_splits("t7");
      ASSERT_TRUE(a.Do(SettingsCommand(settings)).ok());
    }
    ASSERT_TRUE(a.Do(StepCommand(Step::TAKE_BACK, x)).ok());
    const SplitTask& task = a.sm->splits().at("t7");
    EXPECT_EQ(task.state, done ? SplitState::kDone : SplitState::kAborted);
    EXPECT_EQ(task.t_switch.value() != 0, done);
  }
}

}  // namespace
}  // namespace etalon::bucket::testing
