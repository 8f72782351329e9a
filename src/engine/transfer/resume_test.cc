// A transfer finishes at any write rate, and continues after either side changes its leader.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "engine/bucket/forward_journal.h"
#include "engine/transfer/testing/cluster.h"

namespace etalon::transfer::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Moves bucket 1, which holds 4 MB, from shard 0 to shard 1.
class LargeMove {
 public:
  static constexpr int kRecords = 4000;
  static constexpr std::size_t kValueBytes = 1000;
  static constexpr std::uint64_t kBytes = kRecords * kValueBytes;

  // At this rate the copy takes four seconds.
  static ClusterOptions Options(std::uint32_t format = kMaxFormat) {
    ClusterOptions options;
    options.shards = 2;
    options.bucket_count = 4;
    options.format = format;
    options.settings.set_max_transfer_bytes_per_second(kBytes / 4);
    options.source.trim_every = milliseconds(100);
    options.source.bytes_per_waiting_second = kBytes / 100;
    return options;
  }

  explicit LargeMove(ClusterOptions options = Options()) : cluster(std::move(options)) {
    cluster.Fill(0, 1, kRecords, kValueBytes);
    cluster.tap = [this](Shard&, Send& send) {
      sent_bytes += send.message.chunk().chunk().payload().size();
      return true;
    };
    source.Move(Cluster::Uid(1), {1});
  }

  // Writes or deletes `count` random keys every `period`, as far as the source admits writes. Half
  // of the keys are new.
  void Write(int count, Duration period) {
    if (!cluster.Owns(0, 1) && source.state().outgoing().empty()) return;
    for (int i = 0; i < count && source.paused.empty() && source.held.empty(); ++i) {
      const std::string key =
          "r" + std::to_string(cluster.random().Below(std::uint64_t{2} * kRecords));
      const std::string value = cluster.random().Chance(1, 4)
                                    ? ""
                                    : std::to_string(++writes) + std::string(written_bytes, 'w');
      const auto done = [this, key, value](const Status& status) {
        if (!status.ok()) return;
        cluster.truth.erase({1, key});
        if (value.empty()) return;
        cluster.truth[{1, key}] = value;
        ++accepted_puts;
      };
      value.empty() ? source.ProposeDelete(1, key, done)
                    : source.ProposePut(1, key, value, writes, done);
    }
    cluster.After(period, [this, count, period] { Write(count, period); });
  }

  void ExpectFinishesWithoutRestart() {
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Owns(1, 1); }));
    ASSERT_TRUE(cluster.RunUntilIdle());
    EXPECT_EQ(cluster.CheckAtRest(), "");
    EXPECT_EQ(source.applied_controls["OPEN"], 1);
    EXPECT_EQ(target.state().live_request_ids(), accepted_puts);
  }

  std::size_t JournaledKeys(const TransferId& id) {
    return bucket::ForwardJournal::Read(*source.store().NewSnapshot(), id, LogIndex(),
                                        source.state().applied_index(), 1 << 30)
        ->keys.size();
  }

  Cluster cluster;
  Shard& source = cluster.shard(0);
  Shard& target = cluster.shard(1);
  std::size_t written_bytes = 900;  // Of each value.
  std::uint64_t writes = 0;
  std::uint64_t sent_bytes = 0;
  std::size_t accepted_puts = 0;  // Each has a request ID.
};

TEST(Copying, TransfersToOneShardCopyOneAfterAnother) {
  ClusterOptions options = LargeMove::Options();
  options.settings.clear_max_transfer_bytes_per_second();
  options.source.stream.chunk_bytes = 16 << 10;
  options.source.stream.window_bytes = 32 << 10;
  LargeMove move(options);
  move.cluster.Fill(0, 0, LargeMove::kRecords, LargeMove::kValueBytes);
  move.source.Move(Cluster::Uid(1), {0});
  ASSERT_TRUE(move.cluster.RunUntil([&] { return move.cluster.Owns(1, 1); }));
  EXPECT_LT(move.sent_bytes, LargeMove::kBytes * 3 / 2);
  ASSERT_TRUE(move.cluster.RunUntil([&] { return move.cluster.Owns(1, 0); }));
}

