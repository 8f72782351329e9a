// The Jobs that run `etalonctl restore` for one collection. The planner decides when.
//
// Threads: everything on the executor.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "operator/plan/actions.h"
#include "operator/platform/kubernetes/children.h"
#include "operator/platform/kubernetes/job_reader.h"

namespace etalon::controller {

class RestoreJobs {
 public:
  // The references outlive this. `owner` is called only while there is a Job, or to create one.
  RestoreJobs(const Cluster& cluster, const Inventory& inventory, Children& children,
              std::function<Owner()> owner);

  RestoreRun Observe(SteadyTime now);
  void Start(const StartRestore& action, Children::Done done);
  void Stop(Children::Done done) { RemoveAllBut("", std::move(done)); }

 private:
  std::vector<const kube::Job*> Jobs() const;  // The newest comes last.
  void RemoveAllBut(const std::string& name, Children::Done done);

  const Cluster& cluster_;
  const Inventory& inventory_;
  Children& children_;
  const std::function<Owner()> owner_;
  JobReader reader_;
};

}  // namespace etalon::controller
