// Reports of similar systems, replayed on whole collections: tests/known-faults.md has the list.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "proto/wire.h"
#include "sim/checkers/invariants.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/run.h"
#include "sim/workloads/chains.h"
#include "sim/workloads/maps.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class PublicFaults : public ::testing::Test {
 protected:
  PublicFaults() : world(23) {}
  void Form(const ClusterOptions& options) {
    cluster = std::make_unique<Cluster>(world, options);
    ASSERT_TRUE(cluster->Form(seconds(30)));
  }
  void FormTwo() { Form({.shards = 2, .shards_with_buckets = 2}); }

  // Moves a bucket, ordering it again and again as long as it is refused.
  bool MoveOne(int from, int to, Duration limit) {
    const auto move = PickMove(*cluster, from, to);
    if (!move) return false;
    const auto moved = [&] {
      const auto* source = cluster->LeaderState(from);
      const auto* target = cluster->LeaderState(to);
      if (source == nullptr || target == nullptr) return false;
      const std::optional<bucket::Row> row = target->FindRow(move->bucket);
      return row && bucket::IsWritable(row->status) && !source->FindRow(move->bucket);
    };
    for (const SteadyTime end = world.now() + limit; world.now() < end;) {
      Order(*cluster, *move);
      if (world.RunUntil(moved, milliseconds(500))) return true;
    }
    return false;
  }
  bool HasAnotherLeader(int shard, const NodeName& before) {
    return world.RunUntil(
        [&] {
          const auto now = cluster->LeaderOf(shard);
          return now && *now != before;
        },
        seconds(20));
  }
  NodeName Follower(int shard) {
    const NodeName leader = *cluster->LeaderOf(shard);
    for (const NodeName& name : cluster->StoragesOf(shard)) {
      if (name != leader && cluster->IsUp(name)) return name;
    }
    return "";
  }
  void CutFromItsShard(const NodeName& name) {
    for (const NodeName& other : cluster->StoragesOf(cluster->ShardOf(name)))
      if (other != name) world.net().Cut(name, other);
  }

  // By the explicit command, above the terms that are known.
  void GoOnAlone(const NodeName& name) {
    const NodeName before = *cluster->LeaderOf(0);
    v1::AdminRequest request;
    request.mutable_recover()->set_shard(Cluster::Uid(0).value());
    request.mutable_recover()->set_member(cluster->storage(name)->identity().member.value());
    request.mutable_recover()->set_term_above(
        cluster->storage(before)->shard()->replica().status().term.value());
    const auto answer = cluster->AskReplica(name, request, seconds(20));
    ASSERT_TRUE(answer);
    ASSERT_EQ(answer->status().code(), 0) << answer->status().message();
    ASSERT_TRUE(HasAnotherLeader(0, before));
  }

  v1::ClientRequest Request(const std::string& function, std::uint64_t bucket,
                            const std::string& args) {
    v1::ClientRequest request;
    v1::ClientCall& call = *request.mutable_call();
    call.mutable_target()->set_bucket(bucket);
    call.set_function(function);
    call.set_args(args);
    call.set_timeout_millis(3000);
    return request;
  }
  Status Ask(const NodeName& router, const v1::ClientRequest& request, std::string* result) {
    const auto answer = cluster->AskRouter(router, request, seconds(10));
    if (!answer) return Unavailable(Reason::kOutcomeUnknown, "no answer");
    if (result != nullptr) *result = answer->call().result();
    return FromProto(answer->call().status());
  }
  Status Put(const NodeName& router, std::uint64_t bucket, const std::string& key,
             const std::string& value) {
    v1::PutArgs args;
    args.set_space("rows");
    args.set_key(key);
    args.set_value(value);
    return Ask(router, Request("put", bucket, args.SerializeAsString()), nullptr);
  }
  Status Delete(const NodeName& router, std::uint64_t bucket, const std::string& key) {
    v1::DeleteArgs args;
    args.set_space("rows");
    args.set_key(key);
    return Ask(router, Request("delete", bucket, args.SerializeAsString()), nullptr);
  }
  // nullopt: the read failed.
  std::optional<std::string> Get(const NodeName& router, std::uint64_t bucket,
                                 const std::string& key) {
    v1::GetArgs args;
    args.set_space("rows");
    args.set_key(key);
    std::string bytes;
    v1::GetResult result;
    if (!Ask(router, Request("get", bucket, args.SerializeAsString()), &bytes).ok() ||
        !result.ParseFromString(bytes))
      return std::nullopt;
    return result.value();
  }
  bool Settles(Duration limit) {
    return world.RunUntil(Every(world, milliseconds(20), [&] { return IsSettled(*cluster, &why); }),
                          limit);
  }

  SimWorld world;
  std::unique_ptr<Cluster> cluster;
  std::string why;
};

