// What the change feed meets in no other scenario. The seed selects one of the stories.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/checkers/invariants.h"
#include "sim/feed/feed_workload.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/splitting.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kFeedConsumer[] = "index";
constexpr Duration kFeedStepLimit = seconds(60);

class FeedStories {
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

  FeedStories(Cluster& cluster, CheckedRun& run) : cluster_(cluster), run_(run) {}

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
    RollBack(victim);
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
    RollBack(victim);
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
    if (!feed_.CatchUp(kFeedStepLimit)) return run_.Fail(feed_.failures().front());
    return ResetJournals();
  }

  // The readers resume without the shard, name it, and receive the events of all others.
  bool StopAShard() {
    if (!KeepMoving(seconds(2)) || !Settle()) return false;
    if (!feed_.CatchUp(kFeedStepLimit)) return run_.Fail(feed_.failures().front());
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
  v1::ChangeFeed& changes() { return *cluster_.mutable_topology().mutable_changes(); }

  void StartFaults() {
    if (random_.Chance(1, 3)) return;
    RoughNetwork(world_);
    chaos_.Start();
  }

  bool Publish() {
    return cluster_.ApplyTopology(kFeedStepLimit) || run_.Fail("a topology cannot be applied");
  }

  bool KeepMoving(Duration duration) {
    for (const SteadyTime end = world_.now() + duration; world_.now() < end;) {
      if (const auto move = PickMove(cluster_); move && world_.Act("move")) Order(cluster_, *move);
      if (!run_.For(milliseconds(20 + random_.Below(300)))) return false;
    }
    return true;
  }

  // An order that has not opened its transfer yet would not show.
  bool Settle() {
    std::string why;
    const auto settled = Every(world_, milliseconds(20), [&] { return IsSettled(cluster_, &why); });
    return run_.For(seconds(1)) && run_.Until(settled, kFeedStepLimit, "the moves do not end");
  }

  // -1 while the key's bucket is not writable.
  int OwnerOf(std::size_t key) {
    const RoutingValue value(RoutingValueOfKey(feed_.writes().keys()[key].sharding_key));
    for (const int shard : cluster_.shards()) {
      const bucket::StateMachine* state = cluster_.LeaderState(shard);
      if (state != nullptr && state->CheckWrite(value, Epoch()).ok()) return shard;
    }
    return -1;
  }

  // Repeats `step` until it returns true. The faults end after a while.
  template <class Step>
  bool Repeat(const char* failure, Step step) {
    for (const SteadyTime start = world_.now(); !step();) {
      if (world_.now() > start + seconds(10)) chaos_.Relent();
      if (world_.now() > start + 2 * kFeedStepLimit) return run_.Fail(failure);
      if (!run_.For(milliseconds(200))) return false;
    }
    return true;
  }

  bool MoveKey(std::size_t key, int target) {
    const RoutingValue value(RoutingValueOfKey(feed_.writes().keys()[key].sharding_key));
    return Repeat("a bucket cannot be moved", [&] {
      const int owner = OwnerOf(key);
      if (owner < 0 || owner == target) return owner == target;
      const bucket::StateMachine& state = *cluster_.LeaderState(owner);
      Order(cluster_, {owner, target, state.BucketAt(value), state.level(), {}});
      return false;
    });
  }

  // Leaves the shard with this many buckets, and no transfers.
  bool Gather(int shard, std::size_t buckets) {
    const std::vector<int>& shards = cluster_.shards();
    return Repeat("a shard does not reach its number of buckets", [&] {
      const bucket::StateMachine* state = cluster_.LeaderState(shard);
      if (state == nullptr || !state->incoming().empty() || !state->outgoing().empty())
        return false;
      const std::size_t rows = state->rows().size();
      const int peer = shards[random_.Below(shards.size())];
      if (rows == buckets || peer == shard) return rows == buckets;
      const auto move =
          rows > buckets ? PickMove(cluster_, shard, peer) : PickMove(cluster_, peer, shard);
      if (move) Order(cluster_, *move);
      return false;
    });
  }

  bool StopReaders() { return StopReaders(feed_); }
  bool StopReaders(FeedWorkload& feed) {
    feed.SetMode(FeedReader::Mode::kSteady);
    const auto started = [&] { return std::ranges::all_of(feed.readers(), &FeedReader::started); };
    if (!Repeat("a stream does not start", started)) return false;
    feed.SetMode(FeedReader::Mode::kStopped);
    return true;
  }

  // It receives buckets and passes some on before the topology says that it is created.
  bool AddShard() {
    if (!cluster_.AddShard(kFeedStepLimit)) return run_.Fail("a shard cannot be added");
    if (!KeepMoving(seconds(2))) return false;
    if (!MoveKey(0, cluster_.shards().back()) || !run_.For(seconds(1))) return false;
    cluster_.mutable_topology().mutable_shards()->rbegin()->set_state(v1::SHARD_NORMAL);
    return Publish();
  }

  bool AddAndRemoveABlankShard() {
    v1::Topology& topology = cluster_.mutable_topology();
    v1::ShardInfo& blank = *topology.add_shards();
    blank.set_name("blank");
    blank.set_uid(Cluster::Uid(99).value());
    blank.add_replicas()->set_name("blank-0");
    blank.mutable_replicas(0)->set_address("blank-0");
    if (!Publish() || !KeepMoving(seconds(1))) return false;
    topology.mutable_shards()->RemoveLast();
    topology.add_removed_shards(Cluster::Uid(99).value());
    changes().set_blank_removals(changes().blank_removals() + 1);
    return Publish();
  }

  bool Retire(int shard) {
    v1::AdminRequest request;
    request.mutable_retire();
    return Repeat("an empty shard does not retire", [&] {
      return Gather(shard, 0) && cluster_.AdminUntilOk(shard, request, seconds(1));
    });
  }

  bool IsAwaiting(int shard) {
    v1::AdminRequest request;
    request.mutable_info();
    const auto response = cluster_.AskShard(shard, request, kFeedStepLimit);
    // Only a leader reports its journal.
    return !response || !response->info().retired() || !response->info().has_journal() ||
           !response->info().journal().awaited().empty();
  }

  bool Remove(int shard) {
    const std::uint64_t uid = Cluster::Uid(shard).value();
    auto& shards = *cluster_.mutable_topology().mutable_shards();
    shards.erase(std::ranges::find(shards, uid, &v1::ShardInfo::uid));
    cluster_.mutable_topology().add_removed_shards(uid);
    auto& weights = *cluster_.settings().mutable_shards();
    weights.erase(std::ranges::find(weights, uid, &v1::ShardSettings::uid));
    if (!Publish()) return false;
    cluster_.DeleteShard(shard);
    return cluster_.ApplySettings(kFeedStepLimit) || run_.Fail("settings cannot be applied");
  }

  void TakeSnapshots(int shard) {
    for (const NodeName& name : cluster_.StoragesOf(shard)) {
      snapshots_[name] = world_.disk(name).Snapshot();
    }
  }

  void RollBack(int shard) {
    feed_.ExpectRollback();
    for (const NodeName& name : cluster_.StoragesOf(shard)) cluster_.Crash(name);
    for (const auto& [name, snapshot] : snapshots_) cluster_.RollBack(name, snapshot);
  }

  // Once the readers have noticed the loss, it excuses nothing more.
  bool EndRewrite() {
    feed_.Stop();
    if (!run_.For(seconds(20))) return false;
    if (!feed_.CatchUp(kFeedStepLimit)) return run_.Fail(feed_.failures().front());
    feed_.losses().SetRewritten(false);
    feed_.Start();
    return KeepMoving(seconds(2));
  }

  // As `etalonctl changes reset` does.
  bool ResetJournals() {
    feed_.losses().SetRewritten(true);
    const FeedReader::Counts before = feed_.counts();
    for (const int shard : cluster_.shards()) {
      v1::AdminRequest request;
      request.mutable_reset_journal()->set_shard(Cluster::Uid(shard).value());
      if (!cluster_.AdminUntilOk(shard, request, kFeedStepLimit)) return run_.Fail("a reset fails");
    }
    const auto all_failed = [&] {
      const FeedReader::Counts& now = feed_.counts();
      return now.changed + now.expired >= before.changed + before.expired + feed_.readers().size();
    };
    return run_.Until(all_failed, kFeedStepLimit, "a stream survives a reset") && EndRewrite();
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

  Cluster& cluster_;
  CheckedRun& run_;
  SimWorld& world_ = cluster_.world();
  Random& random_ = world_.random();
  FeedWorkload& feed_ = *run_.feed();
  Chaos chaos_{cluster_, seconds(1)};
  std::map<NodeName, Platter::Names> snapshots_;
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
