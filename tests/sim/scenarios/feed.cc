// What the change feed meets in no other scenario. The seed selects one of the stories.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/feed/feed_workload.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/cluster_steps.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/splitting.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kFeedConsumer[] = "index";

class FeedStories : private ClusterSteps {
 public:
  struct Story {
    bool (FeedStories::*play)();
    bool loses_disks = false;
  };
  static Story StoryOf(std::uint64_t seed) {
    const std::array<Story, 8> stories = {{{&FeedStories::StopAShard},
                                           {&FeedStories::MoveBackAndForth},
                                           {&FeedStories::TrimEarly},
                                           {&FeedStories::ScaleWithAConsumer},
                                           {&FeedStories::ScaleWhileStopped},
                                           {&FeedStories::RollBackWrites, true},
                                           {&FeedStories::RollBackAVisit, true},
                                           {&FeedStories::SwitchAndReset}}};
    return stories[seed % stories.size()];
  }

  FeedStories(Cluster& cluster, CheckedRun& run)
      : ClusterSteps(cluster, run, run.feed()->writes()) {}

  // Streams start during moves, and a split doubles the modulus.
  bool MoveBackAndForth() {
    StartFaults();
    if (!KeepMoving(seconds(5)) || !Gather(0, 1)) return false;
    return SplitUntilCommitted(cluster_, run_, chaos_, 0, 0) && KeepMoving(seconds(4));
  }

  bool TrimEarly() {
    feed_.losses().AllowTrims();
    const v1::ChangeFeed ample = cluster_.topology().changes();
    if (random_.Chance(1, 2)) {
      changes().set_max_bytes(1000 + random_.Below(8000));
    } else {
      changes().set_retention_seconds(1 + random_.Below(3));
    }
    if (!Publish()) return false;
    StartFaults();
    if (!KeepMoving(seconds(6)) || !StopReaders()) return false;
    chaos_.Relent();
    if (!KeepMoving(seconds(5))) return false;
    feed_.SetMode(FeedReader::Mode::kErratic);
    if (!KeepMoving(seconds(2))) return false;
    const auto trimmed = [this](int shard) {
      const bucket::StateMachine* state = cluster_.LeaderState(shard);
      return state != nullptr && state->journal().start().index() > 0;
    };
    if (!Repeat("no journal is trimmed",
                [&] { return std::ranges::any_of(cluster_.shards(), trimmed); })) {
      return false;
    }
    changes() = ample;
    return Publish();
  }

  // The retired shard stays until the consumer has read it, so the consumer never scans again.
  bool ScaleWithAConsumer() {
    changes().add_consumers(kFeedConsumer);
    if (!Publish()) return false;
    run_.WatchChanges({.writes = {.keys = 2}, .key_watchers = 0, .consumer = kFeedConsumer});
    FeedWorkload& consumer = *run_.feed();
    StartFaults();
    if (!AddShard() || !AddAndRemoveABlankShard() || !StopReaders(consumer)) return false;
    const int victim = cluster_.shards()[random_.Below(cluster_.shards().size())];
    if (!Retire(victim) || !run_.For(seconds(1))) return false;
    if (!IsAwaiting(victim)) return run_.Fail("a retired shard does not wait for its consumer");
    consumer.SetMode(FeedReader::Mode::kErratic);
    return Repeat("a consumer never confirms", [&] { return !IsAwaiting(victim); }) &&
           Remove(victim) && KeepMoving(seconds(1));
  }

  // A shard comes, and may go again, between two responses of every reader.
  bool ScaleWhileStopped() {
    if (!KeepMoving(seconds(1)) || !StopReaders() || !AddShard()) return false;
    const int added = cluster_.shards().back();
    if (world_.seed() / 8 % 2 == 0 && (!Retire(added) || !Remove(added))) return false;
    feed_.SetMode(FeedReader::Mode::kErratic);
    StartFaults();
    return KeepMoving(seconds(3));
  }

  // No bucket moves in the lost part of the log, so only the cursors reveal the rollback.
  bool RollBackWrites() {
    if (!KeepMoving(seconds(1)) || !Settle()) return false;
    const int victim = OwnerOf(0);
    TakeSnapshots(victim);
    if (!run_.For(seconds(3))) return false;
    RollBack();
    return run_.For(seconds(6)) && EndRewrite();
  }

  // A bucket came and left in the lost part of the log, which no reader has reached.
  bool RollBackAVisit() {
    if (!KeepMoving(seconds(1)) || !Settle() || !StopReaders()) return false;
    const int home = OwnerOf(0);
    const int victim = (home + 1) % 3;
    if (!run_.For(seconds(1))) return false;
    TakeSnapshots(victim);
    for (const int target : {victim, random_.Chance(1, 2) ? home : (home + 2) % 3}) {
      if (!MoveKey(0, target) || !run_.For(seconds(1))) return false;
    }
    if (!Settle()) return false;
    RollBack();
    if (!run_.For(milliseconds(random_.Below(4000)))) return false;
    feed_.SetMode(FeedReader::Mode::kErratic);
    return run_.For(seconds(6)) && EndRewrite();
  }

