// Adds the outcomes of backup Jobs to a collection's status.backup. Pure. The order of the calls
// does not matter, and repeating one changes nothing.
#pragma once

#include "kube/objects/objects.h"
#include "operator/platform/kubernetes/job_reader.h"

namespace etalon::controller {

// `outcome` has ended. `scheduled` says that the Job comes from the collection's CronJob.
void RecordBackupJob(const kube::Job& job, const JobOutcome& outcome, bool scheduled, Json* status);

}  // namespace etalon::controller
