#include "operator/plan/archive.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <variant>
#include <vector>

#include "operator/plan/changes.h"
#include "operator/plan/testing/fixture.h"
#include "proto/archiver.h"
#include "proto/format.h"

namespace etalon::controller::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// Two shards, and a platform that starts and stops the runs at once.
class ArchivePlanning : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kArchivedMillis = 1'798'877'650'000;  // 2027-01-02T08:14:10Z

  ArchivePlanning() {
    f_.spec.version = "0.4.0";
    f_.spec.changes.emplace();
    f_.spec.backup = BackupSpec{.location = {.url = "b"}, .continuous = ContinuousSpec()};
    f_.seen.recorded_format = kJournalFormat;
    DescribeChanges(f_.spec, true, &f_.Topology());
    for (const std::uint32_t i : {0U, 1U}) {
      f_.Info(i).set_max_format(kMaxFormat);
      f_.Info(i).set_state_version(kJournalFormat);
      f_.Info(i).mutable_journal();
      f_.RouterInfo(i).set_max_format(kMaxFormat);
    }
  }

  v1::ArchiveReport& Receive(std::uint64_t window, bool needs_base, std::uint32_t shard = 0) {
    v1::JournalInfo& journal = *f_.Info(shard).mutable_journal();
    journal.set_archive_age_millis(0);
    v1::ArchiveReport& report = *journal.mutable_archive();
    report.Clear();
    report.set_archived_millis(kArchivedMillis);
    report.set_window(window);
    report.set_needs_base(needs_base);
    return report;
  }
  // Plans, executes, lets a second pass, and returns the actions.
  std::vector<std::string> Step() {
    const PlanOutput plan = f_.Plan();
    f_.seen.last = plan.report;
    std::vector<std::string> keys;
    for (const Action& action : plan.actions) {
      keys.push_back(Key(action));
      if (const auto* a = std::get_if<StartArchiver>(&action))
        f_.seen.archiver = {CtlRun::kRunning, a->digest, a->attempt};
      if (const auto* a = std::get_if<StartBase>(&action))
        f_.seen.base_run = {CtlRun::kRunning, a->digest, a->attempt};
      if (std::holds_alternative<StopArchiver>(action)) f_.seen.archiver = {};
      if (std::holds_alternative<StopBase>(action)) f_.seen.base_run = {};
    }
    f_.now += std::chrono::seconds(1);
    for (const std::uint32_t i : {0U, 1U}) {
      v1::JournalInfo& journal = *f_.Info(i).mutable_journal();
      if (journal.has_archive())
        journal.set_archive_age_millis(journal.archive_age_millis() + 1000);
    }
    return keys;
  }
  void StayIdle(int seconds) {
    for (int i = 0; i < seconds; ++i) ASSERT_THAT(Step(), IsEmpty()) << "in second " << i;
  }
  // The archiver keeps reporting meanwhile.
  int SecondsUntilAction(std::uint64_t window, bool needs_base) {
    int seconds = 0;
    while (Receive(window, needs_base).window() != 0 && seconds < 2000 && Step().empty()) ++seconds;
    return seconds;
  }
  void End(CtlRun* run, int exit_code, const std::string& message = "") {
    *run = {CtlRun::kEnded, run->digest, run->attempt, exit_code, message};
  }
  std::string Archiving() const {
    const Condition* condition = f_.seen.last.Find("Archiving");
    return condition == nullptr ? "" : condition->reason + ": " + condition->message;
  }
  std::string Shown() const { return ArchiveJson(f_.seen.last.archive.value()).dump(); }

  Fixture f_ = Fixture::AtRest(2);
};

TEST_F(ArchivePlanning, TheArchiverFollowsTheSpecWithoutAffectingReady) {
  EXPECT_THAT(f_.Topology().changes().consumers(), ElementsAre(kArchiverConsumer));
  EXPECT_THAT(Step(), ElementsAre("start the archiver"));
  EXPECT_EQ(f_.seen.last.Find("Ready")->status, ConditionStatus::kTrue);
  EXPECT_THAT(f_.seen.last.changes.value().lag_seconds, IsEmpty());
  f_.spec.backup->suspend = true;
  StayIdle(1);
  f_.spec.backup->location.url = "c";
  f_.spec.paused = true;
  StayIdle(1);
  f_.spec.paused = false;
  EXPECT_THAT(Step(), ElementsAre("start the archiver"));
  f_.spec.backup->continuous.reset();
  EXPECT_THAT(Step(), ElementsAre(HasSubstr("topology"), "stop the archiver"));
  EXPECT_EQ(Archiving(), "");
}

TEST_F(ArchivePlanning, NothingStartsThatCannotWork) {
  f_.seen.archiver.state = CtlRun::kUnknown;
  StayIdle(1);
  f_.seen.archiver = {};
  f_.spec.jobs_image = "etalonctl:0.3.0";
  StayIdle(1);
  EXPECT_THAT(Archiving(), StartsWith("Unsupported: spec.backup.continuous needs etalonctl 0.4.0"));
  f_.spec.jobs_image = "";
  f_.Topology().set_complete(false);
  EXPECT_THAT(Step(), ::testing::Not(::testing::Contains("start the archiver")));
  EXPECT_THAT(Archiving(), StartsWith("Waiting"));
  EXPECT_FALSE(f_.seen.last.archive.has_value()) << "a restore raises no alert";
}

