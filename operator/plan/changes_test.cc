#include "operator/plan/changes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <variant>

#include "operator/plan/forecast.h"
#include "operator/plan/testing/fixture.h"
#include "placement/bucket_digest.h"
#include "proto/alerts.h"
#include "proto/format.h"

namespace etalon::controller::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ChangeFeedPlanning : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kMinuteMillis = 60'000;

  // Three shards in that format. The spec has the feed, and the topology does not.
  void Begin(std::uint32_t format, std::uint32_t replicas = 1) {
    f_ = Fixture::AtRest(3, replicas);
    f_.spec.changes = ChangesSpec{.consumers = {"index"}};
    f_.seen.recorded_format = format;
    for (auto& [name, storage] : *f_.seen.storages.get()) {
      storage.info.get()->set_max_format(kMaxFormat);
      storage.info.get()->set_state_version(format);
    }
    for (const std::uint32_t i : {0U, 1U}) f_.RouterInfo(i).set_max_format(kMaxFormat);
  }
  void TurnOn(std::uint32_t replicas = 1) {
    Begin(kJournalFormat, replicas);
    ASSERT_TRUE(Advance());
    for (const std::uint32_t i : {0U, 1U, 2U}) Journal(i).add_consumers()->set_name("index");
  }
  // The feed is on, and shard-2 has retired and awaits the consumer for 90 minutes.
  void Retire(std::uint32_t replicas = 1) {
    TurnOn(replicas);
    f_.spec.shard_num = 2;
    f_.Settings().mutable_shards(2)->set_weight(0);
    f_.Info(0).mutable_buckets()->set_active(1500);
    f_.Info(1).mutable_buckets()->set_active(1500);
    for (std::uint32_t i = 0; i < replicas; ++i) {
      f_.Info(2, i).clear_buckets();
      f_.Info(2, i).set_retired(true);
    }
    Journal(2).add_awaited("index");
    Journal(2).set_await_millis(90 * kMinuteMillis - 1);
    ASSERT_TRUE(Advance());
  }

  template <class Wanted>
  std::optional<Wanted> Planned() const {
    for (const Action& action : f_.Plan().actions) {
      if (const auto* wanted = std::get_if<Wanted>(&action)) return *wanted;
    }
    return std::nullopt;
  }
  v1::Topology Next() const { return Planned<CreateTopology>().value().topology; }
  // Applies the planned topology everywhere. Returns false if there is none.
  bool Advance() {
    if (!Planned<CreateTopology>()) return false;
    const v1::Topology next = Next();
    f_.seen.topologies.get()->emplace(next.version(), next);
    for (auto& [name, storage] : *f_.seen.storages.get()) {
      if (storage.info.known()) storage.info.get()->set_topology_version(next.version());
    }
    for (const std::uint32_t i : {0U, 1U}) f_.RouterInfo(i).set_topology_version(next.version());
    return true;
  }
  v1::JournalInfo& Journal(std::uint32_t shard) { return *f_.Info(shard).mutable_journal(); }
  std::string Says(const char* type) const {
    const Condition condition = *f_.Plan().report.Find(type);
    return std::string(StatusName(condition.status)) + ": " + condition.message;
  }
  std::string StatusText() const { return ChangesJson(f_.Plan().report.changes.value()).dump(); }

  Fixture f_;
};

TEST_F(ChangeFeedPlanning, TheTopologyFollowsTheSpec) {
  TurnOn();
  EXPECT_EQ(
      f_.Topology().changes().ShortDebugString(),
      R"(retention_seconds: 21600 max_bytes: 2147483648 consumers: "index" retired_seconds: 600)");
  EXPECT_THAT(f_.Keys(), IsEmpty());
  f_.Silence(1);
  f_.spec.changes->retention_seconds = 60;
  EXPECT_EQ(Next().changes().retention_seconds(), 60U);
  f_.spec.changes.reset();
  EXPECT_FALSE(Next().has_changes());
}

TEST_F(ChangeFeedPlanning, WaitsForTheFormatOfEveryShard) {
  Begin(kJournalFormat);
  f_.Info(1).set_state_version(kJournalFormat - 1);
  EXPECT_FALSE(Advance());
  EXPECT_THAT(Says("Ready"), HasSubstr("False: the change feed is not on yet: spec.changes needs "
                                       "data format 7, which shard-1 has not reported"));
  EXPECT_EQ(f_.Plan().report.changes, std::nullopt);

  Begin(kJournalFormat - 1);
  f_.spec.max_format = kJournalFormat - 1;
  EXPECT_FALSE(Advance());
  EXPECT_THAT(Says("Stalled"), HasSubstr("but spec.maxFormat allows at most 6"));
}

