#include "operator/plan/functions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "operator/plan/function_source.h"
#include "operator/plan/testing/fixture.h"
#include "proto/format.h"

namespace etalon::controller::testing {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

using ModuleFiles = std::map<std::string, std::string>;

class FunctionsRollout : public ::testing::Test {
 protected:
  // Two shards of three replicas in the functions' format, without functions.
  FunctionsRollout() { UseFormat(kFunctionsFormat); }

  void UseFormat(std::uint32_t format) {
    f_.spec.max_format = f_.seen.recorded_format = format;
    for (auto& [name, storage] : *f_.seen.storages.get()) {
      storage.info.get()->set_max_format(kMaxFormat);
      storage.info.get()->set_state_version(format);
    }
    for (auto& [name, router] : *f_.seen.routers.get())
      router.info.get()->set_max_format(kMaxFormat);
  }
  void Offer(FunctionSource source) {
    f_.spec.functions_ref = "lua";
    f_.seen.function_source = std::make_shared<FunctionSource>(std::move(source));
  }
  void OfferText(const std::string& text) { Offer(SourceOfFiles("lua", {{"bank.lua", text}})); }
  void FinishCheck(std::optional<std::string> rejection = std::nullopt) {
    FunctionCheck check{Planned<CheckFunctions>().functions, std::move(rejection)};
    if (!check.rejection) check.functions.add_declarations()->set_name("bank.total");
    f_.seen.function_check = std::make_shared<FunctionCheck>(std::move(check));
  }
  void RecordSettings() {
    const v1::Settings settings = Planned<CreateSettings>().settings;
    f_.seen.settings.get()->emplace(settings.version(), settings);
  }
  void ApplyOn(std::uint32_t shard, std::uint32_t replicas = 3) {
    for (std::uint32_t i = 0; i < replicas; ++i) {
      f_.Info(shard, i).set_settings_version(f_.Settings().version());
      f_.Info(shard, i).set_functions_version(f_.Settings().functions().version());
    }
  }
  void RollOut(const std::string& text) {
    OfferText(text);
    FinishCheck();
    RecordSettings();
    ApplyOn(0);
    ApplyOn(1);
  }

  template <class Wanted>
  Wanted Planned() const {
    for (const Action& action : f_.Plan().actions) {
      if (const auto* wanted = std::get_if<Wanted>(&action)) return *wanted;
    }
    ADD_FAILURE() << "not among " << ::testing::PrintToString(f_.Keys());
    return {};
  }
  // "True Reason: message", or "absent".
  std::string Says(const char* type = "FunctionsReady") const {
    const Report report = f_.Plan().report;
    const Condition* c = report.Find(type);
    if (c == nullptr) return "absent";
    return std::string(StatusName(c->status)) + " " + c->reason + ": " + c->message;
  }

