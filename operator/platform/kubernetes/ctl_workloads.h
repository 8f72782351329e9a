// The workloads that run etalonctl for one collection when the planner says so: the Jobs of a
// restore and of a base backup, and the archiver's Deployment.
//
// Threads: everything on the executor.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "operator/plan/actions.h"
#include "operator/plan/observed.h"
#include "operator/platform/kubernetes/children.h"
#include "operator/platform/kubernetes/event_reader.h"
#include "operator/platform/kubernetes/run_jobs.h"

namespace etalon::controller {

class CtlWorkloads {
 public:
  // The references outlive this. `owner` is called only while a workload exists, or to create one.
  CtlWorkloads(const Cluster& cluster, const OwnerRef& ref, const Inventory& inventory,
               Children& children, const std::function<Owner()>& owner);

  // Sets `restore_run`, `archiver` and `base_run`.
  void Observe(SteadyTime now, Observed* seen);
  // Returns false, and leaves `done` alone, if the action concerns none of these workloads.
  bool Carry(const Action& action, Children::Done* done);

 private:
  const kube::Deployment* Archiver() const;
  Json WantedArchiver(const BackupSpec& backup) const;
  CtlRun ObserveArchiver(SteadyTime now);
  std::string ArchiverTrouble(const kube::Deployment& archiver, SteadyTime now);

  const Cluster& cluster_;
  const OwnerRef& ref_;
  const Inventory& inventory_;
  Children& children_;
  const std::function<Owner()> owner_;
  RunJobs restore_;
  RunJobs base_;
  EventReader events_;
  // A new operator has none, so it reports no digest and is asked to check the Deployment once.
  std::optional<StartArchiver> started_;
};

}  // namespace etalon::controller
