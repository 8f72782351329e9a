// Runs the SecurityKeeper of one collection on Kubernetes.
//
// Threads: everything on the executor.
#pragma once

#include <functional>

#include "operator/platform/kubernetes/kube_secret_store.h"
#include "operator/platform/kubernetes/secret_refresher.h"
#include "operator/security/security_keeper.h"

namespace etalon::controller {

class CollectionSecurity {
 public:
  // The references outlive this. `on_change` is that of the keeper.
  CollectionSecurity(Cluster& cluster, const OwnerRef& owner, const Clock& clock,
                     Executor& executor, Logger& log, SecurityPort& port,
                     const kube::WallTime& wall, std::function<void()> on_change);

  // Call this before the node sees a new spec. Secrets are not read until the spec, the status or
  // a workload shows that the collection has or had security.
  void Follow(const kube::Collection& object);

  SecurityKeeper& keeper() { return keeper_; }

 private:
  const OwnerRef& owner_;
  const Inventory inventory_;
  SecretRefresher refresher_;
  KubeSecretStore store_;
  SecurityKeeper keeper_;
};

}  // namespace etalon::controller