  Fixture f_ = Fixture::AtRest(2, 3);
};

TEST_F(FunctionsRollout, WithoutTheFieldNothingMentionsFunctions) {
  EXPECT_EQ(Says(), "absent");
  f_.spec.rebalancing.max_sending = 9;
  EXPECT_FALSE(Planned<CreateSettings>().settings.has_functions());
}

TEST_F(FunctionsRollout, ModulesAreCheckedThenRecordedThenApplied) {
  f_.spec.functions_ref = "lua";
  EXPECT_THAT(Says("Ready"), HasSubstr("False Waiting: reading the modules"));
  OfferText("one");
  EXPECT_THAT(f_.Keys(), ElementsAre("check stored functions"));
  FinishCheck();
  EXPECT_THAT(f_.Keys(), ElementsAre("create settings 2"));
  RecordSettings();
  EXPECT_EQ(f_.Settings().functions().modules(0).source(), "one");
  ApplyOn(0);
  EXPECT_THAT(f_.Keys(), ElementsAre(Key(ApplySettings{2, f_.Uid(1)})));
  EXPECT_EQ(f_.Plan().report.functions_version, 0U);
  ApplyOn(1, 2);
  EXPECT_THAT(Says("Ready"), HasSubstr("False Waiting: waiting for 1 shard to apply version 1"));
  ApplyOn(1);
  EXPECT_EQ(Says(), "True UpToDate: version 1 is on every shard: 1 function in 1 module");
  EXPECT_THAT(Says("Ready"), StartsWith("True"));
  EXPECT_EQ(f_.Plan().report.functions_version, 1U);
}

TEST_F(FunctionsRollout, AFollowerThatIsFarBehindIsNotAwaited) {
  RollOut("one");
  f_.Info(1, 2).set_functions_version(0);
  f_.Info(1, 2).set_lag_millis(60'000);
  EXPECT_THAT(Says(), StartsWith("True"));
}

TEST_F(FunctionsRollout, AShardThatDoesNotRespondIsUnknown) {
  RollOut("one");
  f_.Silence(1, 0);
  EXPECT_THAT(Says(), StartsWith("True")) << "its followers have the version";
  f_.Silence(1, 1);
  f_.Silence(1, 2);
  EXPECT_THAT(Says(), StartsWith("Unknown NoAnswer: shard-1"));
}

TEST_F(FunctionsRollout, AResultCountsOnlyForTheModulesThatWereChecked) {
  OfferText("one");
  FinishCheck();
  OfferText("two");
  EXPECT_THAT(f_.Keys(), ElementsAre("check stored functions"));
  f_.spec.functions_ref = "other";
  EXPECT_THAT(f_.Keys(), IsEmpty());
}

TEST_F(FunctionsRollout, ARejectedSetIsReportedOnceAndBlocksNothing) {
  RollOut("one");
  OfferText("broken");
  FinishCheck("bank.lua:3: syntax error");
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_EQ(Says(), "False InvalidModule: bank.lua:3: syntax error; version 1 stays in force");
  EXPECT_THAT(Says("Ready"), AllOf(StartsWith("True"), HasSubstr("see FunctionsReady")));
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));
  f_.spec.rebalancing.max_sending = 9;
  EXPECT_EQ(Planned<CreateSettings>().settings.functions().modules(0).source(), "one");
  RollOut("two");
  EXPECT_THAT(Says(), HasSubstr("version 2 is on every shard"));
}

TEST_F(FunctionsRollout, AMissingSourceKeepsTheFunctionsAlsoForANewShard) {
  RollOut("one");
  Offer({"lua", {}, kSourceMissing, "it is gone"});
  EXPECT_EQ(Says(), "False SourceMissing: it is gone; version 1 stays in force");
  EXPECT_THAT(f_.Keys(), IsEmpty());
  f_.spec.shard_num = 3;
  f_.AddCreating(2);
  f_.seen.forms.get()->erase(f_.Uid(2));
  for (std::uint32_t i = 0; i < 3; ++i) {
    f_.AddBlank(2, i);
    f_.Info(2, i).set_max_format(kMaxFormat);
  }
  EXPECT_EQ(Planned<CreateForm>().form.settings().functions().modules(0).source(), "one");
}

TEST_F(FunctionsRollout, AFailedCheckMovesOnAndHoldsUpNoOtherSetting) {
  OfferText("one");
  const CheckFunctions first = Planned<CheckFunctions>();
  f_.seen.failures[Key(first)].times = 1;
  EXPECT_NE(Planned<CheckFunctions>().replica, first.replica);
  f_.spec.rebalancing.max_sending = 9;
  EXPECT_FALSE(Planned<CreateSettings>().settings.has_functions());
}