TEST_F(ChangeFeedPlanning, TheFirstTopologyHasItOnlyInFormat7) {
  f_ = Fixture::Blank(1);
  f_.spec.changes.emplace();
  f_.AddBlank(0);
  f_.Info(0).set_max_format(kJournalFormat - 1);
  EXPECT_FALSE(Next().has_changes());
  f_.Info(0).set_max_format(kJournalFormat);
  const v1::Topology first = Next();
  EXPECT_TRUE(first.has_changes());

  // The bootstrap would be rejected for good in the format that an outdated process falls back to.
  f_.seen.topologies.get()->emplace(1, first);
  f_.seen.settings.get()->emplace(1, Planned<CreateSettings>().value().settings);
  f_.Storage(0).process.outdated = true;
  EXPECT_EQ(Planned<CreateForm>().value().form.format(), kJournalFormat);
}

TEST_F(ChangeFeedPlanning, ALaterShardIsBootstrappedWithIt) {
  TurnOn();
  f_.spec.shard_num = 4;
  f_.AddBlank(3);
  f_.Info(3).set_max_format(kMaxFormat);
  ASSERT_TRUE(Advance());
  f_.Settings() = Planned<CreateSettings>().value().settings;
  EXPECT_FALSE(Advance());
  EXPECT_TRUE(Planned<CreateForm>().value().form.topology().has_changes());
}

TEST_F(ChangeFeedPlanning, ARetiredShardStaysWhileTheCollectionIsReady) {
  Retire();
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_EQ(Says("Ready"),
            "True: 3 shards and 2 routers are ready; shard-2 has retired, and waits at most 90 "
            "minutes for index to read its changes");
  for (const char* type : {"Resharding", "Reconciling", "Stalled", "ScaleDownBlocked"})
    EXPECT_EQ(Says(type), "False: ") << type;
  EXPECT_THAT(StatusText(),
              HasSubstr(R"([{"awaited":["index"],"name":"shard-2","remainingSeconds":5400}])"));

  Journal(2).clear_awaited();
  Journal(2).set_keep_millis(1);
  EXPECT_FALSE(Advance());
  EXPECT_THAT(Says("Ready"), HasSubstr("at most 1 minute for watchers"));
  Journal(2).set_keep_millis(0);
  EXPECT_THAT(Next().removed_shards(), ElementsAre(f_.Uid(2).value()));
  EXPECT_EQ(Next().changes().blank_removals(), 0U);
}

TEST_F(ChangeFeedPlanning, OnlyACurrentReportRemovesARetiredShard) {
  Retire();
  Journal(2).Clear();
  const Fixture released = f_;
  f_.Info(2).clear_journal();
  EXPECT_FALSE(Advance());

  f_ = released;
  f_.Info(2).set_topology_version(f_.Topology().version() - 1);
  EXPECT_THAT(f_.Keys(), ElementsAre(HasSubstr("apply topology")));

  f_ = released;
  f_.Info(2).set_lease(false);
  EXPECT_FALSE(Advance());

  f_ = released;
  f_.spec.changes->consumers.insert("cache");
  EXPECT_THAT(Next().removed_shards(), IsEmpty());
}

TEST_F(ChangeFeedPlanning, TurningItOffRemovesARetiredShard) {
  Retire();
  f_.spec.changes.reset();
  EXPECT_THAT(Next().removed_shards(), ElementsAre(f_.Uid(2).value()));
}

TEST_F(ChangeFeedPlanning, ANewShardTakesAnotherNameEvenWhileTheRetiredOneIsDown) {
  Retire();
  f_.spec.shard_num = 3;
  EXPECT_EQ(Planned<StartStorage>().value().shard, "shard-3");
  f_.Silence(2);
  EXPECT_EQ(Planned<StartStorage>().value().shard, "shard-3");

  f_.AddCreating(3);
  const Report report = f_.Plan().report;
  EXPECT_EQ(report.shards.at(2).state, "Retired");
  EXPECT_EQ(report.shards.at(3).state, "Creating");
  EXPECT_EQ(Planned<CreateSettings>().value().settings.shards(3).weight(), 100U);
  EXPECT_THAT(Says("Available"), HasSubstr("True"));
}

TEST_F(ChangeFeedPlanning, AFurtherScaleDownDoesNotWait) {
  Retire();
  f_.spec.shard_num = 1;
  EXPECT_EQ(Planned<CreateSettings>().value().settings.shards(1).weight(), 0U);
}

TEST_F(ChangeFeedPlanning, ADropNeedsNoDigestOfARetiredShard) {
  Retire();
  v1::DroppedSpace& space = *f_.Topology().add_dropped_spaces();
  space.set_number(2);
  space.set_state(v1::DroppedSpace::PURGING);
  f_.Info(0).set_purged_digest(placement::DigestOfAllBuckets(f_.spec.bucket_count));
  f_.Info(1).set_purged_digest(0);
  EXPECT_EQ(Next().dropped_spaces(0).state(), v1::DroppedSpace::GONE);
}

TEST_F(ChangeFeedPlanning, AForecastLeavesOutARetiredShard) {
  Retire();
  const Forecast forecast =
      ForecastScale(f_.spec, {{"shard-0", 3000}, {.name = "shard-1", .retired = true}}, 0);
  ASSERT_EQ(forecast.shards.size(), 2U);
  EXPECT_EQ(forecast.shards[1].name, "shard-2");
  EXPECT_EQ(forecast.shards[1].then, 1500U);
}

