// Makes kubelets deliver a changed Secret to the collection's pods within seconds. A kubelet
// refreshes a pod's volumes about once a minute, and whenever the pod changes, so this annotates
// the pods. Failures are ignored: the kubelet's own period still applies.
//
// Threads: everything on the executor.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "env/task_scope.h"
#include "kube/api/wall_time.h"
#include "operator/platform/kubernetes/children.h"
#include "operator/platform/kubernetes/inventory.h"

namespace etalon::controller {

class SecretRefresher {
 public:
  // The references outlive this.
  SecretRefresher(Cluster& cluster, const OwnerRef& owner, const Clock& clock, Executor& executor,
                  kube::WallTime wall);

  void OnChanged(const std::string& secret);

 private:
  void FindPods(const std::string& secret);
  void RunQueued();
  void Refresh(const std::string& pod, Children::Done done);
  void Annotate(const kube::Meta& pod, Children::Done done);

  Cluster& cluster_;
  const Clock& clock_;
  Executor& executor_;
  const kube::WallTime wall_;
  const Inventory inventory_;
  Children children_;
  std::set<std::string> queued_;  // Names of pods.
  std::size_t running_ = 0;
  TaskScope tasks_;
};

}  // namespace etalon::controller
