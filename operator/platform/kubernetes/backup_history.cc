#include "operator/platform/kubernetes/backup_history.h"

#include <string>
#include <utility>

#include "kube/api/json.h"

namespace etalon::controller {
namespace {

// The time orders the records, so that an old Job never replaces a newer one that has been deleted.
void KeepNewest(const JobOutcome& outcome, const char* field, Json record, Json* status) {
  if (std::pair(outcome.finished, outcome.name) <=
      std::pair(kube::TextAt(*status, {field, "time"}), kube::TextAt(*status, {field, "job"}))) {
    return;
  }
  record["time"] = outcome.finished;
  record["job"] = outcome.name;
  (*status)[field] = std::move(record);
}

// A user can give a Job the name of an earlier one.
bool IsRecordedAs(const kube::Job& job, const char* field, const Json& status) {
  return kube::TextAt(status, {field, "job"}) == job.meta.name &&
         kube::TextAt(status, {field, "time"}) >= job.created;
}

Json FailedCheck(const std::string& message) { return {{"failed", true}, {"message", message}}; }

}  // namespace

void RecordBackupJob(const kube::Job& job, const JobOutcome& outcome, bool scheduled,
                     Json* status) {
  const bool failed = outcome.state == JobOutcome::kFailed;
  // A Job that has lost its pod must not replace what that pod has reported.
  if (outcome.exit_code < 0 && (IsRecordedAs(job, "lastSuccess", *status) ||
                                (failed && IsRecordedAs(job, "lastFailure", *status)))) {
    return;
  }
  if (failed) {
    KeepNewest(outcome, "lastFailure", {{"message", outcome.message}}, status);
    if (HasFlag(outcome.result, "verificationFailed"))
      KeepNewest(outcome, "verification", FailedCheck(outcome.message), status);
    return;
  }
  Json summary = SummaryOf(outcome);
  const std::string& warning = kube::TextAt(outcome.result, {"warning"});
  if (summary.contains("damagedFiles")) {
    KeepNewest(outcome, "verification", FailedCheck(warning), status);
  } else if (summary.contains("verified") && !outcome.partial &&
             job.meta.Annotation(kOtherLocationAnnotation).empty()) {
    KeepNewest(outcome, "verification", {{"failed", false}}, status);
  }
  // Version 0.2.0 reports only the warning.
  if (HasFlag(outcome.result, "retentionFailed") || warning.starts_with("retention failed")) {
    KeepNewest(outcome, "retention", FailedCheck(warning), status);
  } else if (scheduled && summary.contains("backupID")) {
    KeepNewest(outcome, "retention", {{"failed", false}}, status);
  }
  // A partial backup must not silence the alert for a missing complete one.
  if (outcome.partial) return;
  if (!warning.empty()) summary["message"] = warning;
  KeepNewest(outcome, "lastSuccess", std::move(summary), status);
}

}  // namespace etalon::controller