// The machine of a leader is gone for good, or stands still: whoever sends buckets to its shard
// finds the next leader, although that has no reason to write first.
TEST_F(PublicFaults, ALeaderThatStaysDeadDelaysNoMove) {
  FormTwo();
  ASSERT_TRUE(MoveOne(0, 1, seconds(10)));  // shard 0 knows by now who leads shard 1
  const NodeName dead = *cluster->LeaderOf(1);
  cluster->Crash(dead);
  ASSERT_TRUE(HasAnotherLeader(1, dead));
  EXPECT_TRUE(MoveOne(0, 1, seconds(10)));
}

TEST_F(PublicFaults, ALeaderThatStandsStillDelaysNoMove) {
  FormTwo();
  ASSERT_TRUE(MoveOne(0, 1, seconds(10)));
  const NodeName mute = *cluster->LeaderOf(1);
  world.Pause(mute, seconds(300));
  ASSERT_TRUE(HasAnotherLeader(1, mute));
  EXPECT_TRUE(MoveOne(0, 1, seconds(10)));
}

// The same from the other side: what half arrived asks its source what became of it.
TEST_F(PublicFaults, AHalfArrivedBucketFindsTheNextLeaderOfItsSource) {
  FormTwo();
  ASSERT_TRUE(MoveOne(0, 1, seconds(10)));
  const auto move = PickMove(*cluster, 0, 1);
  ASSERT_TRUE(move);
  Order(*cluster, *move);
  const NodeName source = *cluster->LeaderOf(0);
  ASSERT_TRUE(
      world.RunUntil([&] { return !cluster->LeaderState(1)->incoming().empty(); }, seconds(5)));
  cluster->Crash(source);
  ASSERT_TRUE(HasAnotherLeader(0, source));
  EXPECT_TRUE(Settles(seconds(15))) << why;
}

// Members that are dead or never came keep no bucket from leaving, arriving and being deleted.
TEST_F(PublicFaults, MembersThatAreDeadOrNeverCameDelayNoMove) {
  FormTwo();
  for (int shard : {0, 1}) {
    v1::AdminRequest request;
    request.mutable_change_members()->set_kind(v1::ChangeMembersRequest::ADD_LEARNER);
    request.mutable_change_members()->set_member(0xdead0000u + static_cast<unsigned>(shard));
    request.mutable_change_members()->set_name("never-" + std::to_string(shard));
    ASSERT_TRUE(cluster->AdminUntilOk(shard, request, seconds(20)));
    cluster->Crash(Follower(shard));
  }
  EXPECT_TRUE(MoveOne(0, 1, seconds(5)));
  EXPECT_TRUE(MoveOne(1, 0, seconds(5)));
  EXPECT_TRUE(Settles(seconds(5))) << why;
  v1::AdminRequest info;
  info.mutable_info();
  const auto told = cluster->AskReplica(*cluster->LeaderOf(0), info, seconds(5));
  ASSERT_TRUE(told);
  EXPECT_EQ(told->info().members_size(), 4);
  std::string missing;
  for (const v1::Alert& alert : told->info().alerts())
    if (alert.code() == "UNREACHABLE_REPLICA") missing = alert.text();
  EXPECT_NE(missing.find("never-0"), std::string::npos) << missing;
}

