// The checkers themselves: each is shown what it is there to find. A checker that sees nothing
// makes every scenario pass.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <set>
#include <string>

#include "sim/checkers/copy_watch.h"
#include "sim/checkers/invariants.h"
#include "sim/checkers/log_watch.h"
#include "sim/checkers/ownership_watch.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/run.h"
#include "sim/workloads/accounts.h"
#include "sim/workloads/chains.h"
#include "sim/workloads/maps.h"
#include "sim/workloads/registers.h"
#include "sim/workloads/table.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::AnyOf;
using ::testing::HasSubstr;

// A collection, and somebody who changes records behind the back of its clients. One for each
// workload: they number their requests alike.
struct Place {
  explicit Place(std::uint64_t seed = 41) : world(seed), cluster(world, {}) {
    EXPECT_TRUE(cluster.Form(seconds(30)));
  }

  v1::Target OfKey(const std::string& key) {
    v1::Target target;
    target.set_string_key(key);
    return target;
  }
  void Do(const v1::Target& target, const std::string& function, const std::string& args) {
    v1::ClientRequest request;
    v1::ClientCall& call = *request.mutable_call();
    *call.mutable_target() = target;
    call.set_mode(v1::MODE_RW);
    call.set_function(function);
    call.set_args(args);
    const auto answer = cluster.AskRouter(Cluster::RouterName(0), request, seconds(10));
    ASSERT_TRUE(answer);
    ASSERT_EQ(answer->status().code(), 0u) << answer->status().message();
    ASSERT_EQ(answer->call().status().code(), 0u) << answer->call().status().message();
  }
  void Put(const v1::Target& target, const std::string& space, const std::string& key,
           const std::string& value) {
    v1::PutArgs args;
    args.set_space(space);
    args.set_key(key);
    args.set_value(value);
    Do(target, "put", args.SerializeAsString());
  }
  void Delete(const v1::Target& target, const std::string& space, const std::string& key) {
    v1::DeleteArgs args;
    args.set_space(space);
    args.set_key(key);
    Do(target, "delete", args.SerializeAsString());
  }
  std::string Read(const v1::Target& target, const std::string& space, const std::string& key) {
    v1::GetArgs args;
    args.set_space(space);
    args.set_key(key);
    v1::ClientRequest request;
    *request.mutable_call()->mutable_target() = target;
    request.mutable_call()->set_mode(v1::MODE_RW);
    request.mutable_call()->set_function("get");
    request.mutable_call()->set_args(args.SerializeAsString());
    const auto answer = cluster.AskRouter(Cluster::RouterName(0), request, seconds(10));
    v1::GetResult result;
    EXPECT_TRUE(answer && result.ParseFromString(answer->call().result()));
    return result.value();
  }
  // A replica that did not hear that a bucket went from shard 0 to shard 1 (and back again) goes on
  // alone, while nobody tells it.
  void GoOnWithAnOldOwner(Move* out, bool back = false) {
    const NodeName behind = Follower();
    const auto move = PickMove(cluster, 0, 1);
    ASSERT_TRUE(move);
    *out = *move;
    world.net().Isolate(behind);
    Order(cluster, *move);
    const auto moved = [&] {
      const auto* here = cluster.LeaderState(0);
      const auto* there = cluster.LeaderState(1);
      const std::optional<bucket::Row> row =
          there == nullptr ? std::nullopt : there->FindRow(move->bucket);
      return here != nullptr && !here->FindRow(move->bucket) && here->outgoing().empty() && row &&
             row->status == bucket::RowStatus::kActive;
    };
    ASSERT_TRUE(world.RunUntil(moved, seconds(20)));
    if (back) {
      Order(cluster, {.source = 1, .target = 0, .bucket = move->bucket, .level = 0, .epoch = {}});
      const auto is_back = [&] {
        const auto* here = cluster.LeaderState(0);
        const auto* there = cluster.LeaderState(1);
        const std::optional<bucket::Row> row =
            here == nullptr ? std::nullopt : here->FindRow(move->bucket);
        return there != nullptr && !there->FindRow(move->bucket) && there->outgoing().empty() &&
               row && row->status == bucket::RowStatus::kActive;
      };
      ASSERT_TRUE(world.RunUntil(is_back, seconds(20)));
    }
    for (const NodeName& name : cluster.StoragesOf(0)) {
      if (name != behind) cluster.ReplaceDisk(name);
    }
    for (int other : {1, 2}) CutShards(cluster, 0, other);
    for (int r = 0; r < 2; ++r) world.net().Isolate(Cluster::RouterName(r));
    world.net().Join(behind);
    ASSERT_NO_FATAL_FAILURE(GoOnAlone(behind));
    ASSERT_TRUE(world.RunUntil([&] { return cluster.LeaderOf(0) == behind; }, seconds(30)));
  }
  NodeName Follower() {
    const NodeName first = Cluster::StorageName(0, 0);
    return *cluster.LeaderOf(0) == first ? Cluster::StorageName(0, 1) : first;
  }
  void GoOnAlone(const NodeName& name) {
    world.RunFor(seconds(4));
    v1::AdminRequest request;
    request.mutable_recover()->set_shard(Cluster::Uid(0).value());
    request.mutable_recover()->set_member(cluster.storage(name)->identity().member.value());
    request.mutable_recover()->set_term_above(1000);
    const auto answer = cluster.AskReplica(name, request, seconds(30));
    ASSERT_TRUE(answer);
    ASSERT_EQ(answer->status().code(), 0u) << answer->status().message();
  }

