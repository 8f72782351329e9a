#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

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

constexpr char kBackupId[] = "20261228-084600-1a2b3c4d";

class RestorePlanning : public ::testing::Test {
 protected:
  RestorePlanning() {
    f_.spec.restore_from = RestoreSpec{.location = BackupLocation{.url = "s3://b/p"}};
    for (std::uint32_t shard = 0; shard < 2; ++shard) AddEmptyShard(shard);
  }

  void AddEmptyShard(std::uint32_t shard) {
    for (std::uint32_t i = 0; i < 3; ++i) {
      f_.AddBlank(shard, i);
      f_.Info(shard, i).set_max_format(kMaxFormat);
    }
  }
  template <class Change>
  void OnShard(ShardUid shard, Change change) {
    for (auto& [name, storage] : *f_.seen.storages.get()) {
      if (storage.uid == shard && storage.info.known()) change(*storage.info.get());
    }
  }

  void Execute(const RecordRestore& /*a*/) { f_.seen.recorded_restore = true; }
  void Execute(const RecordFormat& a) { f_.seen.recorded_format = a.format; }
  void Execute(const CreateTopology& a) {
    f_.seen.topologies.get()->emplace(a.topology.version(), a.topology);
  }
  void Execute(const CreateSettings& a) {
    f_.seen.settings.get()->emplace(a.settings.version(), a.settings);
  }
  void Execute(const CreateForm& a) { f_.seen.forms.get()->emplace(a.form.shard(), a.form); }
  void Execute(const CompactForm& a) { (*f_.seen.forms.get())[ShardUid(a.form.shard())] = a.form; }
  void Execute(const Form& a) {
    const v1::FormRequest& form = f_.seen.forms.value().at(a.shard);
    std::uint32_t shard = 0;
    while (f_.Uid(shard) != a.shard) ++shard;
    for (std::uint32_t i = 0; i < 3; ++i) {
      v1::InfoResponse& info = f_.Info(shard, i) = InfoOf(f_, shard, i);
      info.set_max_format(kMaxFormat);
      info.set_state_version(form.format());
      info.set_topology_version(form.topology().version());
      info.set_settings_version(form.settings().version());
      if (form.restore()) info.mutable_restore();
    }
  }
  void Execute(const ApplyTopology& a) {
    for (const ShardUid shard : a.shards) {
      OnShard(shard, [&](v1::InfoResponse& info) { info.set_topology_version(a.version); });
    }
  }
  void Execute(const ApplySettings& a) {
    OnShard(a.shard, [&](v1::InfoResponse& info) {
      info.set_settings_version(a.version);
      info.set_functions_version(f_.Settings().functions().version());
    });
  }
  void Execute(const FetchFunctions& a) {
    EXPECT_TRUE(a.restored);
    f_.seen.restored_functions = std::make_shared<v1::FunctionSet>(Modules("backup").functions);
  }
  void Execute(const CheckFunctions& a) {
    f_.seen.function_check = std::make_shared<FunctionCheck>(FunctionCheck{a.functions, {}});
  }
  void Execute(const StartRestore& a) {
    f_.seen.restore_run = {CtlRun::kRunning, a.digest, a.attempt};
  }
  void Execute(const StopRestore& /*a*/) { f_.seen.restore_run = {}; }
  template <class Other>
  void Execute(const Other& /*a*/) {}

  void Step() {
    PlanOutput plan = f_.Plan();
    for (const Action& action : plan.actions) {
      std::visit([this](const auto& a) { this->Execute(a); }, action);
    }
    f_.seen.last = std::move(plan.report);
  }
  void Settle() {
    for (int i = 0; i < 10; ++i) Step();
  }
  void RestartOperator() {
    f_.seen.last = {};
    f_.seen.function_check = nullptr;
    f_.seen.restored_functions = nullptr;
  }

  // The backup has 10 MiB for each shard.
  void Load(std::uint32_t shard, std::uint64_t mib, const std::string& backup = kBackupId) {
    OnShard(f_.Uid(shard), [&](v1::InfoResponse& info) {
      v1::RestoreState& state = *info.mutable_restore();
      state.set_backup(backup);
      state.set_phase(mib == 10 ? v1::RestoreState::DONE : v1::RestoreState::LOADING);
      state.mutable_total()->set_bytes(10 << 20);
      state.mutable_loaded()->set_bytes(mib << 20);
      state.set_with_functions(with_functions_);
      info.mutable_restore_spaces()->Assign(spaces_.begin(), spaces_.end());
    });
  }
  void LoadAll() {
    Settle();
    Load(0, 10);
    Load(1, 10);
  }
  void EndRun(int exit_code, std::string message) {
    f_.seen.restore_run.state = CtlRun::kEnded;
    f_.seen.restore_run.exit_code = exit_code;
    f_.seen.restore_run.message = std::move(message);
  }
  int SecondsUntilRetry() {
    int seconds = 0;
    for (Step(); f_.seen.restore_run.state == CtlRun::kEnded && seconds < 1000; Step()) {
      f_.now += std::chrono::seconds(1);
      ++seconds;
    }
    return seconds;
  }