// The old leader is cut off together with a router that still believes in it. It acknowledges
// nothing, and what it took is gone when the cut is healed.
TEST_F(PublicFaults, AnOldLeaderAndItsRouterTakeNoWriteBehindACut) {
  FormTwo();
  const std::uint64_t bucket = cluster->LeaderState(0)->rows().begin()->first;
  const NodeName inside = Cluster::RouterName(0);
  const NodeName outside = Cluster::RouterName(1);
  ASSERT_TRUE(Put(inside, bucket, "k", "before").ok());
  const NodeName old_leader = *cluster->LeaderOf(0);
  for (const NodeName& name : cluster->storages()) {
    if (name == old_leader) continue;
    world.net().Cut(name, old_leader);
    world.net().Cut(name, inside);
  }
  world.net().Cut(outside, old_leader);
  EXPECT_FALSE(Put(inside, bucket, "k", "old").ok());
  ASSERT_TRUE(HasAnotherLeader(0, old_leader));
  ASSERT_TRUE(Put(outside, bucket, "k", "new").ok());
  EXPECT_FALSE(Put(inside, bucket, "k", "old").ok());
  EXPECT_EQ(Get(inside, bucket, "k"), std::nullopt) << "an old value is no answer";
  EXPECT_EQ(Get(outside, bucket, "k"), "new");
  world.net().HealAll();
  world.RunFor(seconds(3));
  EXPECT_EQ(Get(inside, bucket, "k"), "new");
  EXPECT_EQ(Get(outside, bucket, "k"), "new");
}

