// Decides the next step for one CollectionBackup. Pure. Its status is the only state, and a final
// phase is never left, so an operator can be killed after any step.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "operator/platform/kubernetes/job_reader.h"

namespace etalon::controller {

inline constexpr char kBackupFinalizer[] = "etalon.dev/delete-backup";

// Times are in Unix seconds.
struct BackupFacts {
  Json spec = Json::object();
  Json status = Json::object();
  std::string saved_status = {};  // The annotation.
  // It contains part of the UID, so a status that names another Job is that of another resource.
  std::string job_name = {};
  bool has_finalizer = false;
  std::chrono::seconds now = {};
  std::chrono::seconds created = {};
  std::optional<std::chrono::seconds> deleted = {};

  std::string jobs_unknown = {};  // Why Jobs cannot be read. Empty if they can.
  std::optional<JobOutcome> job = {};
  std::optional<JobOutcome> deletion = {};
  std::string create_failure = {};  // Why the last attempt to create either Job failed.
  bool namespace_terminating = false;

  std::string invalid = {};  // Why the backup can never run.
  std::string blocker = {};  // Why it cannot start yet.
  // Without those two: the fields of the status that a deletion will need.
  Json origin = Json::object();
};

struct BackupStep {
  enum Kind : std::uint8_t {
    kNothing,  // Until the resource itself changes.
    kWait,
    kWriteStatus,
    kReportLostJob,  // Writes the status if the API server confirms that the Job is gone.
    kSaveStatus,
    kAddFinalizer,
    kRemoveFinalizer,
    kStartJob,
    kStopJob,
    kDeletePod,
    kStartDeletion,
  };

  Kind kind = kNothing;
  Json status = {};                // The whole new status.
  std::chrono::seconds left = {};  // kStartJob: the time until the deadline.
  std::string warning = {};        // kRemoveFinalizer: why the data stays although it should go.
  kube::Meta pod = {};             // kDeletePod: the one that is stuck.
  std::string backup_id = {};      // kStartDeletion: empty selects the backup by its request token.
};

BackupStep PlanBackup(const BackupFacts& facts);

}  // namespace etalon::controller
