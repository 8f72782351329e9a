#include "operator/platform/kubernetes/backup_plan.h"

#include <fmt/format.h>

#include <utility>

#include "kube/api/json.h"
#include "kube/api/wall_time.h"
#include "operator/platform/kubernetes/saved_status.h"

namespace etalon::controller {
namespace {

// The Job enforces the deadline. This covers a Job that nothing runs or that is suspended.
constexpr std::chrono::seconds kJobOvertime(120);
// A backup that has probably left nothing does not hold its resource for long.
constexpr std::chrono::seconds kCleanupTime(120);
constexpr std::int64_t kMostReplacedJobs = 2;
constexpr char kJobWasLost[] = "its Job was deleted before its result was known";

bool IsFinal(const Json& status) {
  const std::string& phase = kube::TextAt(status, {"phase"});
  return phase == "Completed" || phase == "Failed";
}

bool IsOfAnotherResource(const BackupFacts& facts, const Json& status) {
  const std::string& job = kube::TextAt(status, {"job"});
  return !job.empty() && job != facts.job_name;
}

bool DeletesBackup(const BackupFacts& facts) {
  return kube::TextAt(facts.spec, {"deletionPolicy"}) == "Delete" &&
         !IsOfAnotherResource(facts, facts.status);
}

// A copy describes the backup of its original, which may still exist and rely on it.
Json AsCopy(const BackupFacts& facts, Json status) {
  // Version 0.2.0 knows no copies, and would delete the backup that backupID names.
  if (status.contains("backupID")) {
    status["originalBackupID"] = Json(status["backupID"]);
    status.erase("backupID");
  }
  if (IsFinal(status) && HasFlag(status, "copied")) return status;
  if (!IsFinal(status)) {
    status["phase"] = "Failed";
    status["completionTime"] = kube::TimeText(facts.now);
    status["message"] =
        "the original had not finished: look for its backup with `etalonctl backup list`";
  }
  const std::string& message = kube::TextAt(status, {"message"});
  status["message"] = fmt::format(
      "this is a copy of another CollectionBackup, so it neither takes nor deletes a backup{}{}",
      message.empty() ? "" : "; ", message);
  status["copied"] = true;
  return status;
}

// The status after undoing what other tools have done to it.
Json RepairedStatus(const BackupFacts& facts) {
  Json status = facts.status;
  if (!status.contains("phase"))
    status.update(RecoverStatus(facts.saved_status).value_or(Json::object()));
  if (IsOfAnotherResource(facts, status)) return AsCopy(facts, std::move(status));
  // Without the annotation, the Job still has the result, but not the location.
  if (facts.job && !status.contains("phase")) status.update(facts.origin);
  return status;
}

// The resource's status with another phase and message.
Json InPhase(const BackupFacts& facts, const std::string& phase, const std::string& message) {
  Json out = facts.status;
  out["phase"] = phase;
  out.erase("message");
  if (!message.empty()) out["message"] = message;
  if (facts.job) out["job"] = facts.job->name;
  if (facts.job && !out.contains("startTime") && !facts.job->ended() && !facts.job->suspended)
    out["startTime"] = kube::TimeText(facts.now);
  return out;
}

BackupStep Showing(const BackupFacts& facts, Json status,
                   BackupStep::Kind otherwise = BackupStep::kWait) {
  if (status == facts.status) return {otherwise};
  return {BackupStep::kWriteStatus, std::move(status)};
}

BackupStep FailingWith(const BackupFacts& facts, const std::string& why,
                       BackupStep::Kind kind = BackupStep::kWriteStatus) {
  Json status = InPhase(facts, "Failed", why);
  status["completionTime"] = kube::TimeText(facts.now);
  return {kind, std::move(status)};
}

BackupStep RecordingEnd(const BackupFacts& facts, const JobOutcome& job) {
  const bool succeeded = job.state == JobOutcome::kSucceeded;
  const Json summary = succeeded ? SummaryOf(job) : Json::object();
  std::string message = job.message;
  if (succeeded) message = kube::TextAt(job.result, {"warning"});
  if (message.ends_with("--allow-partial")) message += " (spec.allowPartial)";
  if (succeeded && !summary.contains("backupID"))
    message = "the result was lost with the Job's pod: find the ID with `etalonctl backup list`";
  Json status = InPhase(facts, succeeded ? "Completed" : "Failed", message);
  status.update(summary);
  if (succeeded && job.partial) status["partial"] = true;
  status["completionTime"] = job.finished.empty() ? kube::TimeText(facts.now) : job.finished;
  return {BackupStep::kWriteStatus, std::move(status)};
}

std::string WithCause(const std::string& what, const std::string& cause) {
  return cause.empty() ? what : what + ": " + cause;
}

BackupStep DeletingPod(const kube::Meta& pod) {
  return {.kind = BackupStep::kDeletePod, .pod = pod};
}

// Whether an attempt may have completed the backup without the operator learning of it.
bool MayHaveLeftBackup(const BackupFacts& facts) {
  if (!facts.status.contains("request") || !facts.status.contains("job")) return false;
  // The garbage collector cancels a Job that is still running.
  return !facts.job || (facts.job->ended() && (!facts.job->result.contains("error") ||
                                               facts.status.contains("lostJobs")));
}

// The finalizer goes in every case, at the latest after a fixed time.
BackupStep PlanBackupDeletion(const BackupFacts& facts, std::chrono::seconds deleted) {
  if (!facts.has_finalizer) return {};
  const std::string& phase = kube::TextAt(facts.status, {"phase"});
  const bool completed = phase == "Completed";
  std::chrono::seconds limit = deleted + std::chrono::seconds(kDeletionDeadlineSeconds);
  const auto release = [](std::string warning) {
    return BackupStep{.kind = BackupStep::kRemoveFinalizer, .warning = std::move(warning)};
  };
  if (!DeletesBackup(facts)) return release("");
  if (phase == "Running" && !facts.jobs_unknown.empty() && facts.now < limit)
    return {BackupStep::kWait};
  if (!completed && !MayHaveLeftBackup(facts)) return release("");
  if (!completed) limit = deleted + kCleanupTime;
  // A lost Job may have overlapped with its replacement, and only the token finds both backups.
  const bool by_token = HasFlag(facts.status, "recovered") || facts.status.contains("lostJobs");
  const std::string id = by_token ? "" : kube::TextAt(facts.status, {"backupID"});
  if (id.empty() && !facts.status.contains("request")) return release("its ID is unknown");
  std::string why = facts.jobs_unknown.empty() ? facts.create_failure : facts.jobs_unknown;
  if (facts.deletion) {
    if (facts.deletion->state == JobOutcome::kSucceeded) return release("");
    why = facts.deletion->message;
    // The backup may be gone already, but its location may also be missing or wrong.
    if (kube::TextAt(facts.deletion->result, {"code"}) == "NOT_FOUND")
      return release(completed ? WithCause("it was not found", why) : "");
  }
  if (facts.namespace_terminating) return release("no Job can run in a terminating namespace");
  if (facts.now >= limit) return release(WithCause("the deletion has timed out", why));
  // Another attempt of the backup's Job would make the backup again.
  if (facts.job && (facts.job->obstructed || facts.job->state == JobOutcome::kActive))
    return {BackupStep::kStopJob};
  if (facts.deletion && facts.deletion->stuck_pod && !facts.deletion->ended())
    return DeletingPod(*facts.deletion->stuck_pod);
  std::string message = "deleting the backup";
  if (!why.empty()) {
    message = fmt::format(
        "the backup is not deleted yet: {}; at {}, or once deletionPolicy is Retain, this resource "
        "goes and the backup stays",
        why, kube::TimeText(limit));
  }
  const bool starts = !facts.deletion && facts.jobs_unknown.empty();
  BackupStep step = Showing(facts, InPhase(facts, phase, message),
                            starts ? BackupStep::kStartDeletion : BackupStep::kWait);
  step.backup_id = id;
  return step;
}

BackupStep PlanBackupStart(const BackupFacts& facts, std::chrono::seconds deadline) {
  if (!facts.invalid.empty()) return FailingWith(facts, facts.invalid);
  const std::string& blocker = facts.jobs_unknown.empty() ? facts.blocker : facts.jobs_unknown;
  const std::string& why = blocker.empty() ? facts.create_failure : blocker;
  if (facts.now >= deadline)
    return FailingWith(facts, WithCause("it did not start before its deadline", why));
  Json status = InPhase(facts, "Pending", why);
  if (!blocker.empty()) return Showing(facts, std::move(status));
  status.erase("request");  // The version may have been rolled back meanwhile.
  // The location is on record before anything is written to it.
  status.update(facts.origin);
  BackupStep step = Showing(facts, std::move(status), BackupStep::kStartJob);
  step.left = deadline - facts.now;
  return step;
}

// With the same token, collection and location, another Job finds the backup if it was completed.
BackupStep PlanLostJob(const BackupFacts& facts, std::chrono::seconds deadline) {
  const std::string& phase = kube::TextAt(facts.status, {"phase"});
  // A Job that cannot be read may well have succeeded.
  if (!facts.jobs_unknown.empty()) return Showing(facts, InPhase(facts, phase, facts.jobs_unknown));
  const auto unchanged = [&facts](const char* field) {
    return facts.status.contains(field) &&
           facts.status.at(field) == facts.origin.value(field, Json());
  };
  const std::int64_t lost = facts.status.value("lostJobs", std::int64_t{0});
  const bool counted =
      phase == "Pending" && kube::TextAt(facts.status, {"message"}).starts_with(kJobWasLost);
  if (!unchanged("request") || !unchanged("collectionID") || !unchanged("location") ||
      facts.now >= deadline || (!counted && lost >= kMostReplacedJobs)) {
    return FailingWith(facts, kJobWasLost, BackupStep::kReportLostJob);
  }
  Json status =
      InPhase(facts, "Pending",
              WithCause(fmt::format("{}; starting another", kJobWasLost), facts.create_failure));
  if (!counted) {
    status["lostJobs"] = lost + 1;
    return {BackupStep::kReportLostJob, std::move(status)};
  }
  BackupStep step = Showing(facts, std::move(status), BackupStep::kStartJob);
  step.left = deadline - facts.now;
  return step;
}

BackupStep PlanBackupRun(const BackupFacts& facts) {
  if (IsFinal(facts.status)) {
    if (!facts.job) return {};
    if (facts.job->stuck_pod || facts.job->state == JobOutcome::kActive)
      return {BackupStep::kStopJob};
    return {facts.job->obstructed ? BackupStep::kWait : BackupStep::kNothing};
  }
  const std::chrono::seconds deadline =
      facts.created +
      std::chrono::seconds(facts.spec.value("deadlineSeconds", BackupSpec().deadline_seconds));
  if (facts.job) {
    const JobOutcome& job = *facts.job;
    if (facts.now >= deadline + kJobOvertime)
      return FailingWith(facts, WithCause("the deadline has passed", job.message));
    if (job.stuck_pod) return DeletingPod(*job.stuck_pod);
    return Showing(facts, InPhase(facts, job.suspended ? "Pending" : "Running", job.message));
  }
  const bool started =
      facts.status.contains("job") || kube::TextAt(facts.status, {"phase"}) == "Running";
  return started ? PlanLostJob(facts, deadline) : PlanBackupStart(facts, deadline);
}

}  // namespace

BackupStep PlanBackup(const BackupFacts& facts) {
  if (Json repaired = RepairedStatus(facts); repaired != facts.status)
    return {BackupStep::kWriteStatus, std::move(repaired)};
  if (!facts.deleted && facts.has_finalizer != DeletesBackup(facts))
    return {facts.has_finalizer ? BackupStep::kRemoveFinalizer : BackupStep::kAddFinalizer};
  if (!IsFinal(facts.status) && facts.job) {
    if (facts.job->ended()) return RecordingEnd(facts, *facts.job);
    if (facts.job->state == JobOutcome::kEnding) return {BackupStep::kWait};
  }
  if (facts.deleted) return PlanBackupDeletion(facts, *facts.deleted);
  BackupStep step = PlanBackupRun(facts);
  // This comes last, so that a policy that forbids the annotation stops no backup.
  const bool idle = step.kind == BackupStep::kNothing || step.kind == BackupStep::kWait;
  if (idle && facts.status.contains("job") && facts.saved_status != SaveStatus(facts.status))
    step.kind = BackupStep::kSaveStatus;
  return step;
}

}  // namespace etalon::controller
