#include "operator/plan/format.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/plan/testing/situations.h"
#include "proto/format.h"

namespace etalon::controller::testing {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr char kRecordNewest[] = "record data format 7";

void SupportNewest(Fixture* f) {
  for (auto& [name, storage] : *f->seen.storages.get())
    storage.info.get()->set_max_format(kMaxFormat);
  for (auto& [name, router] : *f->seen.routers.get()) router.info.get()->set_max_format(kMaxFormat);
}

void PutShardInNewest(Fixture* f, std::uint32_t shard) {
  for (std::uint32_t i = 0; i < 3; ++i) f->Info(shard, i).set_state_version(kMaxFormat);
}

// Two shards in format 1, on programs that support the newest format.
Fixture Upgraded() {
  Fixture f = Fixture::AtRest(2, 3);
  SupportNewest(&f);
  return f;
}

Fixture Raised() {
  Fixture f = Upgraded();
  f.seen.recorded_format = kMaxFormat;
  PutShardInNewest(&f, 0);
  PutShardInNewest(&f, 1);
  return f;
}

// Declares one more shard that is ready to be bootstrapped.
void DeclareEmptyShard(Fixture* f, std::uint32_t shard) {
  f->spec.shard_num = shard + 1;
  f->AddCreating(shard);
  f->seen.forms.get()->erase(f->Uid(shard));
  for (std::uint32_t i = 0; i < 3; ++i) {
    f->AddBlank(shard, i);
    f->Info(shard, i).set_max_format(kMaxFormat);
  }
}

// A new collection just before the bootstrap of its only shard.
Fixture Unborn() {
  Fixture f = Fixture::AtRest(1, 3, 0);
  f.Topology().set_complete(false);
  f.Topology().clear_shards();
  f.Settings().clear_shards();
  DeclareEmptyShard(&f, 0);
  return f;
}

// The format field of the planned bootstrap request; nullopt if none is planned.
std::optional<std::uint32_t> RequestedFormat(const Fixture& f) {
  for (const Action& action : f.Plan().actions) {
    if (const auto* create = std::get_if<CreateForm>(&action)) return create->form.format();
  }
  return std::nullopt;
}

std::string RaiseKey(const Fixture& f, std::uint32_t shard) {
  return Key(RaiseFormat{f.Uid(shard), kMaxFormat});
}

// "True Reason: message"
std::string ConditionText(const Fixture& f, const char* type) {
  const Report report = f.Plan().report;
  const Condition& c = *report.Find(type);
  return std::string(StatusName(c.status)) + " " + c.reason + ": " + c.message;
}

TEST(Format, IsRecordedBeforeAnyShardIsRaised) {
  Fixture f = Upgraded();
  EXPECT_THAT(f.Keys(), ElementsAre(kRecordNewest));
  f.seen.recorded_format = kMaxFormat;
  EXPECT_THAT(f.Keys(), ElementsAre(RaiseKey(f, 0), RaiseKey(f, 1)));
  PutShardInNewest(&f, 0);
  EXPECT_THAT(f.Keys(), ElementsAre(RaiseKey(f, 1)));
  EXPECT_EQ(f.Plan().report.format, 1u);
  PutShardInNewest(&f, 1);
  EXPECT_THAT(f.Keys(), IsEmpty());
  EXPECT_EQ(f.Plan().report.format, kMaxFormat);
  EXPECT_THAT(ConditionText(f, "FormatUpToDate"), HasSubstr("True UpToDate"));
}

TEST(Format, IsNotRaisedWhileAnOldProgramMayRun) {
  const std::vector<std::pair<const char*, Change>> obstacles = {
      {"that storage orders-shard-1-2 supports",
       [](Fixture& f) { f.Info(1, 2).clear_max_format(); }},
      {"that router orders-router-1 supports",
       [](Fixture& f) { f.RouterInfo(1).clear_max_format(); }},
      {"orders-shard-1-2 does not respond", [](Fixture& f) { f.Silence(1, 2); }},
      {"orders-shard-0-1 does not respond", [](Fixture& f) { f.Kill(0, 1); }},
      {"orders-shard-2-0 does not respond", [](Fixture& f) { f.spec.shard_num = 3; }},
      {"shard-1 has no leader", [](Fixture& f) { f.Info(1).set_lease(false); }},
      {"orders-router-0 does not respond", [](Fixture& f) { f.Router(0).info = {}; }},
      {"2 of 3 routers", [](Fixture& f) { f.spec.routers = 3; }},
      {"old is still terminating", [](Fixture& f) { f.seen.stopping_routers = {"old"}; }},
      {"kubectl delete node n", [](Fixture& f) { f.seen.stranded_routers["old"] = "n"; }},
      {"routers are being replaced", [](Fixture& f) { f.seen.fleet_changes = true; }},
      {"about to be restarted", [](Fixture& f) { f.Router(1).process.outdated = true; }},
      {"about to restart", [](Fixture& f) { f.Storage(1, 1).process.outdated = true; }},
      {"about to restart", [](Fixture& f) { f.Storage(1, 1).process.perhaps_outdated = true; }},
      {"Deployment r does not match", [](Fixture& f) { f.seen.pending_template = "Deployment r"; }},
      {"cannot be listed", [](Fixture& f) { f.seen.routers = {}; }},
      {"spec.version 0.1.0", [](Fixture& f) { f.spec.version = "0.1.0"; }},
      {"spec.router.image r:0.1.0", [](Fixture& f) { f.spec.router_image = "r:0.1.0"; }},
      {"spec.maxFormat holds", [](Fixture& f) { f.spec.max_format = 1; }},
      {"spec.paused", [](Fixture& f) { f.spec.paused = true; }},
  };
  for (const auto& [reason, change] : obstacles) {
    Fixture f = Upgraded();
    change(f);
    EXPECT_THAT(f.Keys(), Not(Contains(HasSubstr("data format")))) << reason;
    EXPECT_THAT(ConditionText(f, "FormatUpToDate"), HasSubstr(reason));
  }
}

TEST(Format, AStrandedRouterIsRemovedOnlyOnceItHoldsUpNoRaise) {
  Fixture f = Upgraded();
  f.seen.fleet = RouterFleet{2, 1};
  f.seen.stranded_routers["old"] = "n";
  EXPECT_THAT(f.Keys(), Not(Contains("stop router old")));
  f.seen.recorded_format = kMaxFormat;
  EXPECT_THAT(f.Keys(), Contains("stop router old"));
}

TEST(Format, ACollectionThatIsHeldBackIsReady) {
  Fixture f = Upgraded();
  f.spec.max_format = 1;
  EXPECT_THAT(ConditionText(f, "Ready"), HasSubstr("True"));
  EXPECT_EQ(f.Plan().report.format, 1u);
  EXPECT_EQ(f.Plan().report.supported_format, kMaxFormat);
  f.spec.max_format = kMaxFormat + 1;
  EXPECT_THAT(f.Keys(), ElementsAre(kRecordNewest));
}

TEST(Format, StopsAtAnIntermediateFormatThatIsTheLimit) {
  Fixture held = Upgraded();
  held.spec.max_format = 2;
  EXPECT_THAT(held.Keys(), ElementsAre("record data format 2"));
  Fixture mixed = Upgraded();
  mixed.Info(1, 2).set_max_format(2);
  EXPECT_THAT(mixed.Keys(), ElementsAre("record data format 2"));
}

TEST(Format, ARaiseThatHasBegunIsCompleted) {
  Fixture f = Upgraded();
  f.seen.recorded_format = kMaxFormat;
  f.Router(0).info = {};
  EXPECT_THAT(f.Keys(), IsEmpty()) << "no shard is raised yet, and the router may be an old one";
  PutShardInNewest(&f, 0);
  f.spec.max_format = 1;
  EXPECT_THAT(f.Keys(), ElementsAre(RaiseKey(f, 1)));
  f.spec.max_format = 0;
  f.Silence(1, 2);
  EXPECT_THAT(f.Keys(), IsEmpty());
  EXPECT_THAT(ConditionText(f, "FormatUpToDate"), HasSubstr("orders-shard-1-2 does not respond"));
}

TEST(Format, AMissingRecordIsWrittenAgain) {
  Fixture f = Raised();
  f.seen.recorded_format = 0;
  f.spec.version = "0.1.0";
  EXPECT_THAT(f.Keys(), ElementsAre(kRecordNewest));
  EXPECT_THAT(ConditionText(f, "Stalled"), HasSubstr("True"));
}

TEST(Format, AVersionBelowItChangesNothingEvenIfNoStorageResponds) {
  const std::vector<std::pair<const char*, Change>> downgrades = {
      {"spec.version 0.1.0", [](Fixture& f) { f.spec.version = "0.1.0"; }},
      {"spec.storage.image s:v0.1.3", [](Fixture& f) { f.spec.storage_image = "s:v0.1.3"; }},
      {"spec.router.image r:0.1.0", [](Fixture& f) { f.spec.router_image = "r:0.1.0"; }},
      {"etalon-router 0.1.0",
       [](Fixture& f) {
         f.seen.programs = ProgramVersions{"0.3.0", "0.1.0"};
       }},
      {"this operator", [](Fixture& f) { f.seen.recorded_format = 1000; }},
  };
  for (const auto& [cause, change] : downgrades) {
    Fixture f = Raised();
    for (std::uint32_t i = 0; i < 6; ++i) f.Kill(i / 3, i % 3);
    f.seen.undeclared = {"StatefulSet orders-shard-0"};
    ASSERT_THAT(f.Keys(), Not(IsEmpty()));
    change(f);
    EXPECT_THAT(f.Keys(), IsEmpty()) << cause;
    EXPECT_THAT(ConditionText(f, "Stalled"), HasSubstr(std::string("True Refused: ") + cause));
  }
}

TEST(Format, LocalProgramsCountInsteadOfTheVersionField) {
  Fixture f = Upgraded();
  f.spec.version = "0.1.0";
  f.seen.programs = ProgramVersions{"0.4.0", "0.4.0"};
  EXPECT_THAT(f.Keys(), ElementsAre(kRecordNewest));
}

TEST(Format, ATagThatIsNoVersionIsJudgedByWhatRuns) {
  Fixture f = Upgraded();
  f.spec.version = "nightly";
  EXPECT_THAT(f.Keys(), ElementsAre(kRecordNewest));
  f = Raised();
  f.spec.version = "nightly";
  f.RouterInfo(1).clear_max_format();
  f.seen.undeclared = {"Deployment orders-router"};
  EXPECT_THAT(ConditionText(f, "Stalled"), HasSubstr("True ProgramTooOld: router orders-router-1"));
  EXPECT_THAT(f.Keys(), ElementsAre("declare Deployment orders-router")) << "the fix can roll out";
}

TEST(Format, AMaxFormatBelowItIsReportedAndRepairsGoOn) {
  Fixture f = Raised();
  f.spec.max_format = 1;
  f.Kill(0, 1);
  EXPECT_THAT(ConditionText(f, "Stalled"), HasSubstr("True MaxFormatTooLow"));
  EXPECT_THAT(ConditionText(f, "Ready"), HasSubstr("False MaxFormatTooLow"));
  EXPECT_THAT(f.Keys(), ElementsAre("start storage orders-shard-0-1"));
}

TEST(Format, ANewCollectionStartsInTheHighestThatIsKnownToWork) {
  const std::vector<std::pair<std::uint32_t, Change>> cases = {
      {kMaxFormat, [](Fixture&) {}},
      {kMaxFormat, [](Fixture& f) { f.spec.version = "nightly"; }},
      {kMaxFormat, [](Fixture& f) { f.spec.storage_image = "s@sha256:ab"; }},
      {0, [](Fixture& f) { f.spec.max_format = 1; }},
      {0, [](Fixture& f) { f.Info(0, 2).clear_max_format(); }},
      {0, [](Fixture& f) { f.Storage(0, 2).process.outdated = true; }},
      {0, [](Fixture& f) { f.spec.router_image = "r:0.1.0"; }},
      {0, [](Fixture& f) { f.spec.router_image = "r:unknown"; }},
  };
  for (std::size_t i = 0; i < cases.size(); ++i) {
    Fixture f = Unborn();
    cases[i].second(f);
    EXPECT_EQ(RequestedFormat(f), cases[i].first) << "case " << i;
  }
}

TEST(Format, ALaterShardStartsInTheFormatInForce) {
  Fixture held = Upgraded();
  DeclareEmptyShard(&held, 2);
  EXPECT_EQ(RequestedFormat(held), 0u);
  Fixture f = Raised();
  DeclareEmptyShard(&f, 2);
  EXPECT_EQ(RequestedFormat(f), kMaxFormat);
  f.Info(2, 1).clear_max_format();
  f.Storage(2, 1).process.outdated = true;
  EXPECT_EQ(RequestedFormat(f), std::nullopt);
  EXPECT_THAT(f.Keys(), Contains("restart storage orders-shard-2-1"));
}

TEST(RollingUpdate, RestartsRoutersFirstWhenSecurityIsTurnedOn) {
  Fixture f = Raised();
  f.seen.security = std::make_shared<SecurityStatus>(
      SecurityStatus{.condition = {}, .mounted = true, .ready_routers = true});
  f.Storage(0, 1).process.outdated = f.Router(0).process.secured = true;
  EXPECT_THAT(f.Keys(), IsEmpty());
  f.Router(1).process.secured = true;
  EXPECT_THAT(f.Keys(), Contains("restart storage orders-shard-0-1"));
}

TEST(RollingUpdate, WaitsForAStorageThatIsStoppingAndStillResponds) {
  Fixture f = Raised();
  f.Storage(0, 1).process.outdated = f.Storage(0, 2).process.outdated = true;
  f.Storage(0, 2).process.stopping = true;
  EXPECT_THAT(f.Keys(), IsEmpty());
}

}  // namespace
}  // namespace etalon::controller::testing
