#include "operator/platform/kubernetes/backup_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "kube/api/json.h"
#include "operator/platform/kubernetes/saved_status.h"

namespace etalon::controller {
namespace {

class BackupPlanTest : public ::testing::Test {
 protected:
  BackupPlanTest() {
    facts_.spec = {{"collection", "orders"}, {"deadlineSeconds", 100}};
    facts_.origin = {{"location", {{"url", "s3://bucket"}}}};
    facts_.job_name = "job";
  }

  // Applies the writes of the status, and returns the first other step.
  BackupStep AfterWrites() {
    BackupStep step = PlanBackup(facts_);
    for (int i = 0; i < 3 && step.kind == BackupStep::kWriteStatus; ++i) {
      facts_.status = step.status;
      step = PlanBackup(facts_);
    }
    if (step.kind != BackupStep::kSaveStatus) return step;
    facts_.saved_status = SaveStatus(facts_.status);
    return PlanBackup(facts_);
  }
  std::string State() const {
    return kube::TextAt(facts_.status, {"phase"}) + ": " + kube::TextAt(facts_.status, {"message"});
  }
  void RequestDeletion(const std::string& phase) {
    facts_.spec["deletionPolicy"] = "Delete";
    facts_.has_finalizer = true;
    facts_.deleted = facts_.now;
    facts_.status["phase"] = phase;
  }

  BackupFacts facts_;
};

TEST_F(BackupPlanTest, TheFinalizerAndTheLocationComeBeforeTheJob) {
  facts_.spec["deletionPolicy"] = "Delete";
  facts_.now = std::chrono::seconds(30);
  EXPECT_EQ(PlanBackup(facts_).kind, BackupStep::kAddFinalizer);
  facts_.has_finalizer = true;
  const BackupStep step = AfterWrites();
  EXPECT_EQ(facts_.status["location"], facts_.origin["location"]);
  EXPECT_EQ(step.kind, BackupStep::kStartJob);
  EXPECT_EQ(step.left.count(), 70);
  facts_.spec["deletionPolicy"] = "Retain";
  EXPECT_EQ(PlanBackup(facts_).kind, BackupStep::kRemoveFinalizer);
}

TEST_F(BackupPlanTest, AJobThatOutlivesItsDeadlineIsStopped) {
  facts_.job = JobOutcome{.name = "job", .message = "no node"};
  facts_.now = std::chrono::seconds(101);
  EXPECT_EQ(AfterWrites().kind, BackupStep::kWait);
  facts_.now = std::chrono::seconds(220);
  EXPECT_EQ(AfterWrites().kind, BackupStep::kStopJob);
  EXPECT_EQ(State(), "Failed: the deadline has passed: no node");
}

TEST_F(BackupPlanTest, AnOutageOfTheOperatorDoesNotFailASuccessfulBackup) {
  facts_.status["phase"] = "Running";
  facts_.now = std::chrono::hours(24);
  facts_.jobs_unknown = "forbidden";
  EXPECT_EQ(AfterWrites().kind, BackupStep::kWait);
  facts_.jobs_unknown.clear();
  facts_.job = JobOutcome{.state = JobOutcome::kEnding};
  EXPECT_EQ(AfterWrites().kind, BackupStep::kWait);
  facts_.job->state = JobOutcome::kSucceeded;
  facts_.job->result = Json::parse(R"({"id": 7, "records": -1, "bytes": "many"})");
  EXPECT_EQ(AfterWrites().kind, BackupStep::kNothing);
  EXPECT_THAT(State(), ::testing::StartsWith("Completed: the result was lost"));
  EXPECT_FALSE(facts_.status.contains("records"));
}

TEST_F(BackupPlanTest, AnInvalidLocationFailsAtOnce) {
  facts_.invalid = "location.url: is required";
  EXPECT_EQ(AfterWrites().kind, BackupStep::kNothing);
  EXPECT_EQ(State(), "Failed: location.url: is required");
}

TEST_F(BackupPlanTest, ABackupThatCompletesDuringItsDeletionIsDeleted) {
  RequestDeletion("Running");
  facts_.job = JobOutcome();
  EXPECT_EQ(PlanBackup(facts_).kind, BackupStep::kRemoveFinalizer);
  facts_.job = JobOutcome{.state = JobOutcome::kSucceeded, .result = {{"id", "the-id"}}};
  EXPECT_EQ(AfterWrites().kind, BackupStep::kStartDeletion);
  facts_.deletion = JobOutcome{.state = JobOutcome::kFailed, .result = {{"code", "NOT_FOUND"}}};
  EXPECT_EQ(AfterWrites().kind, BackupStep::kRemoveFinalizer);
  EXPECT_EQ(AfterWrites().warning, "it was not found");
}

TEST_F(BackupPlanTest, ADeletionThatCannotRunEndsWithAWarning) {
  RequestDeletion("Completed");
  facts_.status["backupID"] = "the-id";
  facts_.jobs_unknown = "forbidden";
  EXPECT_EQ(AfterWrites().kind, BackupStep::kWait);
  facts_.now = std::chrono::hours(1);
  EXPECT_EQ(AfterWrites().kind, BackupStep::kRemoveFinalizer);
  EXPECT_EQ(AfterWrites().warning, "the deletion has timed out: forbidden");
}

TEST_F(BackupPlanTest, ALostJobIsReplacedOnlyByOneThatWouldFindItsBackup) {
  facts_.origin.update({{"request", "uid"}, {"collectionID", "c0"}});
  facts_.status = facts_.origin;
  facts_.status.update({{"phase", "Running"}, {"job", "job"}});
  EXPECT_EQ(PlanBackup(facts_).status["phase"], "Pending");
  for (const char* field : {"request", "collectionID", "location"}) {
    BackupFacts changed = facts_;
    changed.origin[field] = "other";
    EXPECT_EQ(PlanBackup(changed).status["phase"], "Failed") << field;
  }
  facts_.now = std::chrono::seconds(100);
  EXPECT_EQ(PlanBackup(facts_).status["phase"], "Failed");
}

TEST_F(BackupPlanTest, AnEditedAnnotationSelectsNeitherAnImageNorABackupToDelete) {
  facts_.saved_status = R"({"phase": "Completed", "job": "job", "backupID": "foreign",
      "request": "r", "records": "many", "startTime": "now", "jobSettings": {"image": "other"}})";
  EXPECT_EQ(AfterWrites().kind, BackupStep::kNothing);
  for (const char* field : {"jobSettings", "records", "startTime"})
    EXPECT_FALSE(facts_.status.contains(field)) << field;
  RequestDeletion("Completed");
  EXPECT_EQ(AfterWrites().kind, BackupStep::kStartDeletion);
  EXPECT_EQ(AfterWrites().backup_id, "");
}