  // Until that many writes were acknowledged; then nothing is under way.
  void RunAndRest(Workload& workload, std::uint64_t writes) {
    workload.Start();
    ASSERT_TRUE(world.RunUntil([&] { return workload.acknowledged() >= writes; }, seconds(60)));
    workload.Stop();
    ASSERT_TRUE(world.RunUntil([&] { return workload.idle(); }, seconds(30)));
    ASSERT_THAT(workload.failures(), ::testing::IsEmpty());
  }
  // What the workload finds in the end, or before.
  std::string Verdict(Workload& workload) {
    (void)workload.Verify(seconds(60));
    return workload.failures().empty() ? "" : workload.failures().front();
  }

  SimWorld world;
  Cluster cluster;
};

class Checkers : public ::testing::Test, protected Place {};

// ---- chains
// ---------------------------------------------------------------------------------------

TEST_F(Checkers, ChainsAreContentWithWhatIsRight) {
  Chains chains(cluster, {.keys = 4});
  RunAndRest(chains, 40);
  EXPECT_EQ(Verdict(chains), "");
}

TEST_F(Checkers, ChainsFindALostWriteAtTheEnd) {
  Chains chains(cluster, {.keys = 3, .readers = 0});
  RunAndRest(chains, 20);
  Delete(OfKey("key-2"), "rows", "key-2");
  Delete(OfKey("key-2"), "other", "key-2");
  Delete(OfKey("key-2"), "other", "key-2-mark");
  // The scan at the end notices it too, and may be answered first.
  EXPECT_FALSE(chains.Verify(seconds(60)));
  EXPECT_THAT(chains.failures(),
              ::testing::Contains(HasSubstr("key-2: holds 0 at the end, acknowledged is")));
}

TEST_F(Checkers, ChainsFindAWriteThatWasRevertedInTheMiddle) {
  Chains chains(cluster, {.keys = 1, .readers = 0, .value_bytes = 4});
  RunAndRest(chains, 20);
  const v1::Target key = OfKey("key-0");
  Put(key, "rows", "key-0", "1.cd");
  Put(key, "other", "key-0", "1.cd");
  chains.Start();
  ASSERT_TRUE(world.RunUntil([&] { return !chains.failures().empty(); }, seconds(10)));
  // Whichever of them comes first: the writer reads, or its condition fails.
  EXPECT_THAT(chains.failures().front(),
              AnyOf(HasSubstr("read 1 after "), HasSubstr("an acknowledged write was lost")));
}

// What chains say of a record that was put in the place of theirs, in many runs.
std::set<std::string> WhatChainsSayOf(const std::string& value, int readers) {
  std::set<std::string> said;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Place place(seed);
    Chains chains(place.cluster, {.keys = 1, .readers = readers, .value_bytes = 4});
    place.RunAndRest(chains, 5);
    for (const char* space : {"rows", "other"})
      place.Put(place.OfKey("key-0"), space, "key-0", value);
    chains.Start();
    EXPECT_TRUE(place.world.RunUntil([&] { return !chains.failures().empty(); }, seconds(10)));
    said.insert(chains.failures().front());
  }
  return said;
}

bool Contains(const std::set<std::string>& said, const std::string& part) {
  return std::any_of(said.begin(), said.end(),
                     [&](const std::string& s) { return s.find(part) != s.npos; });
}