TEST_F(ArchivePlanning, AnArchiverThatEndsIsRestartedWithABackoff) {
  Step();
  std::vector<int> pauses;
  for (int i = 0; i < 8; ++i) {
    End(&f_.seen.archiver, 1, "access denied");
    for (pauses.push_back(0); pauses.back() < 100 && Step().empty();) ++pauses.back();
  }
  EXPECT_THAT(pauses, ElementsAre(1, 1, 1, 2, 4, 8, 10, 10));
  EXPECT_EQ(Archiving(), "NoReport: the archiver does not run: access denied");
}

TEST_F(ArchivePlanning, TheFreshestReportCountsAndOutlivesItsLeader) {
  Step();
  EXPECT_THAT(Archiving(), StartsWith("Starting"));
  Receive(1, true, 0);
  f_.Info(0).mutable_journal()->set_archive_age_millis(30'000);
  Receive(2, false, 1);
  StayIdle(1);
  const Report before = f_.seen.last;
  EXPECT_EQ(Shown(), R"({"hasBase":true,"window":"0000000000000002"})");
  f_.Info(1).mutable_journal()->clear_archive();
  StayIdle(120);
  EXPECT_TRUE(f_.seen.last == before) << Archiving();
  StayIdle(1);
  EXPECT_THAT(Archiving(), StartsWith("NoReport: no leader has a recent report"));
  EXPECT_THAT(Shown(), HasSubstr(R"("archivedUntil":"2027-01-02T08:14:00Z")"));
}

TEST_F(ArchivePlanning, AChangingProblemIsShownOnceAMinuteAndKeepsTheLastTime) {
  Step();
  Receive(1, false);
  StayIdle(1);
  for (int i = 0; i <= 60; ++i) {
    v1::ArchiveReport& report = Receive(0, false);
    report.set_archived_millis(0);
    report.set_problem("request " + std::to_string(i) + " failed");
    StayIdle(1);
    ASSERT_THAT(Archiving(), HasSubstr(i < 60 ? "request 0 failed" : "request 60 failed"));
  }
  EXPECT_EQ(f_.seen.last.archive->archived_millis, kArchivedMillis);
}

TEST_F(ArchivePlanning, EachWindowGetsOneBaseAtATime) {
  Step();
  Receive(1, true);
  EXPECT_THAT(Step(), ElementsAre("start a base backup"));
  Receive(2, true);
  StayIdle(5);
  End(&f_.seen.base_run, 0);
  EXPECT_THAT(Step(), ElementsAre("start a base backup"));
  End(&f_.seen.base_run, 0);
  f_.seen.last = {};  // The operator restarts before the archiver has noticed the base.
  StayIdle(30);
  EXPECT_THAT(Archiving(), StartsWith("NoBase"));
  Receive(2, false);
  EXPECT_THAT(Step(), ElementsAre("remove the run of the base backup"));
  EXPECT_THAT(Archiving(), StartsWith("Archiving"));
}

TEST_F(ArchivePlanning, ABaseThatFailsOrDoesNotCountIsRepeatedWithABackoff) {
  Step();
  EXPECT_EQ(SecondsUntilAction(1, true), 0);
  std::vector<int> pauses;
  for (int i = 0; i < 10; ++i) {
    End(&f_.seen.base_run, 1, "buckets are lost");
    pauses.push_back(SecondsUntilAction(1, true));
  }
  EXPECT_THAT(pauses, ElementsAre(5, 10, 20, 40, 80, 160, 320, 640, 900, 900));
  StayIdle(1);
  EXPECT_THAT(Archiving(), HasSubstr("retried after it failed: buckets are lost"));
  End(&f_.seen.base_run, 1, "buckets are lost");
  EXPECT_EQ(SecondsUntilAction(2, true), 0) << "the refill has begun a new window";
  End(&f_.seen.base_run, 0);
  EXPECT_EQ(SecondsUntilAction(2, true), 121);
  EXPECT_THAT(Archiving(), HasSubstr("the archiver finds no base"));
}

TEST_F(ArchivePlanning, NoBaseStartsOnAnOldReportOrWhileSuspended) {
  Step();
  Receive(1, true);
  f_.Info(0).mutable_journal()->set_archive_age_millis(600'000);
  StayIdle(1);
  f_.spec.backup->suspend = true;
  Receive(1, true);
  StayIdle(1);
  EXPECT_THAT(Archiving(), HasSubstr("set spec.backup.suspend to false"));
}

TEST_F(ArchivePlanning, ABaseThatCannotStartIsReplacedOnceTheSpecIsCorrected) {
  Step();
  Receive(1, true);
  Step();
  f_.seen.base_run.message = "no such Secret";
  StayIdle(1);
  EXPECT_THAT(Archiving(), HasSubstr("it cannot start: no such Secret"));
  f_.spec.backup->location.credentials_secret = "keys";
  EXPECT_THAT(Step(), ElementsAre("start the archiver", "start a base backup"));
}

}  // namespace
}  // namespace etalon::controller::testing
