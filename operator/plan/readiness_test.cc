#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "operator/plan/testing/situations.h"

namespace etalon::controller::testing {
namespace {

std::string ReadyReason(const Change& change) {
  Fixture f = AtRest3(2, change);
  f.seen.last = f.Plan().report;
  return f.Plan().report.Find("Ready")->reason;
}

TEST(Readiness, NeedsAVerdictOnTheCurrentSettings) {
  EXPECT_EQ(ReadyReason([](Fixture&) {}), "AsSpecified") << "version 0.2.0 names no settings";
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.seen.rebalancer.get()->set_settings_version(1); }),
            "AsSpecified");
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.seen.rebalancer.get()->set_settings_version(0); }),
            "Waiting");
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.seen.rebalancer = {}; }), "Waiting");
  EXPECT_EQ(ReadyReason([](Fixture& f) {
              f.seen.rebalancer.get()->set_state("MOVING");
              f.seen.rebalancer.get()->add_shards()->set_etalon(500);
            }),
            "Waiting");
}

TEST(Readiness, NeedsEveryBucket) {
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.Info(1).mutable_buckets()->set_quarantined(1); }),
            "BucketsQuarantined");
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.Info(1).add_alerts()->set_code("HELD_TRANSFER"); }),
            "TransferHeld");
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.Info(1).clear_buckets(); }), "BucketsLost");
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.Info(1).mutable_buckets()->set_pinned(1); }), "Waiting");
}

TEST(Readiness, NeedsSpaceForWritesAndForCatchingUp) {
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.Info(1).add_alerts()->set_code("DISK_FULL"); }),
            "DiskFull");
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.Info(1, 2).add_alerts()->set_code("DISK_FULL"); }),
            "AsSpecified");
  const PlanOutput plan = AtRest3(2, [](Fixture& f) {
                            v1::Alert& alert = *f.Info(1, 2).add_alerts();
                            alert.set_code("SNAPSHOT_BLOCKED");
                            alert.set_text("it needs 9 MiB");
                          }).Plan();
  for (const char* type : {"Ready", "Stalled"}) {
    EXPECT_EQ(plan.report.Find(type)->reason, "DiskFull");
    EXPECT_THAT(plan.report.Find(type)->message, ::testing::HasSubstr("it needs 9 MiB"));
  }
}

TEST(Readiness, NeedsOneHistoryInEachShard) {
  EXPECT_EQ(ReadyReason([](Fixture& f) { f.Info(1, 2).add_alerts()->set_code("DIVERGED"); }),
            "Diverged");
}

TEST(Readiness, AShardWithADivergedReplicaIsLocked) {
  Fixture f =
      AtRest3(2, [](Fixture& fixture) { fixture.Info(1, 2).add_alerts()->set_code("DIVERGED"); });
  const v1::Settings settings = std::get<CreateSettings>(f.Plan().actions.at(0)).settings;
  EXPECT_FALSE(settings.shards(0).locked());
  EXPECT_TRUE(settings.shards(1).locked());
}

TEST(Readiness, ADivergedReplicaCountsUntilItRespondsWithoutTheAlert) {
  const auto diverge = [](Fixture& f) { f.Info(1, 2).add_alerts()->set_code("DIVERGED"); };
  const v1::Settings locked =
      std::get<CreateSettings>(AtRest3(2, diverge).Plan().actions.at(0)).settings;
  const auto lock = [&](Fixture& f) { *f.Settings().mutable_shards() = locked.shards(); };
  Fixture f = AtRest3(2, lock);
  EXPECT_FALSE(std::get<CreateSettings>(f.Plan().actions.at(0)).settings.shards(1).locked());
  f.Silence(1, 2);
  EXPECT_THAT(f.Keys(), ::testing::Not(::testing::Contains(::testing::HasSubstr("settings"))));
}

TEST(Readiness, ADivergedReplicaOutlastsAReductionOfTheReplicas) {
  Fixture f = AtRest3(1, [](Fixture& fixture) { fixture.spec.replicas_per_shard = 1; });
  const auto removes = ::testing::Contains(::testing::HasSubstr("remove member"));
  EXPECT_THAT(f.Keys(), removes);
  f.Info(0, 2).add_alerts()->set_code("DIVERGED");
  EXPECT_THAT(f.Keys(), ::testing::Not(removes));
}

TEST(Readiness, NeedsSomeRouterToReachEachLeaderAndEachLeaderItsFollowers) {
  for (const std::uint32_t cut : {1U, 2U}) {
    EXPECT_EQ(ReadyReason([cut](Fixture& f) {
                for (std::uint32_t i = 0; i < cut; ++i)
                  f.RouterInfo(i).add_shards()->add_replicas()->set_name(f.Replica(1));
              }),
              cut == 1 ? "AsSpecified" : "Waiting");
  }
  EXPECT_EQ(ReadyReason([](Fixture& f) {
              f.Info(0).mutable_progress(1)->set_recent(false);
              f.Info(0).mutable_progress(1)->set_lag_millis(60'000);
            }),
            "Waiting");
}

TEST(Readiness, NeedsConnectionsBetweenFollowers) {
  const auto unconnected = [](Fixture& f) {
    (*f.Info(1, 2).mutable_gauges())["unconnected_members"] = 1;
  };
  EXPECT_EQ(ReadyReason(unconnected), "Waiting");
  EXPECT_THAT(AtRest3(2, unconnected).Plan().report.Find("Ready")->message,
              ::testing::HasSubstr("orders-shard-1-2 is not connected to all replicas of shard-1"));
}

TEST(Readiness, NamesASpaceThatIsNoLongerListed) {
  const PlanOutput plan = AtRest(1, [](Fixture& f) { f.spec.spaces.clear(); }).Plan();
  EXPECT_TRUE(plan.actions.empty());
  EXPECT_THAT(plan.report.Find("Ready")->message,
              ::testing::HasSubstr("ready; space orders is kept"));
  EXPECT_EQ(plan.report.Find("Stalled")->status, ConditionStatus::kFalse);
}

}  // namespace
}  // namespace etalon::controller::testing