// The writer either looks first or not: then the condition of its next write tells.
TEST(ChainsFind, ALostWriteByTheWriterItself) {
  const auto said = WhatChainsSayOf("1.cd", 0);
  EXPECT_TRUE(Contains(said, "read 1 after 5 was acknowledged")) << ::testing::PrintToString(said);
  EXPECT_TRUE(Contains(said, "an acknowledged write was lost")) << ::testing::PrintToString(said);
  EXPECT_TRUE(Contains(WhatChainsSayOf("999.", 0), "read 999, which nobody wrote"));
}

TEST(ChainsFind, WhatReadersMustNotSee) {
  EXPECT_TRUE(Contains(WhatChainsSayOf("1.cd", 8), "a reader is told 1 after somebody was told 5"));
  EXPECT_TRUE(Contains(WhatChainsSayOf("999.", 8), "a reader is told 999, which nobody wrote"));
}

TEST_F(Checkers, ScansOfChainsFindHalfOfATransaction) {
  Chains chains(cluster, {.keys = 1, .readers = 0});
  RunAndRest(chains, 9);
  while (chains.acknowledged() % 2 == 0) RunAndRest(chains, chains.acknowledged() + 1);
  // The third record alone is gone: both numbers are right.
  Delete(OfKey("key-0"), "other", "key-0-mark");
  EXPECT_THAT(Verdict(chains), HasSubstr("records of different transactions"));
}

// ---- the table
// ------------------------------------------------------------------------------------

TEST(TheTable, FindsWhatIsMissingWrongOrTooMuch) {
  struct Case {
    std::function<void(Place&)> spoil;
    std::string says;
  };
  const std::vector<Case> cases = {
      {[](Place&) {}, ""},
      {[](Place& p) { p.Put(p.OfKey("k5"), "rows", "k5", "k5=0"); }, "has k5 with k5=0"},
      {[](Place& p) { p.Delete(p.OfKey("k5"), "rows", "k5"); }, "k5 was found 0 times"},
      {[](Place& p) { p.Put(p.OfKey("x"), "rows", "x", "y"); }, "has x with y"},
      // The same record a second time, where another sharding key leads to.
      {[](Place& p) { p.Put(p.OfKey("k6"), "rows", "k5", "k5=1"); }, "has k5 with k5=1"},
      // The same record a second time, without a sharding key.
      {[](Place& p) {
         v1::Target bucket;
         bucket.set_bucket(0);
         p.Put(bucket, "rows", "k5", "k5=1");
       },
       "k5 was found 2 times"},
  };
  for (const Case& c : cases) {
    Place place;
    Table table(place.cluster, {.keys = 32});
    ASSERT_TRUE(table.Load(seconds(30)));
    c.spoil(place);
    ASSERT_TRUE(table.CompareByScan(seconds(30)));
    const std::string said = table.failures().empty() ? "" : table.failures().front();
    EXPECT_THAT(said, HasSubstr(c.says));
    EXPECT_EQ(said.empty(), c.says.empty());
  }
}

// ---- accounts
// -------------------------------------------------------------------------------------

TEST(TheAccounts, FindMoneyThatCameOrWentOrIsElsewhere) {
  const auto change = [](Place& p, const std::string& account, std::int64_t by) {
    const std::int64_t before = std::stoll(p.Read(p.OfKey("customer-0"), "accounts", account));
    p.Put(p.OfKey("customer-0"), "accounts", account, std::to_string(before + by));
  };
  const auto count = [](Place& p, const std::string& value) {
    p.Put(p.OfKey("customer-0"), "customers", "customer-0", value);
  };
  struct Case {
    std::function<void(Place&)> spoil;
    std::string says;
  };
  const std::vector<Case> cases = {
      {[](Place&) {}, ""},
      {[&](Place& p) { change(p, "account-1", 1); }, "a scan found a sum of 4001"},
      {[&](Place& p) {
         change(p, "account-0", -7);
         change(p, "account-1", 7);
       },
       "the balances are not those of its transfers"},
      {[](Place& p) { p.Delete(p.OfKey("customer-0"), "accounts", "account-2"); },
       "4 records of a customer"},
      {[&](Place& p) { count(p, "0"); }, "0 transfers, told were"},
      {[&](Place& p) { count(p, "100000"); }, "100000 transfers, told were"},
  };
  for (const Case& c : cases) {
    Place place;
    Accounts accounts(place.cluster, {.customers = 1});
    place.RunAndRest(accounts, 10);
    c.spoil(place);
    const std::string said = place.Verdict(accounts);
    EXPECT_THAT(said, HasSubstr(c.says));
    EXPECT_EQ(said.empty(), c.says.empty());
  }
}