TEST_F(BackupPlanTest, AfterALostJobTheTokenSelectsWhatIsDeleted) {
  facts_.status = {{"job", "job"}, {"backupID", "one-of-two"}, {"request", "r"}, {"lostJobs", 1}};
  RequestDeletion("Completed");
  EXPECT_EQ(AfterWrites().kind, BackupStep::kStartDeletion);
  EXPECT_EQ(AfterWrites().backup_id, "");
}

TEST_F(BackupPlanTest, ACopyThatComesWithItsStatusDeletesNothing) {
  facts_.status = {{"job", "job-of-the-original"}, {"backupID", "the-id"}};
  RequestDeletion("Completed");
  EXPECT_EQ(AfterWrites().kind, BackupStep::kRemoveFinalizer);
}

TEST_F(BackupPlanTest, ACopyHasNoIdThatAnOlderOperatorWouldDelete) {
  facts_.saved_status = R"({"phase": "Completed", "job": "of-the-original", "backupID": "the-id"})";
  for (int copy = 0; copy < 2; ++copy) {
    const Json status = PlanBackup(facts_).status;
    EXPECT_FALSE(status.contains("backupID"));
    EXPECT_EQ(status.value("originalBackupID", ""), "the-id");
    facts_.saved_status = SaveStatus(status);
  }
}

}  // namespace
}  // namespace etalon::controller