TEST(Copying, ATransferThatWaitsForAnOlderOneIsNotTakenForStuck) {
  ClusterOptions options = LargeMove::Options();
  options.settings.set_max_transfer_bytes_per_second(LargeMove::kBytes / 100);
  options.source.stream.chunk_bytes = 16 << 10;
  LargeMove move(options);
  move.cluster.Fill(0, 0, LargeMove::kRecords, LargeMove::kValueBytes);
  move.source.Move(Cluster::Uid(1), {0});
  EXPECT_FALSE(move.cluster.RunUntil([&] { return !move.target.alerts.empty(); }, seconds(60)));
}

TEST(Forwarding, BelowFormat3WritersAreSlowedBeforeTheNotesOverflow) {
  ClusterOptions options = LargeMove::Options(kFirstFormat);
  options.source.stream.chunk_bytes = 16 << 10;
  options.source.stream.window_bytes = 32 << 10;
  options.source.stream.dirty_bytes = 300 << 10;
  LargeMove move(options);
  move.cluster.latency_min = move.cluster.latency_max = milliseconds(10);
  move.Write(15, milliseconds(5));
  move.ExpectFinishesWithoutRestart();
}

TEST(Forwarding, WritersThatOutrunTheCopyAreSlowedAndItFinishes) {
  for (const std::uint32_t format : {kFirstFormat, kMaxFormat}) {
    ClusterOptions options = LargeMove::Options(format);
    options.source.stream.chunk_bytes = 16 << 10;
    options.source.stream.window_bytes = 32 << 10;
    LargeMove move(options);
    move.cluster.latency_min = move.cluster.latency_max = milliseconds(10);  // About 1.5 MB/s.
    move.Write(50, milliseconds(5));                                         // About 7 MB/s.
    move.ExpectFinishesWithoutRestart();
    EXPECT_GT(move.source.pauses, 0);
  }
}

TEST(Forwarding, ItFinishesThoughFastWritersOverflowTheNotes) {
  ClusterOptions options = LargeMove::Options();
  options.source.stream.chunk_bytes = 16 << 10;
  options.source.stream.window_bytes = 32 << 10;
  options.source.stream.dirty_bytes = 100 << 10;
  LargeMove move(options);
  move.cluster.latency_min = move.cluster.latency_max = milliseconds(10);
  move.Write(50, milliseconds(5));
  move.ExpectFinishesWithoutRestart();
}