// ---- registers
// ------------------------------------------------------------------------------------

TEST(ARegisterHistory, IsTrueInSomeOrderOrNot) {
  struct Call {
    char what;  // w: written, u: perhaps, r: read
    std::uint64_t value;
    int begin;
    int end;
  };
  struct Case {
    std::vector<Call> calls;
    std::string says;
  };
  const std::vector<Case> cases = {
      {{}, ""},
      {{{'r', 0, 0, 1}, {'w', 1, 0, 5}, {'r', 0, 2, 3}, {'r', 1, 4, 6}, {'r', 1, 8, 9}}, ""},
      {{{'w', 1, 0, 5}, {'r', 1, 1, 2}, {'r', 0, 3, 4}}, "1 came and went while 0 was there"},
      {{{'w', 1, 0, 1}, {'r', 0, 2, 3}}, "1 came and went while 0 was there"},
      {{{'w', 1, 0, 1}, {'w', 2, 2, 3}, {'r', 1, 4, 5}}, "2 came and went while 1 was there"},
      {{{'w', 1, 0, 1}, {'w', 2, 2, 5}, {'r', 1, 4, 6}}, ""},
      {{{'r', 1, 0, 1}, {'w', 1, 2, 3}}, "1 was read before it was written"},
      {{{'r', 7, 0, 1}}, "7 was read, and nobody wrote it"},
      {{{'u', 1, 0, 0}, {'r', 0, 5, 6}, {'r', 1, 7, 8}, {'r', 1, 9, 10}}, ""},
      {{{'u', 1, 0, 0}, {'r', 1, 5, 6}, {'r', 0, 7, 8}}, "1 came and went while 0 was there"},
      {{{'w', 1, 0, 9}, {'w', 2, 0, 9}, {'r', 1, 1, 2}, {'r', 2, 3, 4}, {'r', 1, 5, 6}},
       "2 came and went while 1 was there"},
      {{{'w', 1, 0, 9},
        {'w', 2, 0, 9},
        {'r', 1, 1, 2},
        {'r', 2, 3, 4},
        {'r', 1, 5, 6},
        {'r', 2, 7, 8}},
       "was read again after"},
  };
  for (const Case& c : cases) {
    RegisterHistory history;
    const auto at = [](int time) { return SteadyTime(seconds(time)); };
    for (const Call& call : c.calls) {
      if (call.what == 'w') history.Write(call.value, at(call.begin), at(call.end));
      if (call.what == 'u') history.MaybeWrite(call.value, at(call.begin));
      if (call.what == 'r') history.Read(call.value, at(call.begin), at(call.end));
    }
    EXPECT_THAT(history.Check(), HasSubstr(c.says));
    EXPECT_EQ(history.Check().empty(), c.says.empty());
  }
}

TEST_F(Checkers, RegistersFindAnOldValueThatIsBack) {
  Registers registers(cluster, {.keys = 1});
  RunAndRest(registers, 20);
  EXPECT_EQ(Verdict(registers), "");
  Put(OfKey("register-0"), "rows", "register-0", "3");
  EXPECT_THAT(Verdict(registers), HasSubstr("register-0: "));
}

// ---- maps
// -----------------------------------------------------------------------------------------

TEST(TheMaps, FindARecordThatIsMissingAndOneThatIsTooMuch) {
  struct Case {
    std::function<void(Place&)> spoil;
    std::string says;
  };
  v1::Target bucket;
  bucket.set_bucket(3);
  const std::vector<Case> cases = {
      {[](Place&) {}, ""},
      {[&](Place& p) { p.Delete(bucket, "other", "round-2"); },
       "round 2 of bucket 3 was acknowledged and is missing"},
      // As if the round had run once more, on a bucket that has another number.
      {[](Place& p) { p.Put(p.OfKey("a"), "other", "round-2", "v"); }, "which has no result of it"},
  };
  for (const Case& c : cases) {
    Place place;
    Maps maps(place.cluster, {.nothing_fails = true});
    place.RunAndRest(maps, 5);
    c.spoil(place);
    const std::string said = place.Verdict(maps);
    EXPECT_THAT(said, HasSubstr(c.says));
    EXPECT_EQ(said.empty(), c.says.empty());
  }
}

// ---- invariants
// -----------------------------------------------------------------------------------