  static FunctionSource Modules(const std::string& text) {
    return SourceOfFiles("lua", {{"bank.lua", text}});
  }
  void NameModules(const std::string& text) {
    f_.spec.functions_ref = "lua";
    f_.seen.function_source = std::make_shared<FunctionSource>(Modules(text));
  }
  std::string ModulesOnRecord() {
    const v1::FunctionSet& set = f_.Settings().functions();
    return set.modules().empty() ? "none" : set.modules(0).source();
  }
  std::vector<bool> RestoringForms() const {
    std::vector<bool> out;
    for (const auto& [uid, form] : f_.seen.forms.value()) out.push_back(form.restore());
    return out;
  }
  std::string Says(const char* type = "Restored") const {
    const Report report = f_.Plan().report;
    const Condition* c = report.Find(type);
    if (c == nullptr) return "absent";
    return std::string(StatusName(c->status)) + " " + c->reason + ": " + c->message;
  }

  Fixture f_ = Fixture::Blank(2, 3, 1);
  std::vector<std::string> spaces_ = {"orders"};
  bool with_functions_ = false;
};

TEST_F(RestorePlanning, ServesNothingUntilEveryLeaderIsDone) {
  spaces_ = {"zebra", "orders", "accounts"};
  f_.seen.compacts_forms = true;
  EXPECT_THAT(f_.Keys(), ElementsAre("record the restore"));
  EXPECT_THAT(Says(), StartsWith("False Bootstrapping"));
  Settle();
  EXPECT_THAT(RestoringForms(), ElementsAre(true, true));
  EXPECT_EQ(f_.seen.restore_run.state, CtlRun::kRunning);
  Load(0, 10);
  Load(1, 3);
  Settle();
  ASSERT_EQ(f_.Topology().spaces_size(), 3);
  EXPECT_EQ(f_.Topology().spaces(2).name(), "accounts");
  EXPECT_EQ(f_.Info(1).topology_version(), f_.Topology().version());
  f_.now += std::chrono::hours(24);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says(), AllOf(StartsWith("False Loading"), HasSubstr("13 of 20 MiB, 1 of 2 shards")));
  EXPECT_THAT(Says("Ready"), HasSubstr(kBackupId));
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));

  Load(1, 10);
  f_.Info(0).set_lease(false);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  f_.Info(0).set_lease(true);
  Settle();
  EXPECT_TRUE(f_.Topology().complete());
  EXPECT_THAT(f_.Keys(), ElementsAre(StartsWith("start router")));
  EXPECT_THAT(Says(), AllOf(StartsWith("True Restored"), HasSubstr(kBackupId)));

  f_.spec.shard_num = 3;
  AddEmptyShard(2);
  Settle();
  EXPECT_FALSE(f_.seen.forms.value().at(f_.Uid(2)).restore());
  EXPECT_THAT(Says(), StartsWith("True"));
}

TEST_F(RestorePlanning, AnAdoptedUnfinishedRestoreKeepsItsBucketRanges) {
  Settle();
  Load(0, 3);
  const v1::Topology before = f_.Topology();
  for (const v1::ShardInfo& shard : before.shards()) {
    OnShard(ShardUid(shard.uid()), [&](v1::InfoResponse& info) {
      *info.mutable_topology() = before;
      info.mutable_buckets()->set_active(shard.initial(0).last() - shard.initial(0).first() + 1);
    });
  }
  f_.seen.topologies.get()->clear();
  f_.seen.forms.get()->clear();
  f_.seen.recorded_restore = false;
  RestartOperator();
  Settle();
  ASSERT_FALSE(f_.seen.topologies.value().empty());
  EXPECT_FALSE(f_.Topology().complete());
  for (const v1::ShardInfo& shard : f_.Topology().shards()) EXPECT_EQ(shard.initial_size(), 1);
}

TEST_F(RestorePlanning, RemovingTheFieldAfterAnyRoundNeverServesAnEmptyCollection) {
  const Fixture start = f_;
  for (int rounds = 1; rounds < 8; ++rounds) {
    f_ = start;
    for (int i = 0; i < rounds; ++i) Step();
    f_.spec.restore_from.reset();
    RestartOperator();
    Settle();
    EXPECT_THAT(RestoringForms(), ElementsAre(true, true)) << rounds;
    EXPECT_FALSE(f_.Topology().complete()) << rounds;
    EXPECT_EQ(f_.seen.restore_run.state, CtlRun::kNone);
    EXPECT_THAT(Says(), AllOf(StartsWith("False WaitingForUser"), HasSubstr("removed too early")));
  }
}