TEST_F(FunctionsRollout, RemovalNeedsNoCheckAndKeepsCounting) {
  RollOut("one");
  Offer(SourceOfFiles("lua", {}));
  EXPECT_THAT(Planned<CreateSettings>().settings.functions().modules(), IsEmpty());
  f_.spec.functions_ref.clear();
  RecordSettings();
  EXPECT_EQ(f_.Settings().functions().version(), 2U);
  EXPECT_THAT(f_.Settings().functions().declarations(), IsEmpty());
  ApplyOn(0);
  ApplyOn(1);
  EXPECT_EQ(Says(), "absent");
  EXPECT_THAT(f_.Keys(), IsEmpty());
  RollOut("two");
  EXPECT_EQ(f_.Plan().report.functions_version, 3U);
}

TEST_F(FunctionsRollout, NothingHappensBelowTheFormat) {
  UseFormat(kFunctionsFormat - 1);
  OfferText("one");
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says(), AllOf(StartsWith("False FormatTooLow"), HasSubstr("spec.maxFormat holds")));
  EXPECT_THAT(Says("Ready"), StartsWith("True"));
  f_.spec.max_format = 0;
  f_.Info(1, 2).set_max_format(kFunctionsFormat - 1);
  EXPECT_THAT(Says(), AllOf(StartsWith("False FormatTooLow"), HasSubstr("orders-shard-1-2")));
  f_.Info(1, 2).set_max_format(kMaxFormat);
  EXPECT_THAT(f_.Keys(), ElementsAre(Key(RecordFormat{kMaxFormat})));
  EXPECT_THAT(Says(), StartsWith("False RollingOut"));
}

TEST_F(FunctionsRollout, APausedCollectionKeepsItsFunctions) {
  f_.spec.paused = true;
  OfferText("one");
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says(), StartsWith("False Paused"));
}

TEST_F(FunctionsRollout, FunctionsThatAreNotOnRecordAreFetchedBeforeNewSettings) {
  RollOut("one");
  RollOut("two");
  const v1::FunctionSet lost = f_.Settings().functions();
  f_.seen.settings.get()->erase(3);
  f_.seen.function_check = nullptr;
  Offer({"lua", {}, kSourceMissing, "it is gone"});
  EXPECT_THAT(f_.Keys(), ElementsAre("fetch version 2 of the stored functions"));
  f_.seen.fetched_functions = std::make_shared<v1::FunctionSet>(lost);
  EXPECT_THAT(f_.Keys(), Contains("create settings 4"));
  EXPECT_EQ(Planned<CreateSettings>().settings.functions().SerializeAsString(),
            lost.SerializeAsString());
  OfferText("three");
  FinishCheck();
  EXPECT_EQ(Planned<CreateSettings>().settings.functions().version(), 3U);
}

TEST(FunctionSources, ModulesAreSortedByNameAndKeepTheirBytes) {
  const std::string binary("\0\xff", 2);
  const FunctionSource source = SourceOfFiles("lua", {{"a-b.lua", ""}, {"a.lua", binary}});
  ASSERT_EQ(source.functions.modules_size(), 2);
  EXPECT_EQ(source.functions.modules(0).name(), "a");
  EXPECT_EQ(source.functions.modules(0).source(), binary);
  EXPECT_THAT(SourceOfFiles("lua", {{"\xff.lua", ""}}).message, StartsWith("\\xff.lua: "));
}

TEST(FunctionSources, LimitsAreExact) {
  ModuleFiles files;
  for (std::size_t i = 0; i < kMaxFunctionModules; ++i)
    files[std::to_string(i) + ".lua"].resize(kMaxFunctionSourceBytes / kMaxFunctionModules);
  EXPECT_EQ(SourceOfFiles("lua", files).reason, "");
  files["0.lua"] += "x";
  EXPECT_THAT(SourceOfFiles("lua", files).message, HasSubstr("262145 bytes"));
  files["0.lua"] = files["more.lua"] = "";
  EXPECT_THAT(SourceOfFiles("lua", files).message, HasSubstr("65 modules"));
}

}  // namespace
}  // namespace etalon::controller::testing