TEST_F(Checkers, NothingIsWrongWithAHealthyCollection) {
  OwnershipWatch watch(cluster);
  std::string why;
  EXPECT_EQ(watch.Check(), "");
  EXPECT_EQ(CheckOwners(cluster), "");
  EXPECT_EQ(CheckLeases(cluster), "");
  EXPECT_EQ(CheckAlarms(cluster), "");
  EXPECT_TRUE(IsSettled(cluster, &why)) << why;
  EXPECT_TRUE(world.RunUntil([&] { return ReplicasEqual(cluster, &why); }, seconds(10))) << why;
}

TEST_F(Checkers, AnOpenTransferIsNotSettled) {
  const auto move = PickMove(cluster, 0, 1);
  ASSERT_TRUE(move);
  Order(cluster, *move);
  std::string why;
  ASSERT_TRUE(world.RunUntil([&] { return !IsSettled(cluster, &why); }, seconds(5)));
  EXPECT_THAT(why, AnyOf(HasSubstr("has open transfers"), HasSubstr("is owned 0 times")));
  EXPECT_TRUE(world.RunUntil([&] { return IsSettled(cluster, &why); }, seconds(10))) << why;
}

TEST_F(Checkers, AReplicaWithAnotherRecordIsNotEqual) {
  std::string why;
  ASSERT_TRUE(world.RunUntil([&] { return ReplicasEqual(cluster, &why); }, seconds(10))) << why;
  // What no entry of the log did: the store is written past its owner.
  auto& store = const_cast<store::Store&>(cluster.storage(1, 2)->shard()->store());
  store::Batch batch;
  batch.Put(store::DataKey(RoutingValue(4), 12, SpaceId(1), "k"), "v");
  ASSERT_TRUE(store.Write(std::move(batch)).ok());
  EXPECT_FALSE(ReplicasEqual(cluster, &why));
  EXPECT_THAT(why, HasSubstr("shard-1-2 differs from the other replicas"));
  cluster.Crash(Cluster::StorageName(1, 2));
  EXPECT_FALSE(ReplicasEqual(cluster, &why));
  EXPECT_EQ(why, "shard-1-2 is down");
}

TEST_F(Checkers, ABucketWithTwoOwnersIsFound) {
  Move move{};
  ASSERT_NO_FATAL_FAILURE(GoOnWithAnOldOwner(&move));
  const NodeName behind = *cluster.LeaderOf(0);
  ASSERT_TRUE(world.RunUntil([&] { return !CheckOwners(cluster).empty(); }, seconds(10)));
  const std::string bucket = "bucket " + std::to_string(move.bucket);
  EXPECT_THAT(CheckOwners(cluster), HasSubstr(bucket + " is writable on "));
  OwnershipWatch watch(cluster);
  EXPECT_THAT(watch.Check(), HasSubstr(bucket + " of 12 is writable on shards 0 and 1"));
  std::string why;
  EXPECT_FALSE(IsSettled(cluster, &why));
  EXPECT_EQ(why, bucket + " is owned 2 times");
  // And once the older owner knows.
  world.net().HealAll();
  ASSERT_TRUE(world.RunUntil([&] { return !CheckAlarms(cluster).empty(); }, seconds(60)));
  EXPECT_THAT(CheckAlarms(cluster), HasSubstr(behind + " has quarantined buckets"));
}

// The bucket went away and came back: to whoever watched all the time its epoch has gone back.
TEST_F(Checkers, AnEpochThatGoesBackIsFound) {
  OwnershipWatch watch(cluster);
  std::string violated;
  world.SetObserver([&] {
    if (violated.empty()) violated = watch.Check();
  });
  Move move{};
  ASSERT_NO_FATAL_FAILURE(GoOnWithAnOldOwner(&move, true));
  ASSERT_EQ(violated, "") << "the shard has not decided more than before";
  // It decides what nobody decided before.
  for (int i = 0; i < 60 && violated.empty(); ++i) {
    cluster.settings().set_version(cluster.settings().version() + 1);
    v1::AdminRequest settings;
    *settings.mutable_apply_settings()->mutable_settings() = cluster.settings();
    ASSERT_TRUE(cluster.AdminUntilOk(0, settings, seconds(30)));
  }
  EXPECT_EQ(violated, "bucket " + std::to_string(move.bucket) +
                          " of 12 is on shard 0 at epoch 1 after it was on shard 0 at epoch 3");
  world.SetObserver(nullptr);
}

