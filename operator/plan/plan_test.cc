// What is declared, and what is told. The tables of actions: plan_processes_test.cc,
// plan_shards_test.cc.
#include "operator/plan/plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/plan/testing/situations.h"

namespace etalon::controller {
namespace {

using namespace testing;  // NOLINT: situations
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// ---- what is declared ----

template <class T>
T Only(const Fixture& f) {
  for (const Action& action : f.Plan().actions) {
    if (const T* found = std::get_if<T>(&action)) return *found;
  }
  ADD_FAILURE() << "no such action";
  return T();
}

TEST(Plan, FirstTopologyPlacesAllBuckets) {
  Fixture f = Fixture::Blank(3);
  f.spec.bucket_count = 10;
  for (std::uint32_t i = 0; i < 3; ++i) f.AddBlank(i);
  const v1::Topology topology = Only<CreateTopology>(f).topology;
  EXPECT_FALSE(topology.complete());
  EXPECT_EQ(topology.collection(), f.seen.collection.value());
  ASSERT_EQ(topology.shards_size(), 3);
  std::uint32_t next = 0;
  for (const v1::ShardInfo& shard : topology.shards()) {
    EXPECT_EQ(shard.state(), v1::SHARD_CREATING);
    ASSERT_EQ(shard.replicas_size(), 1);
    EXPECT_THAT(shard.replicas(0).address(), HasSubstr("127.0.0.1:"));
    ASSERT_EQ(shard.initial_size(), 1);
    EXPECT_EQ(shard.initial(0).first(), next);
    next = shard.initial(0).last() + 1;
  }
  EXPECT_EQ(next, 10u);
}

// The manifest was accepted with fewer shards, and changed before the collection was made.
TEST(Plan, NoShardIsMadeForWhichThereIsNoBucket) {
  Fixture f = Fixture::Blank(3);
  f.spec.bucket_count = 2;
  for (std::uint32_t i = 0; i < 3; ++i) f.AddBlank(i);
  const PlanOutput plan = f.Plan();
  EXPECT_THAT(plan.actions, IsEmpty());
  ASSERT_EQ(plan.report.waits.size(), 1u);
  EXPECT_THAT(plan.report.waits[0].what,
              HasSubstr("spec.shardNum: must be at most bucketCount (2)"));
}

TEST(Plan, CompleteOnceEveryShardIsLed) {
  Fixture f = Fixture::AtRest(2);
  f.Topology().set_complete(false);
  for (auto& shard : *f.Topology().mutable_shards()) shard.set_state(v1::SHARD_CREATING);
  f.Silence(1);
  EXPECT_THAT(f.Keys(), IsEmpty());
  f.Storage(1).info = InfoOf(f, 1, 0);
  const v1::Topology topology = Only<CreateTopology>(f).topology;
  EXPECT_TRUE(topology.complete());
  EXPECT_EQ(topology.shards(0).state(), v1::SHARD_NORMAL);
}

TEST(Plan, TheRebalancerRunsWhereTheManifestSays) {
  for (const bool led : {true, false}) {
    Fixture f = Fixture::AtRest(3);
    f.spec.rebalancing.mode = RebalancingMode::kManual;
    f.spec.rebalancing.shard = "shard-2";
    if (!led) f.Silence(2);
    EXPECT_EQ(Only<CreateSettings>(f).settings.rebalancer(), f.Uid(2).value());
    f.spec.rebalancing.shard = "shard-7";
    const v1::Settings nobody = Only<CreateSettings>(f).settings;
    EXPECT_EQ(nobody.rebalancer(), 0u);
    f.NextSettings().set_rebalancer(0);
    const Report report = f.Plan().report;
    const Condition* balanced = report.Find("Balanced");
    EXPECT_EQ(balanced->reason, "NoRebalancer");
    EXPECT_THAT(balanced->message, HasSubstr("shard-7"));
  }
}

TEST(Plan, WhatIsSetForTheRebalancerReachesTheSettings) {
  Fixture f = Fixture::AtRest(2);
  f.spec.rebalancing.max_sending = 3;
  f.spec.rebalancing.max_receiving = 7;
  f.spec.rebalancing.max_freeze_millis = 11;
  f.spec.rebalancing.disbalance_threshold_percent = 2.5;
  f.spec.rebalancing.max_transfer_bytes_per_second = 13 << 20;
  const v1::Settings settings = Only<CreateSettings>(f).settings;
  EXPECT_EQ(settings.max_sending(), 3u);
  EXPECT_EQ(settings.max_receiving(), 7u);
  EXPECT_EQ(settings.max_freeze_millis(), 11u);
  EXPECT_EQ(settings.disbalance_threshold_percent(), 2.5);
  EXPECT_EQ(settings.max_transfer_bytes_per_second(), 13u << 20);
}

TEST(Plan, TheFormIsMadeOfWhatIsStored) {
  Fixture f = Fixture::AtRest(2, 3);
  f.seen.forms.get()->clear();
  f.Topology().set_complete(false);
  f.Topology().mutable_shards(1)->add_initial()->set_last(7);
  for (std::uint32_t s = 0; s < 2; ++s) {
    for (std::uint32_t i = 0; i < 3; ++i) f.AddBlank(s, i);
  }
  std::vector<v1::FormRequest> forms;
  for (const Action& action : f.Plan().actions) {
    if (const auto* create = std::get_if<CreateForm>(&action)) forms.push_back(create->form);
  }
  ASSERT_EQ(forms.size(), 2u);
  EXPECT_EQ(forms[1].members_size(), 3);
  EXPECT_EQ(forms[1].ranges(0).last(), 7u);
  EXPECT_EQ(forms[1].topology().version(), 2u);
  EXPECT_EQ(forms[1].settings().version(), 1u);
  // Half done: only those that are still blank are asked again, with the same content.
  f.seen.forms.get()->emplace(f.Uid(1), forms[1]);
  f.Storage(1, 0).info = InfoOf(f, 1, 0);
  const Form again = Only<Form>(f);
  EXPECT_THAT(again.replicas, ElementsAre(f.Replica(1, 1), f.Replica(1, 2)));
}

TEST(Plan, ManyShardsAreBootstrappedInWaves) {
  constexpr std::uint32_t kShards = 130;
  Fixture f = Fixture::AtRest(kShards);
  f.seen.forms.get()->clear();
  f.Topology().set_complete(false);
  for (std::uint32_t s = 0; s < kShards; ++s) f.AddBlank(s);
  const auto record_wave = [&f] {
    const std::size_t before = f.seen.forms.value().size();
    for (const Action& action : f.Plan().actions) {
      if (const auto* create = std::get_if<CreateForm>(&action))
        f.seen.forms.get()->emplace(ShardUid(create->form.shard()), create->form);
    }
    return f.seen.forms.value().size() - before;
  };
  EXPECT_EQ(record_wave(), 125u);
  EXPECT_EQ(record_wave(), 0u);
  f.Storage(0).info = InfoOf(f, 0, 0);
  EXPECT_EQ(record_wave(), 1u);
}

TEST(Plan, ASplitIsClosedWithTheWeightOfItsTarget) {
  Fixture f = Grown(1, [](Fixture& g) {
    g.spec.shards["shard-1"].weight = 70;
    AddTask(&g.Info(0), "split-shard-0-shard-1-1", g.Uid(1), v1::SPLIT_COMMITTED);
  });
  const v1::Settings settings = Only<CreateSettings>(f).settings;
  EXPECT_THAT(settings.closed_splits(), ElementsAre("split-shard-0-shard-1-1"));
  EXPECT_EQ(settings.shards(1).weight(), 70u);
}

TEST(Plan, NoSplitIsClosedWhileAnotherIsOnItsWay) {
  Fixture f = Fixture::AtRest(2);
  f.spec.shard_num = 4;
  f.AddCreating(2);
  f.AddCreating(3);
  EXPECT_THAT(f.Keys(),
              ElementsAre("split split-shard-0-shard-2-1", "split split-shard-1-shard-3-1"));
  AddTask(&f.Info(0), "split-shard-0-shard-2-1", f.Uid(2), v1::SPLIT_COMMITTED);
  EXPECT_THAT(f.Keys(), ElementsAre("split split-shard-1-shard-3-1"));
  AddTask(&f.Info(1), "split-shard-1-shard-3-1", f.Uid(3), v1::SPLIT_FENCING);
  EXPECT_THAT(f.Keys(), IsEmpty());
  f.Info(1).mutable_splits(0)->set_state(v1::SPLIT_COMMITTED);
  EXPECT_EQ(Only<CreateSettings>(f).settings.closed_splits_size(), 2);
}

TEST(Plan, NewSpacesGetNewNumbersAndOldOnesKeepTheirs) {
  Fixture f = Fixture::AtRest(1);
  f.spec.spaces = {"accounts", "orders"};
  const v1::Topology topology = Only<CreateTopology>(f).topology;
  ASSERT_EQ(topology.spaces_size(), 2);
  EXPECT_EQ(topology.spaces(0).name(), "orders");
  EXPECT_EQ(topology.spaces(0).number(), 1u);
  EXPECT_EQ(topology.spaces(1).number(), 2u);
}

TEST(Plan, ZonesAndDistancesReachTheTopology) {
  Fixture f = Fixture::AtRest(1, 3);
  f.spec.zones = {{f.Replica(0, 1), "b"}, {f.Replica(0, 2), "c"}};
  f.spec.distances = {{"a", "b", 10}};
  const v1::Topology topology = Only<CreateTopology>(f).topology;
  const auto zone = [&](int replica) { return topology.shards(0).replicas(replica).zone(); };
  EXPECT_EQ(zone(0), "");
  EXPECT_EQ(zone(1), "b");
  EXPECT_EQ(zone(2), "c");
  ASSERT_EQ(topology.distances_size(), 1);
  EXPECT_EQ(topology.distances(0).from(), "a");
  EXPECT_EQ(topology.distances(0).to(), "b");
  EXPECT_EQ(topology.distances(0).distance(), 10u);
  // Taken back again.
  f.Topology() = topology;
  f.spec.zones.clear();
  f.spec.distances.clear();
  const v1::Topology without = Only<CreateTopology>(f).topology;
  EXPECT_EQ(without.shards(0).replicas(1).zone(), "");
  EXPECT_EQ(without.distances_size(), 0);
}

TEST(Plan, RemovedShardsAreNamedForEver) {
  Fixture f = Draining([](Fixture& g) {
    g.Drain(2, 1);
    g.Info(2).set_retired(true);
  });
  const v1::Topology topology = Only<CreateTopology>(f).topology;
  EXPECT_EQ(topology.shards_size(), 2);
  EXPECT_THAT(topology.removed_shards(), ElementsAre(f.Uid(2).value()));
}

TEST(Plan, AShardThatWasRemovedJustBeforeItsBootstrapIsStopped) {
  Fixture f = Fixture::AtRest(2);
  f.AddCreating(2);
  f.AddBlank(2);
  v1::Topology& topology = f.NextTopology();
  topology.mutable_shards()->RemoveLast();
  topology.add_removed_shards(f.Uid(2).value());
  ASSERT_TRUE(f.seen.forms.get()->contains(f.Uid(2)));
  EXPECT_THAT(f.Keys(), ::testing::Contains("stop storage " + f.Replica(2)));
}

TEST(Plan, ADeletedTopologyThatOnlyAFormHoldsIsRecordedAgain) {
  Fixture f = Fixture::AtRest(2);
  f.AddCreating(2);
  f.AddBlank(2);
  const v1::Topology lost = f.NextTopology();
  v1::FormRequest& form = f.seen.forms.get()->at(f.Uid(2));
  form.set_collection(testing::kCollection);
  *form.mutable_topology() = lost;
  f.seen.topologies.get()->erase(lost.version());
  f.Topology().mutable_shards()->RemoveLast();
  EXPECT_EQ(Only<CreateTopology>(f).topology.SerializeAsString(), lost.SerializeAsString());
}

TEST(Plan, AnEmptyShardThatNoTopologyNamesIsStoppedDespiteItsForm) {
  Fixture f = Fixture::AtRest(2);
  f.AddCreating(2);
  f.Topology().mutable_shards()->RemoveLast();
  EXPECT_THAT(f.Keys(), ::testing::Not(::testing::Contains("stop storage " + f.Replica(2))));
  f.AddBlank(2);
  EXPECT_THAT(f.Keys(), ::testing::Contains("stop storage " + f.Replica(2)));
}

// ---- what is told ----

TEST(Plan, ConditionsExplain) {
  Fixture f = Fixture::AtRest(3);
  Report report = f.Plan().report;
  EXPECT_EQ(report.Find("Ready")->status, ConditionStatus::kTrue);
  EXPECT_EQ(report.Find("Available")->status, ConditionStatus::kTrue);
  EXPECT_EQ(report.Find("TopologyConverged")->status, ConditionStatus::kTrue);
  EXPECT_EQ(report.Find("Resharding")->status, ConditionStatus::kFalse);
  EXPECT_EQ(report.Find("Balanced")->status, ConditionStatus::kTrue);
  EXPECT_EQ(report.Find("FewBuckets")->status, ConditionStatus::kFalse);

  f.seen.rebalancer.get()->set_remaining(1);
  EXPECT_EQ(f.Plan().report.Find("Ready")->message, "1 bucket remains to be moved");
  f.seen.rebalancer.get()->set_remaining(7);
  report = f.Plan().report;
  EXPECT_EQ(report.Find("Ready")->message, "7 buckets remain to be moved");
  EXPECT_EQ(report.Find("Resharding")->reason, "BucketsMove");
  f.seen.rebalancer.get()->set_moved(2);
  f.seen.rebalancer.get()->set_bytes(10 << 20);
  f.seen.rebalancer.get()->set_eta_millis(4000);
  EXPECT_THAT(f.Plan().report.Find("Resharding")->message,
              HasSubstr("7 remain (35 MiB, about 4 s; 10 MiB copied)"));
  f.seen.rebalancer.get()->set_remaining(0);

  f.spec.shard_num = 2;
  f.spec.scale_down = ScaleDownPolicy::kForbid;
  report = f.Plan().report;
  EXPECT_EQ(report.Find("ScaleDownBlocked")->status, ConditionStatus::kTrue);
  EXPECT_THAT(report.Find("ScaleDownBlocked")->message,
              HasSubstr("scaleDown.policy is Forbid, so shard-2 cannot be removed"));
  EXPECT_EQ(report.Find("Ready")->reason, "ScaleDownBlocked");

  f.spec.scale_down = ScaleDownPolicy::kDrain;
  for (std::uint32_t i = 0; i < 3; ++i) f.Info(i).set_free_bytes(70 << 20);
  EXPECT_THAT(f.Plan().report.Find("ScaleDownBlocked")->message,
              HasSubstr("180 MiB each, and the smallest volume has 170 MiB"));
  for (std::uint32_t i = 0; i < 3; ++i) (*f.Info(i).mutable_gauges())["garbage_bytes"] = 5 << 20;
  EXPECT_THAT(f.Plan().report.Find("ScaleDownBlocked")->message,
              HasSubstr("the smallest volume has 175 MiB"));
}

TEST(Plan, CountsOfShardsAtDifferentLevelsCompare) {
  Fixture f = Fixture::AtRest(2);
  f.Info(0).set_level(1);
  f.Info(0).mutable_buckets()->set_active(2);
  f.Info(1).mutable_buckets()->set_active(1);
  f.Topology().set_bucket_count(f.spec.bucket_count = 2);
  const std::vector<ShardReport> shards = f.Plan().report.shards;
  EXPECT_EQ(shards.at(0).buckets, 2u);
  EXPECT_EQ(shards.at(0).etalon, 2.0);
  EXPECT_EQ(shards.at(1).buckets, 2u);
  EXPECT_EQ(shards.at(1).etalon, 2.0);
}

TEST(Plan, EveryWaitTellsWhatForHowMuchAndSinceWhen) {
  Fixture f = Draining([](Fixture& g) {
    g.Info(2).mutable_buckets()->set_active(12);
    g.Info(2).mutable_buckets()->set_pinned(2);
  });
  const Report first = f.Plan().report;
  ASSERT_EQ(first.waits.size(), 1u);
  EXPECT_THAT(first.waits[0].what, HasSubstr("shard-2 to be drained; 2 of its buckets are pinned"));
  EXPECT_EQ(first.waits[0].left, "14 buckets");
  EXPECT_THAT(first.waits[0].next, HasSubstr("volumes are kept"));
  EXPECT_EQ(first.waits[0].since, f.now);
  EXPECT_THAT(first.Find("Resharding")->message, HasSubstr("14 buckets"));
  const SteadyTime began = f.now;
  f.seen.last = first;
  f.now += std::chrono::seconds(30);
  f.Info(2).mutable_buckets()->set_active(3);
  const Report second = f.Plan().report;
  EXPECT_EQ(second.waits[0].since, began);
  EXPECT_EQ(second.waits[0].left, "5 buckets");
  EXPECT_EQ(second.Find("Resharding")->since, began);
}

TEST(Plan, ADrainThatNobodyDrivesSaysSo) {
  Fixture f = Draining([](Fixture& g) {
    g.spec.rebalancing.mode = RebalancingMode::kDisabled;
    g.Settings().set_mode(v1::REBALANCER_DISABLED);
    g.Settings().set_rebalancer(0);
  });
  EXPECT_THAT(f.Plan().report.waits.at(0).what,
              HasSubstr("rebalancing.mode is Disabled, so nothing moves"));
}

TEST(Plan, UnknownMovesNeitherStartNorEndAResharding) {
  Fixture f = Fixture::AtRest(3);
  const auto resharding = [&](const char* state, std::uint64_t remaining) {
    f.seen.rebalancer.get()->set_state(state);
    f.seen.rebalancer.get()->set_remaining(remaining);
    f.seen.last = f.Plan().report;
    return f.seen.last.Find("Resharding")->status;
  };
  EXPECT_EQ(resharding("BALANCED", 0), ConditionStatus::kFalse);
  EXPECT_EQ(resharding("WAITING", 0), ConditionStatus::kFalse);
  EXPECT_EQ(resharding("MOVING", 7), ConditionStatus::kTrue);
  EXPECT_EQ(resharding("WAITING", 0), ConditionStatus::kTrue);
  EXPECT_EQ(resharding("BALANCED", 0), ConditionStatus::kFalse);
}

TEST(Plan, ReadyMentionsATinyTransferRate) {
  Fixture f = Fixture::AtRest(3);
  f.spec.rebalancing.max_transfer_bytes_per_second = 1;
  f.Settings().set_max_transfer_bytes_per_second(1);
  EXPECT_EQ(f.Plan().report.Find("Ready")->status, ConditionStatus::kTrue);
  EXPECT_THAT(f.Plan().report.Find("Ready")->message, HasSubstr("only 1 B/s"));
  f.seen.rebalancer.get()->set_remaining(7);
  EXPECT_THAT(f.Plan().report.Find("Ready")->message, HasSubstr("only 1 B/s"));
}

TEST(Plan, ReadyNamesInputWithoutEffect) {
  Fixture f = Fixture::AtRest(3);
  const auto message = [&] {
    const Report report = f.Plan().report;
    EXPECT_EQ(report.Find("Ready")->status, ConditionStatus::kTrue);
    EXPECT_EQ(report.Find("Stalled")->status, ConditionStatus::kFalse);
    return report.Find("Ready")->message;
  };
  f.spec.shards["shard-2"] = {};
  f.spec.adopt = f.seen.collection;
  EXPECT_THAT(message(), ::testing::EndsWith("routers are ready"));
  f.spec.shards["shard-7"].weight = 5;
  f.spec.zones["orders-router-9"] = "a";
  f.spec.adopt = CollectionId(f.seen.collection.value() + 1);
  f.spec.violations = {"spec.a: unknown field"};
  EXPECT_THAT(message(), ::testing::AllOf(HasSubstr("these shards do not exist: shard-7;"),
                                          HasSubstr("processes do not exist: orders-router-9;"),
                                          HasSubstr("etalon.dev/adopt has no effect"),
                                          HasSubstr("spec.a: unknown field (tolerated")));
}

TEST(Plan, Warnings) {
  Fixture f = Fixture::AtRest(3);
  for (const char* shard : {"shard-0", "shard-1", "shard-2"}) f.spec.shards[shard].weight = 0;
  EXPECT_EQ(f.Plan().report.Find("Balanced")->reason, "AllWeightsZero");
  Fixture few = Fixture::AtRest(3);
  few.spec.bucket_count = 299;
  few.Topology().set_bucket_count(299);
  EXPECT_EQ(few.Plan().report.Find("FewBuckets")->status, ConditionStatus::kTrue);
  few.spec.bucket_count = 300;
  few.Topology().set_bucket_count(300);
  EXPECT_EQ(few.Plan().report.Find("FewBuckets")->status, ConditionStatus::kFalse);
  few.spec.bucket_count = 3;  // bucketCount = shardNum is a layout of its own
  few.Topology().set_bucket_count(3);
  EXPECT_EQ(few.Plan().report.Find("FewBuckets")->status, ConditionStatus::kFalse);
}

TEST(Plan, ForeignVolumesAreNamedWithTheWayOut) {
  Fixture f = Fixture::Blank(1);
  f.AddBlank(0);
  f.Info(0).set_collection(99);
  const Report report = f.Plan().report;
  EXPECT_EQ(report.Find("Stalled")->status, ConditionStatus::kTrue);
  EXPECT_THAT(report.Find("Stalled")->message, HasSubstr("etalon.dev/adopt: 0000000000000063"));
}

// The records of a collection are gone, and its volumes are here. Storages know what it was.
Fixture Adopted(std::uint32_t shards) {
  Fixture f = Fixture::AtRest(shards);
  f.Topology().add_removed_shards(f.Uid(7).value());
  for (std::uint32_t i = 0; i < shards; ++i) *f.Info(i).mutable_topology() = f.Topology();
  f.seen.topologies = Topologies();
  f.seen.settings = SettingsByVersion();
  f.seen.forms = Forms();
  f.seen.routers = std::map<std::string, RouterSeen>();
  return f;
}

TEST(Plan, AnAdoptedCollectionGoesOnFromWhatItsStoragesKnow) {
  Fixture f = Adopted(3);
  f.spec.shard_num = 1;  // how many it had is not asked of people
  f.spec.spaces = {"accounts", "orders"};
  const v1::Topology topology = Only<CreateTopology>(f).topology;
  EXPECT_EQ(topology.version(), 3u);
  EXPECT_TRUE(topology.complete());
  EXPECT_EQ(topology.shards_size(), 3);
  ASSERT_EQ(topology.spaces_size(), 2);
  EXPECT_EQ(topology.spaces(0).name(), "orders") << "records are stored under its number";
  EXPECT_THAT(topology.removed_shards(), ElementsAre(f.Uid(7).value()));

  f.spec.bucket_count = 10;
  EXPECT_THAT(f.Plan().report.Find("Stalled")->message, HasSubstr("(orders, 3000 buckets"));
}

TEST(Plan, AnAdoptedCollectionIsNotServedInPart) {
  Fixture f = Adopted(3);
  f.AddBlank(1);
  const PlanOutput part = f.Plan();
  EXPECT_TRUE(part.actions.empty());
  EXPECT_THAT(part.report.Find("Ready")->message,
              HasSubstr("2000 of 3000 buckets, and an incomplete collection cannot be served: the "
                        "volumes of shard-1 are empty"));

  // It had none: it was not formed yet, or drained. Its name is not used again.
  f.Info(2).mutable_buckets()->set_active(2000);
  const v1::Topology topology = Only<CreateTopology>(f).topology;
  EXPECT_EQ(topology.shards_size(), 2);
  EXPECT_THAT(topology.removed_shards(), ElementsAre(f.Uid(7).value(), f.Uid(1).value()));
  for (const v1::ShardInfo& shard : topology.shards()) EXPECT_EQ(shard.initial_size(), 0);
}

// The records are those of a backup from before there was a third shard.
TEST(Plan, RecordsOlderThanTheCollectionAreTakenOverFromItsStorages) {
  Fixture f = Fixture::AtRest(2);
  f.AddCreating(2);
  const v1::Topology lost = f.NextTopology();
  f.seen.topologies.get()->erase(lost.version());
  f.Topology().mutable_shards()->RemoveLast();
  f.seen.storages.get()->erase(f.Replica(2));
  f.Info(0).set_topology_version(lost.version());
  *f.Info(0).mutable_topology() = lost;
  const v1::Topology recorded = Only<CreateTopology>(f).topology;
  EXPECT_EQ(recorded.SerializeAsString(), lost.SerializeAsString());
  EXPECT_THAT(f.Plan().report.Find("Ready")->message, HasSubstr("records are older"));
  f.spec.paused = true;
  EXPECT_TRUE(f.Plan().actions.empty());
}

// A restored API server may lack the record of how a shard was formed. Its storages know that it
// was.
TEST(Plan, AShardWhoseFormWasForgottenIsAFormedOne) {
  Fixture f = Fixture::AtRest(2, 3);
  f.seen.forms.get()->erase(f.Uid(1));
  f.Info(1).set_leader(false);
  EXPECT_THAT(f.Keys(), IsEmpty());
  EXPECT_THAT(f.Plan().report.Find("Ready")->message, HasSubstr("waiting for a leader of shard-1"));
  for (const std::uint32_t lost : {0, 1}) {
    f.Kill(1, lost);
    f.Storage(1, lost).process.disk_lost = true;
  }
  EXPECT_EQ(f.Plan().report.Find("Available")->reason, "MajorityLost");
}

// Its records may have been lost with the API server, and its buckets are there.
TEST(Plan, AShardThatNobodyAnswersForStaysInTheTopology) {
  Fixture f = Fixture::AtRest(3);
  f.spec.shard_num = 2;
  f.Settings().mutable_shards(2)->set_weight(0);
  f.Topology().mutable_shards(2)->set_state(v1::SHARD_CREATING);
  f.seen.forms.get()->erase(f.Uid(2));
  f.Silence(2);
  EXPECT_THAT(f.Keys(), IsEmpty());
  EXPECT_THAT(f.Plan().report.Find("Ready")->message, HasSubstr("whether it was bootstrapped"));
}

// Nobody says what is on the disk of a process that does not run.
TEST(Plan, ADiskIsNotDiscardedBecauseNobodyAnswers) {
  Fixture f = Removed([](Fixture& fixture) {
    fixture.seen.forms.get()->erase(fixture.Uid(2));
    fixture.Kill(2);
  });
  EXPECT_FALSE(Only<StopStorage>(f).discard);
}

// What only a router has may name more shards, and who has sent them buckets may be silent.
TEST(Plan, ATopologyThatOnlyRoutersHaveIsFollowedOnceAllShardsAnswer) {
  Fixture f = Fixture::AtRest(2);
  f.RouterInfo(0).set_topology_version(7);
  f.Silence(1);
  EXPECT_TRUE(f.Plan().actions.empty());
  EXPECT_THAT(f.Plan().report.Find("Ready")->message, HasSubstr("leader of shard-1"));
  f.Storage(1).info = InfoOf(f, 1, 0);
  EXPECT_EQ(Only<CreateTopology>(f).topology.version(), 8u);
}

// Its volume was kept, and its name was the first that came to mind.
TEST(Plan, ARemovedShardOfAnAdoptedCollectionEndsAgain) {
  Fixture f = Adopted(2);
  f.AddBlank(7);
  f.Storage(7).info = InfoOf(f, 7, 0);
  f.Info(7).clear_buckets();
  f.Info(7).set_retired(true);
  EXPECT_THAT(f.Keys(),
              ElementsAre("create topology 3", "delete shard-7 (" + ToHex(f.Uid(7).value()) + ")"));
}

TEST(Plan, WakesForARestart) {
  Fixture f = Fixture::AtRest(1);
  f.Kill(0);
  f.Storage(0).process.restart_at = f.now + std::chrono::seconds(2);
  const PlanOutput plan = f.Plan();
  EXPECT_EQ(plan.wake_at, f.now + std::chrono::seconds(2));
  EXPECT_EQ(plan.report.Find("Available")->status, ConditionStatus::kFalse);
}

TEST(Plan, AvailableNamesALimitThatRejectsWrites) {
  Fixture f = Fixture::AtRest(2);
  v1::Alert& alert = *f.Info(1).add_alerts();
  alert.set_code("WRITES_REJECTED");
  alert.set_text("too many IDs");
  const Report report = f.Plan().report;
  EXPECT_EQ(report.Find("Available")->status, ConditionStatus::kTrue);
  EXPECT_THAT(report.Find("Available")->message, HasSubstr("rejecting some writes: too many IDs"));
}

TEST(Plan, AShardWithoutRoomIsNotAvailable) {
  Fixture f = Fixture::AtRest(2);
  f.Info(1).add_alerts()->set_code("DISK_FULL");
  const Report report = f.Plan().report;
  EXPECT_EQ(report.Find("Available")->status, ConditionStatus::kFalse);
  EXPECT_EQ(report.Find("Available")->reason, "DiskFull");
  EXPECT_THAT(report.Find("Available")->message, HasSubstr(f.Info(1).replica()));
}

TEST(Plan, ALostMajorityIsSaidAndLeftAlone) {
  Fixture f = Fixture::AtRest(2, 3);
  const auto says = [&] {
    const PlanOutput plan = f.Plan();
    EXPECT_TRUE(plan.actions.empty());
    return *plan.report.Find("Available");
  };
  // Nobody leads: that alone says nothing of disks.
  f.Info(1, 0).set_leader(false);
  f.Info(1, 0).set_lease(false);
  EXPECT_EQ(says().reason, "NoAnswer");
  // One blank disk, one damaged: what is left is no majority.
  f.Info(1, 0).set_member(77);
  f.Info(1, 0).set_formed(false);
  EXPECT_EQ(says().reason, "NoAnswer");
  f.Kill(1, 1);
  f.Storage(1, 1).process.disk_lost = true;
  EXPECT_EQ(says().reason, "MajorityLost");
  EXPECT_EQ(says().status, ConditionStatus::kFalse);
  for (const std::string& part :
       {f.Replica(1, 0), f.Replica(1, 1), f.Replica(1, 2), std::string("etalonctl recover")})
    EXPECT_THAT(says().message, HasSubstr(part));
  // One that is merely down may come back.
  f.Storage(1, 1).process.disk_lost = false;
  f.Storage(1, 1).process.restart_at = SteadyTime::max();
  EXPECT_NE(says().reason, "MajorityLost");
}

TEST(Plan, TheOldestThatRunsIsTold) {
  Fixture f = Fixture::AtRest(1, 3);
  f.Info(0, 0).set_version("0.10.0");
  f.Info(0, 1).set_version("0.9.1");
  f.Info(0, 2).set_version("0.10.0");
  f.RouterInfo(0).set_version("0.11.0");
  f.RouterInfo(1).set_topology_version(1);
  const Report report = f.Plan().report;
  EXPECT_EQ(report.version, "0.9.1");
  EXPECT_EQ(report.routers_topology, 1u);
  // Nobody answers for a moment: nothing else runs by that.
  f.seen.last = report;
  for (std::uint32_t i = 0; i < 3; ++i) f.Silence(0, i);
  for (std::uint32_t i = 0; i < 2; ++i) f.Router(i).info = {};
  EXPECT_EQ(f.Plan().report.version, "0.9.1");
  EXPECT_EQ(f.Plan().report.routers_topology, 0u);
}

TEST(Plan, AFailureThatRepeatsStalls) {
  Fixture f = Fixture::AtRest(1);
  f.seen.failures["split x"] = {"all buckets are pinned", f.now, 5};
  EXPECT_THAT(f.Plan().report.Find("Stalled")->message,
              HasSubstr("split x failed 5 times: all buckets are pinned"));
}

}  // namespace
}  // namespace etalon::controller
