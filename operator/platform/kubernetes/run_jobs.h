// The Jobs that run one collection's restore, or its base backup. The planner decides when.
//
// Threads: everything on the executor.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "operator/plan/observed.h"
#include "operator/platform/kubernetes/children.h"
#include "operator/platform/kubernetes/job_reader.h"

namespace etalon::controller {

class RunJobs {
 public:
  using Builder = std::function<Json(const JobContext& context, const std::string& name)>;

  // The references outlive this. `owner` is called only while there is a Job, or to create one.
  // `purpose` is kRestorePurpose or kBasePurpose.
  RunJobs(const char* purpose, const Cluster& cluster, const Inventory& inventory,
          Children& children, std::function<Owner()> owner);

  CtlRun Observe(SteadyTime now);
  void Start(const std::string& digest, std::uint32_t attempt, const Builder& build,
             Children::Done done);
  void Stop(Children::Done done) { RemoveAllBut("", std::move(done)); }

 private:
  std::vector<const kube::Job*> Jobs() const;  // The newest comes last.
  void RemoveAllBut(const std::string& name, Children::Done done);

  const char* const purpose_;
  const Cluster& cluster_;
  const Inventory& inventory_;
  Children& children_;
  const std::function<Owner()> owner_;
  JobReader reader_;
};

}  // namespace etalon::controller
