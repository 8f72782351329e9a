#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "operator/plan/testing/situations.h"

namespace etalon::controller::testing {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string WhyStalled(const Fixture& f) { return f.Plan().report.Find("Stalled")->message; }

// Leaves only the volumes, of which the first has the topology.
void BeginAdoption(Fixture* f) {
  *f->Info(0).mutable_topology() = f->Topology();
  Observed seen = Fixture::Blank(1).seen;
  seen.storages = f->seen.storages;
  seen.recorded_adoption = true;
  f->seen = seen;
}

TEST(LostShards, AnySignOfDataPreventsTheBootstrapOfACollection) {
  const std::vector<Change> signs = {
      [](Fixture& f) { f.seen.had_data = true; },
      [](Fixture& f) {
        f.seen.fleet = RouterFleet{2, 5};
      },
      [](Fixture& f) { f.seen.doomed.get()->insert(f.Uid(3)); },
      [](Fixture& f) { f.seen.forms.get()->emplace(f.Uid(0), v1::FormRequest()); }};
  for (const Change& sign : signs) {
    Fixture f = Blank(1, sign);
    f.AddBlank(0);
    EXPECT_THAT(f.Keys(), IsEmpty());
    EXPECT_THAT(WhyStalled(f), HasSubstr("no volume has data of collection 00000000000000c0"));
  }
}

TEST(LostShards, AShardIsNotBootstrappedAgainOnItsOriginalEmptyVolumesOrWithoutItsForm) {
  for (const bool has_form : {true, false}) {
    Fixture f = Fixture::AtRest(2, 3);
    if (!has_form) f.seen.forms.get()->erase(f.Uid(1));
    for (std::uint32_t i = 0; i < 3; ++i) f.AddBlank(1, i);
    EXPECT_THAT(f.Keys(), IsEmpty());
    EXPECT_THAT(WhyStalled(f), HasSubstr("etalonctl abandon shard-1 --yes-lose-data"));
    EXPECT_THAT(f.Plan().report.Find("Available")->message, HasSubstr("etalonctl abandon shard-1"));
  }
}

TEST(LostShards, TheAnnotationActsOnlyOnLostVolumes) {
  Fixture f = Fixture::AtRest(2, 3);
  f.spec.abandon = {f.Uid(1)};
  EXPECT_THAT(f.Keys(), IsEmpty());
  EXPECT_THAT(WhyStalled(f), HasSubstr("shard-1 has a leader"));
  for (std::uint32_t i = 0; i < 3; ++i) f.Silence(1, i);
  f.AddBlank(1, 0);
  EXPECT_THAT(f.Keys(), IsEmpty());
  EXPECT_THAT(WhyStalled(f), HasSubstr("may still exist"));
  f.AddBlank(1, 1);
  EXPECT_THAT(f.Keys(), IsEmpty()) << "the third replica may be restarting";
  f.AddBlank(1, 2);
  EXPECT_THAT(f.Keys(), ElementsAre("create topology 3"));
}

TEST(LostShards, AnIsolatedShardIsLeftAloneUntilItIsAbandoned) {
  Fixture f = Fixture::AtRest(2, 3);
  const auto isolate = [&f](std::uint32_t i) {
    f.Info(1, i).set_leader(false);
    f.Info(1, i).mutable_integrity()->set_state(v1::Integrity::DAMAGED);
    f.Info(1, i).mutable_integrity()->set_isolated(true);
  };
  for (std::uint32_t i = 0; i < 3; ++i) isolate(i);
  EXPECT_THAT(f.Keys(), IsEmpty());
  EXPECT_THAT(f.Plan().report.Find("Available")->message, HasSubstr("--salvage shard-1"));
  f.spec.abandon = {f.Uid(1)};
  EXPECT_THAT(f.Keys(), ElementsAre("create topology 3"));
  f.Info(1, 2).clear_integrity();
  EXPECT_THAT(f.Keys(), IsEmpty()) << "the salvage may lack what that replica has";
}

TEST(LostShards, TheMemoryOfANewShardsLeaderIsPutOnRecord) {
  const Fixture f = Grown(1, [](Fixture& g) {
    g.AddBlank(1);
    g.seen.forms.get()->erase(g.Uid(1));
    g.seen.led[g.Uid(1)] = g.now;
    g.seen.compacts_forms = true;
  });
  EXPECT_THAT(f.Keys(), ElementsAre(HasSubstr("record members"), HasSubstr("record members")));
}

TEST(LostShards, AnAbandonedShardWhoseVolumesReturnIsOnlyStopped) {
  const Fixture f = Removed([](Fixture& g) { g.Storage(2).info = InfoOf(g, 2, 0); });
  EXPECT_THAT(f.Keys(), ElementsAre("stop shard-2"));
}

TEST(LostShards, AnAdoptionNeedsOnlyAMajority) {
  Fixture f = Fixture::AtRest(2, 3);
  BeginAdoption(&f);
  f.Silence(0, 2);
  f.Info(1, 2).set_collection(99);
  EXPECT_THAT(f.Keys(), ElementsAre("create topology 3"));
}

TEST(LostShards, AnAdoptionReadsVolumesThatItsTopologyDoesNotKnow) {
  Fixture f = Fixture::AtRest(1);
  BeginAdoption(&f);
  f.seen.shards_with_volumes = {0, 1};
  EXPECT_THAT(f.Keys(), ElementsAre("start storage " + f.Replica(1)));
  f.AddBlank(1);
  EXPECT_THAT(f.Keys(), ElementsAre("create topology 3"));
}

TEST(LostShards, ANewCollectionFirstReadsVolumesBeyondShardNum) {
  Fixture f = Fixture::Blank(1);
  f.seen.shards_with_volumes = {1};
  EXPECT_THAT(f.Keys(), ElementsAre("start storage " + f.Replica(1)));
  f.AddBlank(0);
  f.seen.shards_with_volumes = {0, 1};
  EXPECT_THAT(f.Keys(), ElementsAre("start storage " + f.Replica(1)));
  f.AddBlank(1);
  EXPECT_THAT(f.Keys(), ElementsAre("create topology 1"));
  f.seen.problems.push_back({Problem::kStalled, "Conflict", "a claim is in the way"});
  EXPECT_THAT(f.Keys(), IsEmpty());
  f.Info(1).set_collection(99);
  EXPECT_THAT(WhyStalled(f), ::testing::EndsWith("etalon.dev/adopt: 0000000000000063"));
}

TEST(OlderVolumes, AFinishedSplitIsAbortedOrClosedAgain) {
  Fixture f = Fixture::AtRest(2);
  f.Settings().add_closed_splits("old");
  AddTask(&f.Info(0), "old", f.Uid(1), v1::SPLIT_COPYING);
  EXPECT_THAT(f.Keys(), ElementsAre("abort split old"));
  f.Info(0).mutable_splits(0)->set_state(v1::SPLIT_COMMITTED);
  EXPECT_THAT(f.Keys(), ElementsAre("create settings 2"));
}

TEST(OlderVolumes, TopologySettingsAndFormatAreAppliedAgain) {
  Fixture f = Fixture::AtRest(2);
  for (std::uint32_t i = 0; i < 2; ++i) {
    f.Info(i).set_max_format(2);
    f.RouterInfo(i).set_max_format(2);
  }
  f.Info(0).set_state_version(2);
  f.Info(1).set_topology_version(1);
  f.Info(1).set_settings_version(0);
  for (const char* action : {"apply topology 2", "apply settings 1", "to data format 2"})
    EXPECT_THAT(f.Keys(), Contains(HasSubstr(action)));
}

TEST(OlderVolumes, VotersThatNoLongerExistAreReported) {
  Fixture f = Fixture::AtRest(1);
  f.Storage(0).info = Fixture::AtRest(1, 3).Info(0);
  f.Info(0).set_leader(false);
  EXPECT_THAT(f.Plan().report.Find("Ready")->message, HasSubstr("etalonctl recover"));
}

}  // namespace
}  // namespace etalon::controller::testing