TEST(Forwarding, TheLastRoundFitsTheTargetsQueueAtAnyFreezeSetting) {
  ClusterOptions options = LargeMove::Options();
  options.settings.set_max_freeze_millis(10'000);
  options.settings.clear_max_transfer_bytes_per_second();
  LargeMove move(options);
  move.cluster.latency_min = move.cluster.latency_max = milliseconds(100);
  std::uint64_t frozen_bytes = 0;
  std::uint64_t highest = 0;  // Chunks that are sent again do not count.
  move.cluster.tap = [&](Shard&, Send& send) {
    const v1::Chunk& chunk = send.message.chunk().chunk();
    if (chunk.number() <= highest) return true;
    highest = chunk.number();
    if (!move.source.held.empty()) frozen_bytes += chunk.payload().size();
    return true;
  };
  move.written_bytes = 100'000;
  move.Write(1, milliseconds(5));
  move.ExpectFinishesWithoutRestart();
  EXPECT_LT(frozen_bytes, options.target.queue_bytes * 3 / 4);
}

TEST(Forwarding, TheRateLimitDoesNotApplyToItSoWritersAreNotSlowed) {
  LargeMove move;
  move.Write(50, milliseconds(5));
  const SteadyTime start = move.cluster.now();
  move.ExpectFinishesWithoutRestart();
  EXPECT_GT(move.sent_bytes, 3 * LargeMove::kBytes);
  EXPECT_LT(move.cluster.now() - start, seconds(12));
  EXPECT_EQ(move.source.pauses, 0);
}

TEST(Forwarding, WritesDuringASlowReadAreNotMissed) {
  LargeMove move;
  move.source.disk().SetReadLatency(milliseconds(20), milliseconds(100));
  move.Write(5, milliseconds(5));
  move.ExpectFinishesWithoutRestart();
}

TEST(Forwarding, TheJournalIsTrimmedAndEndsWithTheTransfer) {
  LargeMove move;
  move.Write(5, milliseconds(5));
  move.cluster.RunFor(seconds(3));
  const TransferId id = move.source.state().outgoing().begin()->first;
  EXPECT_GT(move.JournaledKeys(id), 0U);
  EXPECT_LT(move.JournaledKeys(id), move.writes / 4);
  move.ExpectFinishesWithoutRestart();
  EXPECT_EQ(move.JournaledKeys(id), 0U);
}

TEST(Forwarding, ShowsBytesAndTimeLeft) {
  ClusterOptions options = LargeMove::Options();
  options.source.stream.chunk_bytes = 64 << 10;
  LargeMove move(options);
  move.cluster.RunFor(seconds(1));
  const v1::TransferInfo info = move.source.source().Describe(move.cluster.now()).at(0);
  EXPECT_NEAR(static_cast<double>(info.bytes()), 0.25 * LargeMove::kBytes,
              0.05 * LargeMove::kBytes);
  EXPECT_NEAR(static_cast<double>(info.bytes_left()), 0.75 * LargeMove::kBytes,
              0.05 * LargeMove::kBytes);
  EXPECT_NEAR(static_cast<double>(info.eta_millis()), 3000, 500);
}

TEST(Resuming, ANewLeaderOfEitherSideCopiesNothingAgain) {
  LargeMove move;
  move.Write(1, milliseconds(10));
  for (int i = 0; i < 6; ++i) {
    move.cluster.RunFor(milliseconds(500));
    Shard& shard = i % 2 == 0 ? move.source : move.target;
    shard.ChangeLeader(shard.unapplied());
  }
  move.ExpectFinishesWithoutRestart();
  EXPECT_EQ(move.target.applied_controls["RESUME"], 3);
  EXPECT_LT(move.sent_bytes, LargeMove::kBytes * 3 / 2);
}

TEST(Resuming, AnAbsentTargetSlowsNoWriterAndOverflowsNothing) {
  ClusterOptions options = LargeMove::Options();
  options.source.stream.dirty_bytes = 16 << 10;
  LargeMove move(options);
  move.Write(2, milliseconds(10));
  move.cluster.RunFor(seconds(3));
  move.target.silent = true;
  move.cluster.RunFor(seconds(1));
  const int pauses = move.source.pauses;
  move.cluster.RunFor(seconds(30));
  EXPECT_TRUE(move.source.paused.empty());
  EXPECT_EQ(move.source.pauses, pauses);
  move.target.silent = false;
  move.ExpectFinishesWithoutRestart();
}

TEST(Resuming, TheFreezeOfALargeTransferOutwaitsAnElectionAtTheTarget) {
  ClusterOptions options = LargeMove::Options();
  options.source.bytes_per_waiting_second = LargeMove::kBytes / 1000;
  LargeMove move(options);
  move.Write(1, milliseconds(10));
  ASSERT_TRUE(move.cluster.RunUntil([&] { return !move.source.held.empty(); }));
  move.target.silent = true;
  move.cluster.RunFor(seconds(2));
  move.target.silent = false;
  move.target.ChangeLeader(0);
  move.ExpectFinishesWithoutRestart();
}

// Runs until SENDING is applied, with writes in the last round. From then on, chunks are lost.
void FreezeAndLoseChunks(LargeMove& move) {
  move.Write(5, milliseconds(1));
  move.cluster.tap = [&move](Shard&, Send& send) {
    return !send.message.has_chunk() || move.source.applied_controls["SENDING"] == 0;
  };
  ASSERT_TRUE(move.cluster.RunUntil([&] { return move.source.applied_controls["SENDING"] > 0; }));
}

TEST(Resuming, ANewLeaderFinishesAFreezeWithOnlyTheLatestWritesAndResults) {
  LargeMove move;
  move.written_bytes = 10;
  FreezeAndLoseChunks(move);
  ASSERT_LT(move.target.state().live_request_ids(), move.source.state().live_request_ids());
  move.source.ChangeLeader(move.source.unapplied());
  std::uint64_t resent_bytes = 0;
  bool held = true;
  move.cluster.tap = [&](Shard&, Send& send) {
    resent_bytes += send.message.chunk().chunk().payload().size();
    if (send.message.has_chunk()) held = held && !move.source.held.empty();
    return true;
  };
  move.ExpectFinishesWithoutRestart();
  EXPECT_TRUE(held);
  EXPECT_LT(resent_bytes, 5 * move.accepted_puts) << "a result takes more than 20 bytes";
}

TEST(Resuming, NoResultIsLostIfTheLeaderChangesTwiceInOneFreeze) {
  LargeMove move;
  move.written_bytes = 10;
  FreezeAndLoseChunks(move);
  move.source.ChangeLeader(move.source.unapplied());
  int chunks = 0;
  move.cluster.tap = [&](Shard&, Send& send) { return !send.message.has_chunk() || ++chunks == 1; };
  move.cluster.RunFor(milliseconds(100));
  ASSERT_GT(chunks, 1);
  move.source.ChangeLeader(move.source.unapplied());
  move.cluster.tap = {};
  move.ExpectFinishesWithoutRestart();
}

TEST(Resuming, ANewLeaderCommitsAFreezeThatTheTargetHasPrepared) {
  LargeMove move;
  move.Write(1, milliseconds(10));
  bool prepared = false;
  move.cluster.tap = [&](Shard&, Send& send) {
    prepared = prepared || send.message.progress().state() == v1::Progress::PREPARED;
    return !prepared;
  };
  ASSERT_TRUE(move.cluster.RunUntil([&] { return prepared; }));
  move.source.ChangeLeader(0);
  move.cluster.tap = {};
  move.ExpectFinishesWithoutRestart();
}

TEST(Resuming, ANewLeaderEndsAFreezeWhoseTargetStaysAway) {
  LargeMove move;
  FreezeAndLoseChunks(move);
  move.target.silent = true;
  move.source.ChangeLeader(move.source.unapplied());
  move.cluster.RunFor(SourceOptions().max_freeze_timeout + milliseconds(100));
  EXPECT_TRUE(move.source.held.empty());
  EXPECT_EQ(move.source.applied_controls["ABORT"], 1);
}

TEST(Resuming, ATargetThatStaysAwayIsGivenUp) {
  LargeMove move;
  move.cluster.RunFor(seconds(2));
  move.target.silent = true;
  ASSERT_TRUE(move.cluster.RunUntil([&] { return move.source.Idle(); }, seconds(100)));
  EXPECT_EQ(move.source.applied_controls["ABORT"], 1);
}

TEST(Resuming, ChunksOfTheOldLeaderAreNotApplied) {
  LargeMove move;
  move.Write(5, milliseconds(5));
  move.cluster.RunFor(seconds(1));
  std::vector<v1::Chunk> delayed;
  move.cluster.tap = [&](Shard&, Send& send) {
    if (send.message.has_chunk()) delayed.push_back(send.message.chunk().chunk());
    return !send.message.has_chunk();
  };
  move.cluster.RunFor(milliseconds(100));
  ASSERT_FALSE(delayed.empty());
  move.source.ChangeLeader(move.source.unapplied());
  ASSERT_TRUE(move.cluster.RunUntil([&] { return move.target.applied_controls["RESUME"] > 0; }));
  v1::Control control;
  *control.mutable_chunk() = delayed.front();
  move.target.Propose(control);
  move.cluster.RunFor(milliseconds(10));
  EXPECT_EQ(move.target.refused_controls["CHUNK"], 1);
  move.cluster.tap = {};
  move.ExpectFinishesWithoutRestart();
}

TEST(Resuming, IsNotTriedBelowFormat3) {
  LargeMove move(LargeMove::Options(kShardingKeyFormat));
  move.cluster.tap = [](Shard&, Send& send) {
    EXPECT_FALSE(send.message.chunk().chunk().has_position());
    return true;
  };
  move.Write(1, milliseconds(10));
  move.cluster.RunFor(seconds(3));
  EXPECT_EQ(move.JournaledKeys(move.source.state().outgoing().begin()->first), 0U);
  move.source.ChangeLeader(move.source.unapplied());
  move.cluster.RunFor(seconds(5));
  EXPECT_EQ(move.source.applied_controls["ABORT"], 1);
  EXPECT_EQ(move.source.applied_controls["FORWARDED"], 0);
  EXPECT_EQ(move.target.applied_controls["RESUME"], 0);
}

}  // namespace
}  // namespace etalon::transfer::testing