  // Readers keep their tokens while the feed is off.
  bool SwitchAndReset() {
    feed_.losses().AllowSwitch();
    StartFaults();
    if (!KeepMoving(seconds(2)) || (random_.Chance(1, 2) && !StopReaders())) return false;
    const v1::ChangeFeed feed = cluster_.topology().changes();
    cluster_.mutable_topology().clear_changes();
    if (!Publish() || !KeepMoving(milliseconds(random_.Below(1500)))) return false;
    changes() = feed;
    if (!Publish()) return false;
    feed_.SetMode(FeedReader::Mode::kErratic);
    if (!KeepMoving(seconds(3))) return false;
    chaos_.Relent();
    if (!feed_.CatchUp(kLimit)) return run_.Fail(feed_.failures().front());
    return ResetJournals();
  }

  // The readers resume without the shard, name it, and receive the events of all others.
  bool StopAShard() {
    if (!KeepMoving(seconds(2)) || !Settle()) return false;
    if (!feed_.CatchUp(kLimit)) return run_.Fail(feed_.failures().front());
    const int victim = OwnerOf(0);
    std::vector<std::size_t> keys;
    for (std::size_t key = 0; key < feed_.writes().keys().size(); ++key) {
      if (OwnerOf(key) != victim) keys.push_back(key);
    }
    // They must have passed the last arrival from the victim, even if no event has followed it.
    if (!run_.For(seconds(6))) return false;
    for (const NodeName& name : cluster_.StoragesOf(victim)) {
      random_.Chance(1, 2) ? cluster_.Crash(name) : world_.net().Isolate(name);
    }
    feed_.writes().Start();
    for (int round = 0; round < 3; ++round) {
      for (FeedReader& reader : feed_.readers()) {
        if (random_.Chance(1, 3)) reader.Reconnect();
      }
      if (!run_.For(seconds(1)) || !AwaitEvents(keys)) return false;
    }
    const std::vector<std::string> expected = {fmt::format("shard-{}", victim)};
    return run_.Until([&] { return feed_.readers().front().unavailable_shards() == expected; },
                      seconds(40), "a stream does not name the shard that it cannot read");
  }

  void End() { chaos_.Relent(); }

 private:
  bool StopReaders() { return StopReaders(feed_); }
  bool StopReaders(FeedWorkload& feed) {
    feed.SetMode(FeedReader::Mode::kSteady);
    const auto started = [&] { return std::ranges::all_of(feed.readers(), &FeedReader::started); };
    if (!Repeat("a stream does not start", started)) return false;
    feed.SetMode(FeedReader::Mode::kStopped);
    return true;
  }

  void RollBack() {
    feed_.ExpectRollback();
    RestoreSnapshots();
  }

  // Once the readers have noticed the loss, it excuses nothing more.
  bool EndRewrite() {
    feed_.Stop();
    if (!run_.For(seconds(20))) return false;
    if (!feed_.CatchUp(kLimit)) return run_.Fail(feed_.failures().front());
    feed_.losses().SetRewritten(false);
    feed_.Start();
    return KeepMoving(seconds(2));
  }

  // As `etalonctl changes reset` does.
  bool ResetJournals() {
    feed_.losses().SetRewritten(true);
    const FeedReader::Counts before = feed_.counts();
    for (const int shard : cluster_.shards()) {
      if (!ResetJournal(shard)) return false;
    }
    const auto all_failed = [&] {
      const FeedReader::Counts& now = feed_.counts();
      return now.changed + now.expired >= before.changed + before.expired + feed_.readers().size();
    };
    return run_.Until(all_failed, kLimit, "a stream survives a reset") && EndRewrite();
  }

  bool AwaitEvents(const std::vector<std::size_t>& keys) {
    const std::vector<LinkedWrites::Key> written = feed_.writes().keys();
    const auto received = [&](const FeedReader& reader) {
      return std::ranges::all_of(
          keys, [&](std::size_t key) { return reader.HasReached(key, written[key].acknowledged); });
    };
    return run_.Until([&] { return std::ranges::all_of(feed_.readers(), received); }, seconds(2),
                      "an unreadable shard delays the events of another");
  }

  FeedWorkload& feed_ = *run_.feed();
};

}  // namespace

Outcome RunFeed(SimWorld& world) {
  const FeedStories::Story story = FeedStories::StoryOf(world.seed());
  ClusterOptions options;
  options.bucket_count = 6;
  options.drift_ppm = RoughClocks(world);
  if (world.random().Chance(1, 4)) options.replicas = 1;
  TakeRarePaths(world, &options.node);
  Cluster cluster(world, options);
  cluster.TurnFeedOn();
  LinkedWrites::Declare(&cluster.mutable_topology(), &cluster.settings());
  if (!cluster.Form(seconds(30))) return Failed("the collection does not bootstrap");
  CheckedRun run(cluster, story.loses_disks ? CheckedRun::Disks::kLossy : CheckedRun::Disks::kKept);
  run.WatchChanges({.writes = {.keys = 9, .pause = milliseconds(250), .declared = true},
                    .key_watchers = 4,
                    .restarting_watchers = 2});
  FeedStories stories(cluster, run);
  if ((stories.*story.play)()) {
    stories.End();
    (void)run.Conclude();
  }
  return run.Result("");
}

}  // namespace etalon::sim