TEST_F(RestorePlanning, AddingTheFieldAfterAnyRoundHasNoEffect) {
  const Fixture start = f_;
  for (int rounds = 1; rounds < 8; ++rounds) {
    f_ = start;
    f_.spec.restore_from.reset();
    for (int i = 0; i < rounds; ++i) Step();
    f_.spec.restore_from = start.spec.restore_from;
    Settle();
    EXPECT_THAT(RestoringForms(), ElementsAre(false, false)) << rounds;
    EXPECT_TRUE(f_.Topology().complete()) << rounds;
    EXPECT_EQ(Says(), "absent");
    EXPECT_THAT(Says("Stalled"), StartsWith("True NoEffect: spec.restoreFrom has no effect"));
    f_.seen.recorded_restore = true;
    EXPECT_EQ(Says(), "absent") << "a record that was written late";
  }
}

TEST_F(RestorePlanning, StoragesStandInForLostRecords) {
  Settle();
  Load(0, 10);
  f_.spec.restore_from.reset();
  f_.seen.recorded_restore = false;
  f_.seen.forms = Forms();
  Settle();
  EXPECT_TRUE(f_.seen.recorded_restore);
  EXPECT_FALSE(f_.Topology().complete());
  f_.seen.forms = Seen<Forms>::Unknown("no answer");
  EXPECT_THAT(Says(), StartsWith("False Loading"));
}

TEST_F(RestorePlanning, ShardsThatDisagreeNeverComplete) {
  LoadAll();
  Load(1, 10, "20261228-090000-00000000");
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says(), StartsWith("False Inconsistent: the shards have loaded different backups"));
  f_.Info(1).clear_restore();
  f_.seen.forms.get()->at(f_.Uid(1)).clear_restore();
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Stalled"), HasSubstr("shard-1 was not bootstrapped for the restore"));
}

TEST_F(RestorePlanning, NeedsFormatFive) {
  f_.spec.version = "0.1.0";
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says(), AllOf(StartsWith("False FormatTooLow"), HasSubstr("spec.version 0.1.0")));
  // Without a restore, a router of unknown version would make it start in the first format.
  f_.spec.version = "0.2.0";
  f_.spec.router_image = "router:nightly";
  Settle();
  EXPECT_EQ(f_.seen.forms.value().at(f_.Uid(0)).format(), kRestoreFormat);
}

TEST_F(RestorePlanning, ShardsBeyondTheBucketCountComeAfterwards) {
  f_.spec.bucket_count = 2;
  f_.spec.shard_num = 3;
  LoadAll();
  EXPECT_EQ(f_.Topology().shards_size(), 2);
  Settle();
  EXPECT_THAT(f_.Keys(), Contains("start storage orders-shard-2-0"));
}

TEST_F(RestorePlanning, ReplacesALostVolumeMeanwhile) {
  Settle();
  Load(0, 3);
  f_.AddBlank(0, 2);
  f_.Info(0, 2).set_member(77);
  f_.Info(0, 2).set_max_format(kMaxFormat);
  EXPECT_THAT(f_.Keys(), ElementsAre(StartsWith("remove member")));
}

TEST_F(RestorePlanning, TransientFailuresBackOffUntilThereIsProgress) {
  Settle();
  for (const int pause : {1, 2, 4, 8, 16, 32, 60, 60}) {
    EndRun(4, "connection refused");
    EXPECT_EQ(SecondsUntilRetry(), pause);
    EXPECT_THAT(Says(), StartsWith("False Retrying: the restore failed: connection refused"));
    EXPECT_THAT(Says("Stalled"), StartsWith(pause < 16 ? "False" : "True RestoreFailed"));
  }
  Load(0, 1);
  Step();
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));
  EndRun(-1, "");
  EXPECT_EQ(SecondsUntilRetry(), 1);
}

TEST_F(RestorePlanning, APermanentFailureIsRetriedSlowlyOrWhenTheSpecChanges) {
  Settle();
  for (const int pause : {4, 8, 16, 32, 64, 128, 256, 300}) {
    EndRun(1, "a file is missing");
    EXPECT_EQ(SecondsUntilRetry(), pause);
    EXPECT_EQ(Says("Stalled"), "True RestoreFailed: the restore failed: a file is missing");
  }
  EndRun(1, "a file is missing");
  Step();
  EXPECT_THAT(Says(), StartsWith("False Failed"));
  f_.spec.restore_from->location->url = "s3://b/other";
  EXPECT_THAT(f_.Keys(), ElementsAre(StartsWith("start attempt 1 of restore")));
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));
  f_.spec.paused = true;
  EXPECT_THAT(f_.Keys(), IsEmpty());
}