TEST_F(ChangeFeedPlanning, AShardOnVolumesFromBeforeItsRetirementIsDrainedAgain) {
  Retire();
  f_.Info(2).set_retired(false);
  EXPECT_EQ(Next().shards(2).state(), v1::SHARD_NORMAL);
  EXPECT_TRUE(Planned<controller::Retire>());
}

TEST_F(ChangeFeedPlanning, ARetiredShardIsUpdated) {
  Retire(3);
  const Fixture retired = f_;
  f_.Storage(2, 1).process.outdated = true;
  EXPECT_EQ(Planned<RestartStorage>().value().name, f_.Replica(2, 1));

  f_ = retired;
  for (const std::uint32_t i : {0U, 1U, 2U}) f_.Info(2, i).set_state_version(kJournalFormat - 1);
  EXPECT_EQ(Planned<RaiseFormat>().value().shard, f_.Uid(2));

  f_ = retired;
  f_.spec.security.emplace();
  f_.seen.security = std::make_shared<SecurityStatus>();
  EXPECT_EQ(f_.Plan().replicas.value().at("shard-2").size(), 3U);
}

TEST_F(ChangeFeedPlanning, ARetiredShardGetsItsReplicasReplaced) {
  Retire(3);
  const Fixture retired = f_;
  f_.Kill(2, 2);
  f_.Storage(2, 2).process.disk_lost = true;
  EXPECT_EQ(Planned<ChangeMember>().value().kind, v1::ChangeMembersRequest::REMOVE);

  f_ = retired;
  f_.Info(2).mutable_members()->RemoveLast();
  f_.AddBlank(2, 2);
  f_.Info(2, 2).set_max_format(kMaxFormat);
  EXPECT_EQ(Planned<ChangeMember>().value().kind, v1::ChangeMembersRequest::ADD_LEARNER);
}

TEST_F(ChangeFeedPlanning, ARetiredShardWithoutAQuorumCanBeAbandoned) {
  Retire(3);
  f_.spec.abandon.insert(f_.Uid(2));
  EXPECT_FALSE(Advance());
  for (const std::uint32_t i : {0U, 1U, 2U}) f_.Kill(2, i);
  EXPECT_EQ(Says("Resharding"), "False: ");
  ASSERT_TRUE(Advance());
  EXPECT_THAT(f_.Topology().removed_shards(), ElementsAre(f_.Uid(2).value()));
  EXPECT_EQ(f_.Topology().changes().blank_removals(), 0U);
  EXPECT_EQ(Planned<StopShard>().value().name, "shard-2");
}

TEST_F(ChangeFeedPlanning, BlankRemovalsAreCountedAndCarriedOver) {
  TurnOn();
  f_.spec.shard_num = 5;
  f_.AddBlank(3);
  f_.AddBlank(4);
  ASSERT_TRUE(Advance());
  f_.spec.shard_num = 3;
  ASSERT_TRUE(Advance());
  EXPECT_EQ(f_.Topology().removed_shards_size(), 2);
  EXPECT_EQ(f_.Topology().changes().blank_removals(), 2U);
  f_.spec.changes->retention_seconds = 60;
  EXPECT_EQ(Next().changes().blank_removals(), 2U);

  *f_.Info(0).mutable_topology() = f_.Topology();
  f_.seen.topologies = Topologies();
  f_.seen.forms = Forms();
  f_.seen.settings = SettingsByVersion();
  EXPECT_EQ(Next().changes().blank_removals(), 2U);
  EXPECT_EQ(Next().changes().retention_seconds(), 60U);
}

TEST_F(ChangeFeedPlanning, TheStatusIsRoundedAndUnknownIsAbsent) {
  TurnOn();
  for (const std::uint32_t i : {0U, 1U, 2U}) Journal(i).set_span_millis(370 * kMinuteMillis);
  Journal(1).set_span_millis(45 * kMinuteMillis);
  Journal(0).mutable_consumers(0)->set_lag_millis(3 * kMinuteMillis + 1);
  Journal(2).mutable_consumers(0)->set_lag_millis(kMinuteMillis);
  const std::string status =
      R"({"consumers":[{"lagSeconds":180,"name":"index"}],"retiredShards":[],"spanSeconds":2400})";
  EXPECT_EQ(StatusText(), status);
  Journal(1).set_span_millis(49 * kMinuteMillis);
  Journal(0).mutable_consumers(0)->set_lag_millis(4 * kMinuteMillis - 1);
  EXPECT_EQ(StatusText(), status);
  f_.Silence(2);
  EXPECT_EQ(StatusText(), R"({"consumers":[{"name":"index"}],"retiredShards":[]})");
}

TEST_F(ChangeFeedPlanning, ATruncatedJournalLeavesTheCollectionReady) {
  TurnOn();
  Journal(0).set_truncated(true);
  f_.Info(0).add_alerts()->set_code(std::string(AlertName(AlertCode::kJournalTruncated)));
  EXPECT_THAT(Says("Ready"), HasSubstr("True"));
}

}  // namespace
}  // namespace etalon::controller::testing
