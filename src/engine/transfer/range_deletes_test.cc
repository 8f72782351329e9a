// Range deletes in a bucket that is being copied.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "engine/transfer/copier.h"
#include "engine/transfer/deleted_ranges.h"
#include "engine/transfer/testing/cluster.h"

namespace etalon::transfer::testing {
namespace {

using std::chrono::milliseconds;

// Moves the only bucket from shard 0 to shard 1.
struct MoveWithRanges {
  static ClusterOptions Options() {
    ClusterOptions options;
    options.shards = 2;
    options.bucket_count = 1;
    options.format = kMutateFormat;
    options.source.stream.chunk_bytes = 4096;
    options.source.stream.window_bytes = 8192;
    options.source.trim_every = milliseconds(5);
    return options;
  }

  MoveWithRanges(const ClusterOptions& options, int records) : cluster(options) {
    cluster.Fill(0, 0, records, 10);
    source.Move(Cluster::Uid(1), {0});
  }

  // Calls `write` once a millisecond while the source admits writes, until the move has ended.
  void Finish(const std::function<void()>& write) {
    for (int i = 0; i < 20'000 && !cluster.Owns(1, 0); ++i) {
      if (source.paused.empty() && source.held.empty()) write();
      cluster.RunFor(milliseconds(1));
    }
    ASSERT_TRUE(cluster.Owns(1, 0));
    ASSERT_TRUE(cluster.RunUntilIdle());
    EXPECT_EQ(cluster.CheckAtRest(), "");
  }

