// What runs in a simulated cluster: the controllers of StatefulSets, Deployments and volume claims,
// and the nodes that run the pods.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/kube/kubelets.h"

namespace etalon::sim {

// Knows Parallel and OnDelete alone, and ends the process at others. Pods of nobody that match the
// selector are taken over, so a set that was deleted without its pods can come again.
class StatefulSets final : public Reconciler {
 public:
  StatefulSets(ApiServer& server, const Clock& clock, Executor& executor)
      : Reconciler(server, clock, executor, kube::kStatefulSets) {}

 private:
  void OnChange(const Change& change) override;
  void Sync(const ObjectKey& key) override;
  std::map<int, ObjectPtr> PodsOf(const ObjectKey& key, const Json& set);  // by ordinal
  void MakePod(const Json& set, int ordinal, const std::string& revision);
  // Makes the claims of a pod that are missing. `owner`: whom they go with, or null.
  void KeepClaims(const Json& set, const std::string& pod, const Json& owner);
};

// Rolls with one pod more (maxSurge 1) and none less (maxUnavailable 0), whatever the Deployment
// says. Its ReplicaSets are objects that own the pods, and nothing else.
class Deployments final : public Reconciler {
 public:
  Deployments(ApiServer& server, const Clock& clock, Executor& executor)
      : Reconciler(server, clock, executor, kube::kDeployments) {}

 private:
  void OnChange(const Change& change) override;
  void Sync(const ObjectKey& key) override;
  std::string MakePod(const Json& replica_set);  // why it was rejected, if it was
};

// Claims are bound, grow when they ask for more, and outlast their deletion while a pod uses them.
class Claims final : public Reconciler {
 public:
  Claims(ApiServer& server, const Clock& clock, Executor& executor)
      : Reconciler(server, clock, executor, kube::kClaims) {}

 private:
  void OnChange(const Change& change) override;
  void Sync(const ObjectKey& key) override;
};

class Workloads {
 public:
  Workloads(ApiServer& server, const Clock& clock, Executor& executor, KubeletOptions options = {},
            PodHooks hooks = {})
      : kubelets_(server, clock, executor, std::move(options), std::move(hooks)),
        claims_(server, clock, executor),
        stateful_sets_(server, clock, executor),
        deployments_(server, clock, executor) {}

  Kubelets& kubelets() { return kubelets_; }

 private:
  Kubelets kubelets_;
  Claims claims_;
  StatefulSets stateful_sets_;
  Deployments deployments_;
};

}  // namespace etalon::sim