// A new space reaches the shards one after the other. A bucket that moves meanwhile from one that
// knows it to one that does not is waited for, not refused.
TEST_F(PublicFaults, ASpaceThatNotEveryShardKnowsYetIsWaitedFor) {
  FormTwo();
  v1::Topology topology = cluster->topology();
  topology.set_version(topology.version() + 1);
  topology.add_spaces()->set_name("fresh");
  topology.mutable_spaces(topology.spaces_size() - 1)->set_number(99);
  v1::ClientRequest push;
  *push.mutable_apply_topology() = topology;
  for (int r = 0; r < cluster->options().routers; ++r)
    ASSERT_TRUE(cluster->AskRouter(Cluster::RouterName(r), push, seconds(5)));
  v1::AdminRequest apply;
  *apply.mutable_apply_topology()->mutable_topology() = topology;
  ASSERT_TRUE(cluster->AdminUntilOk(0, apply, seconds(5)));
  const auto move = PickMove(*cluster, 0, 1);
  ASSERT_TRUE(move);
  v1::PutArgs args;
  args.set_space("fresh");
  args.set_key("k");
  args.set_value("v");
  v1::ClientRequest put = Request("put", move->bucket, args.SerializeAsString());
  put.mutable_call()->set_timeout_millis(10'000);
  ASSERT_TRUE(Ask(Cluster::RouterName(0), put, nullptr).ok());
  Order(*cluster, *move);
  ASSERT_TRUE(world.RunUntil(
      [&] {
        const std::optional<bucket::Row> row = cluster->LeaderState(1)->FindRow(move->bucket);
        return row && bucket::IsWritable(row->status);
      },
      seconds(5)));
  std::optional<Status> answer;
  cluster->Client(Cluster::RouterName(0), put, [&](const v1::ClientResponse& response) {
    answer = FromProto(response.call().status());
  });
  world.RunFor(seconds(2));
  EXPECT_FALSE(answer.has_value()) << answer->ToString();
  ASSERT_TRUE(cluster->AdminUntilOk(1, apply, seconds(5)));
  ASSERT_TRUE(world.RunUntil([&] { return answer.has_value(); }, seconds(5)));
  EXPECT_TRUE(answer->ok()) << answer->ToString();
}

// One replica went on alone by the explicit command, and the others were alive after all. They do
// not win over it: what it acknowledged stays, and they are replaced.
TEST_F(PublicFaults, ThoseThatWereGivenUpDoNotWinOverWhoWentOnAlone) {
  Form({.shards = 1, .shards_with_buckets = 1});
  const NodeName alone = Follower(0);
  CutFromItsShard(alone);
  world.RunFor(seconds(4));
  const auto others_lead = cluster->LeaderOf(0);
  ASSERT_TRUE(others_lead);
  const Term before = cluster->storage(*others_lead)->shard()->replica().status().term;
  ASSERT_NO_FATAL_FAILURE(GoOnAlone(alone));
  ASSERT_EQ(cluster->LeaderOf(0), alone);
  world.RunFor(seconds(1));
  ASSERT_TRUE(Put(Cluster::RouterName(0), 0, "k", "alone").ok());
  // The others go on electing leaders.
  Term theirs;
  for (int i = 0; i < 6; ++i) {
    for (const NodeName& name : cluster->StoragesOf(0)) {
      const storage::Shard& other = *cluster->storage(name)->shard();
      if (name == alone || !other.is_leader()) continue;
      theirs = other.replica().status().term;
      v1::AdminRequest hand_over;
      hand_over.mutable_transfer_leader();
      cluster->Admin(name, hand_over, [](const v1::AdminResponse&) {});
      world.RunFor(seconds(1));
      break;
    }
  }
  ASSERT_GT(theirs.value(), before.value() + 3);
  world.net().HealAll();
  world.RunFor(seconds(5));
  EXPECT_TRUE(cluster->fatal().empty()) << cluster->fatal().front();
  ASSERT_EQ(cluster->LeaderOf(0), alone);
  for (int r = 0; r < cluster->options().routers; ++r)
    EXPECT_EQ(Get(Cluster::RouterName(r), 0, "k"), "alone");
  ASSERT_TRUE(Put(Cluster::RouterName(1), 0, "k", "later").ok());
  for (const NodeName& name : cluster->StoragesOf(0)) {
    if (name == alone) continue;
    cluster->ReplaceDisk(name);
    v1::AdminRequest add;
    add.mutable_change_members()->set_kind(v1::ChangeMembersRequest::ADD_LEARNER);
    add.mutable_change_members()->set_member(cluster->storage(name)->identity().member.value());
    add.mutable_change_members()->set_name(name);
    ASSERT_TRUE(cluster->AdminUntilOk(0, add, seconds(20)));
    add.mutable_change_members()->set_kind(v1::ChangeMembersRequest::PROMOTE);
    ASSERT_TRUE(cluster->AdminUntilOk(0, add, seconds(20)));
  }
  EXPECT_TRUE(Settles(seconds(10))) << why;
  EXPECT_EQ(Get(Cluster::RouterName(0), 0, "k"), "later");
}

// A disk that was given up comes back and is taken for one that may join again. It notices that the
// shard has another history by now, and counts as lost.
TEST_F(PublicFaults, ADiskThatWasGivenUpDoesNotJoinAgain) {
  Form({.shards = 1, .shards_with_buckets = 1});
  std::optional<std::pair<NodeName, Status>> ended;
  cluster->OnFatal([&](const NodeName& name, const Status& status) {
    ended.emplace(name, status);
    return true;
  });
  const NodeName alone = Follower(0);
  CutFromItsShard(alone);
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(Put(Cluster::RouterName(0), 0, "k", "lost").ok());
  world.RunFor(seconds(4));
  const NodeName given_up = *cluster->LeaderOf(0);
  ASSERT_NO_FATAL_FAILURE(GoOnAlone(alone));
  world.RunFor(seconds(1));
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(Put(Cluster::RouterName(0), 0, "k", "alone").ok());
  world.net().HealAll();
  const auto change = [&](v1::ChangeMembersRequest::Kind kind) {
    v1::AdminRequest request;
    request.mutable_change_members()->set_kind(kind);
    request.mutable_change_members()->set_member(
        cluster->storage(given_up)->identity().member.value());
    request.mutable_change_members()->set_name(given_up);
    return cluster->AdminUntilOk(0, request, seconds(20));
  };
  ASSERT_TRUE(change(v1::ChangeMembersRequest::ADD_LEARNER));
  ASSERT_TRUE(world.RunUntil([&] { return ended.has_value(); }, seconds(10)));
  EXPECT_EQ(ended->first, given_up);
  EXPECT_EQ(ended->second.reason(), Reason::kCorrupt);
  EXPECT_NE(ended->second.message().find("must be rebuilt"), std::string::npos);
  EXPECT_TRUE(Put(Cluster::RouterName(0), 0, "k", "later").ok());
  ASSERT_TRUE(change(v1::ChangeMembersRequest::REMOVE));
  cluster->ReplaceDisk(given_up);
  ASSERT_TRUE(change(v1::ChangeMembersRequest::ADD_LEARNER));
  ASSERT_TRUE(change(v1::ChangeMembersRequest::PROMOTE));
  EXPECT_TRUE(Put(Cluster::RouterName(0), 0, "k", "at last").ok());
  EXPECT_EQ(cluster->LeaderOf(0), alone);
}

// Map calls run all the time; moves begin and end as without them, single calls go on, and each map
// has every bucket once.
TEST_F(PublicFaults, MapCallsHoldBackNeitherMovesNorWrites) {
  Form({});
  CheckedRun run(*cluster);
  Chains chains(*cluster, {.keys = 12});
  Maps maps(*cluster, {.pause = milliseconds(1), .nothing_fails = true});
  run.Add(chains);
  run.Add(maps);
  chains.Start();
  maps.Start();
  for (int i = 0; i < 60; ++i) {
    const int from = i % 3;
    ASSERT_TRUE(MoveOne(from, (from + 1 + i / 30) % 3, seconds(3))) << i << " " << run.failure();
  }
  const auto get_on = [&] { return maps.acknowledged() > 20 && maps.reads() > 20; };
  EXPECT_TRUE(run.Until(get_on, seconds(60), "map calls do not get on")) << run.failure();
  EXPECT_TRUE(run.Conclude()) << run.failure();
}

// Leadership of the shard that runs the rebalancer goes round and round. Whoever leads in the end
// does all that a leader does, and nobody is confused.
TEST_F(PublicFaults, LeadershipThatGoesRoundLeavesTheServicesAlive) {
  ClusterOptions options;
  options.rebalancer = v1::REBALANCER_AUTOMATIC;
  options.bucket_count = 24;
  Form(options);
  CheckedRun run(*cluster);
  Chains chains(*cluster, {.keys = 12});
  run.Add(chains);
  chains.Start();
  int handed_over = 0;
  for (int i = 0; i < 40; ++i) {
    if (i % 4 == 0) {  // buckets are on their way all the while
      cluster->settings().mutable_shards(0)->set_weight(i % 8 == 0 ? 50 : 200);
      ASSERT_TRUE(cluster->ApplySettings(seconds(20)));
    }
    v1::AdminRequest request;
    request.mutable_transfer_leader()->set_to(Cluster::StorageName(0, i % 3));
    const auto answer = cluster->AskShard(0, request, seconds(10));
    ASSERT_TRUE(answer);
    handed_over += answer->status().code() == 0;
    ASSERT_TRUE(run.For(milliseconds(world.random().Below(200)))) << run.failure();
  }
  EXPECT_GT(handed_over, 20);
  cluster->settings().mutable_shards(0)->set_weight(400);  // 16, 4, 4
  ASSERT_TRUE(cluster->ApplySettings(seconds(20)));
  const auto balanced = [&] {
    const auto* state = cluster->LeaderState(0);
    return state != nullptr && state->counts().active() == 16 && IsSettled(*cluster, &why);
  };
  EXPECT_TRUE(run.Until(Every(world, milliseconds(20), balanced), seconds(20), "not balanced"))
      << run.failure() << " " << why;
  for (int r = 0; r < options.routers; ++r) {
    v1::ClientRequest route;
    route.mutable_route()->mutable_target()->set_bucket(
        cluster->LeaderState(0)->rows().begin()->first);
    const auto known = cluster->AskRouter(Cluster::RouterName(r), route, seconds(5));
    ASSERT_TRUE(known);
    EXPECT_EQ(known->route().leader(), cluster->LeaderOf(0));
  }
  EXPECT_TRUE(run.Conclude()) << run.failure();
}

// The only replica of a shard is dead: what does not concern it goes on, what does is refused with
// a reason in bounded time.
TEST_F(PublicFaults, AShardWhoseOnlyReplicaIsDeadDelaysItsOwnOnly) {
  Form({.shards = 3, .replicas = 1});
  const NodeName dead = Cluster::StorageName(2, 0);
  cluster->Crash(dead);
  EXPECT_TRUE(MoveOne(0, 1, seconds(3)));
  const auto move = PickMove(*cluster, 0, 2);
  ASSERT_TRUE(move);
  v1::AdminRequest send;
  send.mutable_send()->set_bucket(move->bucket);
  send.mutable_send()->set_level(move->level);
  send.mutable_send()->set_target(Cluster::Uid(2).value());
  std::optional<Status> refused;
  cluster->Admin(*cluster->LeaderOf(0), send,
                 [&](const v1::AdminResponse& answer) { refused = FromProto(answer.status()); });
  ASSERT_TRUE(world.RunUntil([&] { return refused.has_value(); }, seconds(5)));
  EXPECT_EQ(refused->reason(), Reason::kUnreachableReplicaset);
  EXPECT_EQ(cluster->LeaderState(0)->counts().active() + cluster->LeaderState(1)->counts().active(),
            8u);
  v1::ClientRequest map;
  map.mutable_map_call()->set_function("scan");
  v1::ScanArgs scan;
  scan.set_space("rows");
  scan.set_whole_bucket(true);
  map.mutable_map_call()->set_args(scan.SerializeAsString());
  map.mutable_map_call()->set_timeout_millis(2000);
  map.mutable_map_call()->set_partial(true);
  for (const int shard : {0, 1})
    for (const auto& [number, row] : cluster->LeaderState(shard)->rows())
      map.mutable_map_call()->add_buckets(number);
  const auto others = cluster->AskRouter(cluster->AnyRouter(), map, seconds(10));
  ASSERT_TRUE(others);
  EXPECT_EQ(others->map_call().status().code(), 0) << others->map_call().status().message();
  EXPECT_EQ(others->map_call().results_size(), 8);
  map.mutable_map_call()->clear_buckets();
  const auto all = cluster->AskRouter(cluster->AnyRouter(), map, seconds(10));
  ASSERT_TRUE(all);
  EXPECT_NE(all->map_call().status().code(), 0);
  EXPECT_EQ(all->map_call().results_size(), 8) << "what there is, is there";
  cluster->Restart(dead);
  EXPECT_TRUE(Settles(seconds(10))) << why;
}

// A follower gets a snapshot while a checkpoint of what it had runs, which is never finished: the
// checkpoints of what it has now go on, or its log would grow until the disk is full.
TEST_F(PublicFaults, ACheckpointThatASnapshotOvertakesIsNotTheLastOne) {
  ClusterOptions options;
  options.shards = options.shards_with_buckets = 1;
  options.fast_checkpoints = true;
  Form(options);
  const NodeName router = Cluster::RouterName(0);
  const std::string large(900'000, 'x');  // many pieces of a checkpoint
  constexpr int kLarge = 28;
  for (int i = 0; i < kLarge; ++i)
    ASSERT_TRUE(Put(router, 0, "large-" + std::to_string(i), large).ok());
  const NodeName behind = Follower(0);
  const auto shard = [&](const NodeName& name) { return cluster->storage(name)->shard(); };
  ASSERT_TRUE(world.RunUntil(
      [&] {
        return shard(behind)->state().applied_index() == cluster->LeaderState(0)->applied_index();
      },
      seconds(10)));
  CutFromItsShard(behind);
  const LogIndex had = shard(behind)->log().Last();
  for (int i = 0; i < kLarge; ++i)
    ASSERT_TRUE(Delete(router, 0, "large-" + std::to_string(i)).ok());
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(Put(router, 0, "small", std::string(1500, 'y')).ok());
  ASSERT_TRUE(world.RunUntil(
      [&] { return shard(*cluster->LeaderOf(0))->log().First() > LogIndex(had.value() + 1); },
      seconds(10)));
  world.RunFor(seconds(5));  // its own checkpoints have nothing left to do
  world.disk(behind).SetLatency(milliseconds(40), milliseconds(60));
  bool finished = false;
  v1::AdminRequest checkpoint;
  checkpoint.mutable_checkpoint();
  cluster->Admin(behind, checkpoint, [&](const v1::AdminResponse&) { finished = true; });
  world.RunFor(milliseconds(50));
  world.net().HealAll();
  ASSERT_TRUE(
      world.RunUntil([&] { return shard(behind)->state().applied_index() > had; }, seconds(60)));
  const LogIndex restored = shard(behind)->state().applied_index();
  world.RunFor(seconds(3));
  ASSERT_FALSE(finished) << "the snapshot came too late for this test";
  world.disk(behind).SetLatency(std::chrono::microseconds(20), std::chrono::microseconds(200));
  world.RunFor(seconds(3));
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(Put(router, 0, "small", std::string(500, 'z')).ok());
  EXPECT_TRUE(world.RunUntil(
      [&] { return shard(behind)->checkpoint_index().value() > restored.value() + 30; },
      seconds(20)))
      << shard(behind)->checkpoint_index().value() << " of "
      << shard(behind)->state().applied_index().value();
}

}  // namespace
}  // namespace etalon::sim