  Cluster cluster;
  Shard& source = cluster.shard(0);
};

TEST(DeletedRanges, AreMergedAndClippedAndTheirBytesAddUp) {
  DeletedRanges ranges;
  EXPECT_FALSE(ranges.Add({"x", "z"}, "x"));
  EXPECT_TRUE(ranges.Add({"a", "z"}, "bbb"));
  EXPECT_FALSE(ranges.Add({"a", "c"}, "z"));
  EXPECT_FALSE(ranges.Add({"a", "b"}, "z"));
  EXPECT_TRUE(ranges.Add({"b", "\xff"}, "\xff\xff"));
  EXPECT_TRUE(ranges.Add({"mm", "n"}, "z"));
  ranges.ClipTo("mm");
  ASSERT_EQ(ranges.size(), 2U);
  EXPECT_EQ(ranges.TakeFirst(), (store::KeyRange{"a", "c"}));
  EXPECT_EQ(ranges.TakeFirst(), (store::KeyRange{"b", "mm"}));
  EXPECT_EQ(ranges.bytes(), 0U);
}

TEST(RangeDeletes, OneThatPrecedesTheFreezeIsForwardedAsOneRecord) {
  MoveWithRanges move(MoveWithRanges::Options(), 5000);
  move.source.refs[0] = 1;
  ASSERT_TRUE(move.cluster.RunUntil([&] { return !move.source.closed.empty(); }));
  ASSERT_EQ(move.cluster.shard(1).RecordsInStore(), 5000U);
  std::uint64_t bytes = 0;
  move.cluster.tap = [&](Shard&, Send& send) {
    bytes += send.message.chunk().chunk().payload().size();
    return true;
  };
  move.source.ProposeDeletePrefix(0, "r");
  move.source.refs[0] = 0;
  move.source.FeedSource(RefsReleased{});
  move.Finish([] {});
  EXPECT_EQ(move.cluster.shard(1).RecordsInStore(), 0U);
  EXPECT_LT(bytes, 50U);
}

TEST(RangeDeletes, ThatOutrunTheForwardingAreSlowedAndTheMoveFinishes) {
  for (const std::uint64_t note_bytes : {20'000U, 20'000'000U}) {
    ClusterOptions options = MoveWithRanges::Options();
    options.source.stream.dirty_bytes = note_bytes;
    MoveWithRanges move(options, 2000);
    move.cluster.latency_min = move.cluster.latency_max = milliseconds(20);
    move.Finish([&] {
      for (int i = 0; i < 20; ++i) {
        move.source.ProposeDeletePrefix(0,
                                        "r" + std::to_string(move.cluster.random().Below(100'000)));
      }
    });
    EXPECT_GT(move.source.pauses, 0) << note_bytes;
    EXPECT_EQ(move.source.applied_controls["OPEN"], 1) << note_bytes;
  }
}

TEST(RangeDeletes, KeepLaterWritesWithSlowReadsLostNotesAndNewLeaders) {
  for (std::uint64_t seed = 1; seed <= 120 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ClusterOptions options = MoveWithRanges::Options();
    options.seed = seed;
    options.source.stream.chunk_bytes = 1;
    if (seed % 2 == 0) options.source.stream.dirty_bytes = 400;
    MoveWithRanges move(options, 30);
    Cluster& cluster = move.cluster;
    move.source.disk().SetReadLatency(Duration::zero(), milliseconds(seed % 5));
    ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.shard(1).state().incoming().empty(); }));
    Random& random = cluster.random();
    // The writes end during the copy, since later ones would cover up a wrong record.
    std::uint64_t steps = random.Below(40);
    move.Finish([&] {
      if (steps == 0) return;
      --steps;
      if (random.Chance(1, 6)) move.source.ProposeDeletePrefix(0, random.Chance(1, 2) ? "k" : "");
      for (std::uint64_t i = random.Below(4); i > 0; --i) cluster.RandomWrite(30);
      if (random.Chance(1, 20)) move.source.ChangeLeader(move.source.unapplied());
    });
  }
}

TEST(RangeDeletes, FromTheJournalSpareWhatANewLeaderHasCopiedSince) {
  MoveWithRanges move(MoveWithRanges::Options(), 5);
  const bucket::StateMachine& state = move.source.state();
  ASSERT_TRUE(move.cluster.RunUntil([&] { return !state.outgoing().empty(); }));
  move.cluster.shard(1).silent = true;
  const auto key = [](const char* name) {
    return store::DataKey(RoutingValue(0), 1, SpaceId(1), name);
  };
  const bucket::CopyPosition from{move.source.term(), key("r2"), state.applied_index()};
  move.source.ProposeDeletePrefix(0, "r");
  move.cluster.RunFor(milliseconds(10));
  Copier copier(state, move.source.store(), state.outgoing().begin()->second, from, 1U << 20U);
  move.source.ProposePut(0, "r3", "later");
  move.cluster.RunFor(milliseconds(10));
  copier.NoteKey(key("r3"));
  for (int i = 0; i < 10; ++i) {
    const Copier::Step step = copier.Advance({.limits = {}, .copy = true, .round = true}).value();
    if (!step.read) continue;
    step.read();
    copier.OnRead();
  }
  ASSERT_EQ(copier.ready().size(), 1U);
  v1::ChunkPayload sent;
  ASSERT_TRUE(sent.ParseFromString(copier.TakeReady().piece.payload));
  ASSERT_EQ(sent.records_size(), 2);
  EXPECT_EQ(sent.records(0).key(), key("r3"));
  EXPECT_EQ(sent.records(1).key(), key("r"));
  EXPECT_EQ(sent.records(1).range_end(), key("r2"));
}

TEST(RangeDeletes, NeverReachATargetInAnOlderFormat) {
  ClusterOptions options = MoveWithRanges::Options();
  options.format = kMutateFormat - 1;
  MoveWithRanges move(options, 5000);
  Shard& target = move.cluster.shard(1);
  ASSERT_TRUE(move.cluster.RunUntil([&] { return target.applied_controls["CHUNK"] > 0; }));
  v1::Control raise;
  raise.mutable_bump()->set_version(kMutateFormat);
  move.source.Propose(raise);
  move.source.ProposeDeletePrefix(0, "r0");
  ASSERT_TRUE(move.cluster.RunUntilIdle());
  EXPECT_EQ(move.source.finished.at(1).reason(), Reason::kFormatTooOld);
  EXPECT_EQ(target.refused_controls["CHUNK"], 0);
  EXPECT_EQ(move.source.RecordsInStore(), 4999U);
  EXPECT_EQ(move.cluster.CheckAtRest(), "");
}

}  // namespace
}  // namespace etalon::transfer::testing