// What no entry of the log did: a store is written past its owner, right before the copy is taken.
TEST_F(Checkers, CopiesThatDifferAreFound) {
  CopyWatch watch(cluster);
  std::string violated;
  const auto move = PickMove(cluster, 0, 1);
  ASSERT_TRUE(move);
  std::set<const storage::Node*> spoiled;
  world.SetObserver([&] {
    for (const storage::Node* node : cluster.NodesOf(0)) {
      if (violated.empty()) violated = watch.Check(*node->shard());
    }
    for (const storage::Node* node : cluster.NodesOf(1)) {
      const auto& incoming = node->shard()->state().incoming();
      if (incoming.empty() || !incoming.begin()->second.prepared) continue;
      if (!spoiled.insert(node).second) continue;
      auto& store = const_cast<store::Store&>(node->shard()->store());
      store::Batch batch;
      batch.Put(store::DataKey(RoutingValue(move->bucket), 12, SpaceId(1), "k"), "v");
      EXPECT_TRUE(store.Write(std::move(batch)).ok());
    }
  });
  Order(cluster, *move);
  EXPECT_TRUE(world.RunUntil([&] { return !violated.empty(); }, seconds(20)));
  EXPECT_THAT(violated, HasSubstr("the copies of bucket " + std::to_string(move->bucket)));
  world.SetObserver(nullptr);
}

// Two replicas lose their disks, and the one that was behind goes on with another history.
TEST_F(Checkers, ALogThatChangesIsFound) {
  LogWatch watch;
  std::string violated;
  const auto look = [&] {
    for (const NodeName& name : cluster.StoragesOf(0)) {
      const storage::Node* node = cluster.storage(name);
      if (violated.empty() && node != nullptr && node->shard() != nullptr &&
          node->shard()->formed())
        violated = watch.Check(0, name, *node->shard(), {});
    }
  };
  world.SetObserver(look);
  Move move{};
  ASSERT_NO_FATAL_FAILURE(GoOnWithAnOldOwner(&move));
  EXPECT_TRUE(world.RunUntil([&] { return !violated.empty(); }, seconds(30)));
  EXPECT_THAT(violated, HasSubstr(", which was of term "));
  world.SetObserver(nullptr);
}

// Somebody has a replica go on alone while the others have not lost anything.
TEST_F(Checkers, TwoLeadersWithALeaseAreFound) {
  const NodeName alone = Follower();
  for (const NodeName& name : cluster.StoragesOf(0)) {
    if (name != alone) world.net().Cut(alone, name);
  }
  EXPECT_EQ(CheckLeases(cluster), "");
  ASSERT_NO_FATAL_FAILURE(GoOnAlone(alone));
  EXPECT_TRUE(world.RunUntil([&] { return !CheckLeases(cluster).empty(); }, seconds(10)));
  EXPECT_THAT(CheckLeases(cluster), HasSubstr("lead one shard, both with a lease"));
}

// ---- the run
// --------------------------------------------------------------------------------------

TEST_F(Checkers, ARunKeepsTheFirstFailureOfItsWorkloads) {
  Chains chains(cluster, {.keys = 2});
  CheckedRun run(cluster);
  run.Add(chains);
  chains.Start();
  ASSERT_TRUE(run.For(milliseconds(500))) << run.failure();
  chains.Stop();
  ASSERT_TRUE(run.Until([&] { return chains.idle(); }, seconds(10), "not idle"));
  Delete(OfKey("key-0"), "rows", "key-0");
  EXPECT_FALSE(run.Conclude());
  EXPECT_THAT(run.failure(), HasSubstr("key-0: "));
  EXPECT_FALSE(run.For(seconds(1))) << "a run that failed does not go on";
}

TEST_F(Checkers, ARunFailsWhenSomethingIsWrittenAtRest) {
  CheckedRun run(cluster);
  ASSERT_TRUE(run.Conclude()) << run.failure();
  world.After(std::chrono::minutes(2), [this] {
    v1::AdminRequest request;
    request.mutable_transfer_leader();
    cluster.Admin(*cluster.LeaderOf(1), request, [](const v1::AdminResponse&) {});
  });
  EXPECT_FALSE(run.Conclude());
  EXPECT_THAT(run.failure(), HasSubstr("shard 1 went from entry"));
}

TEST_F(Checkers, ARunFailsWithAProcessThatEnds) {
  Chains chains(cluster, {.keys = 2});
  CheckedRun run(cluster);
  chains.Start();
  world.disk(Cluster::StorageName(0, 0)).FailSync();
  EXPECT_FALSE(run.Until([] { return false; }, seconds(20), "nothing happens"));
  EXPECT_THAT(run.failure(), HasSubstr("shard-0-0: "));
}

}  // namespace
}  // namespace etalon::sim