TEST_F(RestorePlanning, TheBackupsFunctionsStayUntilTheSpecNamesOthers) {
  with_functions_ = true;
  LoadAll();
  for (int i = 0; i < 10 && !f_.Topology().complete(); ++i) {
    const bool applied = f_.Info(1).functions_version() != 0;
    Step();
    EXPECT_EQ(f_.Topology().complete(), applied);
  }
  f_.spec.restore_from.reset();
  RestartOperator();
  const auto storages = f_.seen.storages;
  for (auto& [name, storage] : *f_.seen.storages.get()) storage.info = {};
  Settle();
  f_.seen.storages = storages;
  Settle();
  EXPECT_EQ(ModulesOnRecord(), "backup");
  EXPECT_THAT(Says("FunctionsReady"), StartsWith("True UpToDate"));

  NameModules("backup");
  Settle();
  f_.spec.functions_ref.clear();
  Settle();
  EXPECT_EQ(ModulesOnRecord(), "none") << "even identical modules become the spec's";
}

TEST_F(RestorePlanning, TheSpecsFunctionsWinAndCanBeRemoved) {
  with_functions_ = true;
  NameModules("spec");
  LoadAll();
  Settle();
  EXPECT_TRUE(f_.Topology().complete());
  EXPECT_EQ(ModulesOnRecord(), "spec");
  f_.spec.functions_ref.clear();
  Settle();
  EXPECT_EQ(ModulesOnRecord(), "none");
}

TEST_F(RestorePlanning, ContinuesWithSkipDamagedAndKeepsNamingTheBuckets) {
  f_.spec.version = "0.3.0";
  Settle();
  Load(0, 4);
  EndRun(3, "a file is damaged");
  Step();
  f_.spec.restore_from = RestoreSpec{.location = BackupLocation{"s3://b/p"}, .skip_damaged = true};
  EXPECT_EQ(SecondsUntilRetry(), 0);
  const auto damage = [this](std::uint32_t shard, std::uint32_t first, std::uint32_t last) {
    OnShard(f_.Uid(shard), [&](v1::InfoResponse& info) {
      v1::BucketRange& range = *info.mutable_restore()->add_damaged();
      range.set_first(first);
      range.set_last(last);
    });
  };
  damage(0, 2, 5);
  damage(1, 4, 6);
  damage(1, 9, 9);
  LoadAll();
  Settle();
  const std::string expected =
      std::string("True Restored: the collection was restored from backup ") + kBackupId +
      "; buckets that lack the records of damaged files (6): 2-6,9";
  EXPECT_EQ(Says(), expected);
  OnShard(f_.Uid(1), [](v1::InfoResponse& info) { info.clear_restore(); });
  Settle();
  EXPECT_EQ(Says(), expected);
}

TEST_F(RestorePlanning, StartsNoEtalonctlThatLacksAFlag) {
  f_.spec.version = "0.2.0";
  f_.spec.restore_from = RestoreSpec{BackupLocation{.url = "s3://b/p", .provider = "GCS"}};
  Settle();
  EXPECT_THAT(Says(), HasSubstr("spec.restoreFrom.location.provider needs etalonctl 0.3.0"));
  EXPECT_EQ(f_.seen.restore_run.state, CtlRun::kNone);
  f_.spec.jobs_image = "mirror/etalonctl:0.3.0";
  Step();
  EXPECT_EQ(f_.seen.restore_run.state, CtlRun::kRunning);
}

TEST_F(RestorePlanning, CreatesTheBackupsSpacesWithTheirTtl) {
  spaces_ = {"orders", "logins"};
  LoadAll();
  for (const std::uint32_t shard : {0U, 1U}) {
    OnShard(f_.Uid(shard), [](v1::InfoResponse& info) {
      info.set_max_format(kMutateFormat);
      info.set_state_version(kMutateFormat);
      info.mutable_restore()->mutable_loaded()->set_expired(2);
      info.add_restore_ttl_spaces()->set_name("logins");
      info.mutable_restore_ttl_spaces(0)->set_default_ttl_millis(5000);
    });
  }
  f_.spec.version = "0.4.0";
  Settle();
  ASSERT_EQ(f_.Topology().spaces_size(), 2);
  EXPECT_FALSE(f_.Topology().spaces(0).has_default_ttl_millis());
  EXPECT_EQ(f_.Topology().spaces(1).default_ttl_millis(), 5000U);
  EXPECT_THAT(Says(), HasSubstr("4 of its records had already expired"));
}

}  // namespace
}  // namespace etalon::controller::testing
