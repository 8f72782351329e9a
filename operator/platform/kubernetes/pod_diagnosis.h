// Finds out why the pods of a collection cannot be created, scheduled, pulled, mounted or kept
// alive.
//
// Threads: everything on the executor.
#pragma once

#include <map>
#include <string>

#include "operator/platform/kubernetes/event_reader.h"
#include "operator/platform/kubernetes/findings.h"
#include "operator/platform/kubernetes/inventory.h"
#include "operator/platform/kubernetes/throttled_reads.h"

namespace etalon::controller {

// The state of a container that does not run, and how it last ended. Empty if it is just starting.
std::string ContainerTrouble(const kube::Container& container);

class PodDiagnosis {
 public:
  // All arguments outlive this.
  PodDiagnosis(const Cluster& cluster, const Inventory& inventory, Findings& findings)
      : cluster_(cluster), inventory_(inventory), findings_(findings), events_(cluster.client) {}

  // Adds one round's problems to the findings. Returns whether a router cannot become ready. The
  // planner reports the storages whose node is down.
  bool Run(const std::map<std::string, ShardHere>& shards,
           const std::map<std::string, StorageSeen>& storages);

 private:
  void CheckMissing(const std::string& name, const kube::StatefulSet& set);
  // Why the watch does not deliver a pod that exists. Empty if that is not known to be the case.
  std::string WhyHidden(const std::string& name, const kube::StatefulSet& set);
  void CheckRouterCount(const kube::Deployment& fleet);
  bool Check(const kube::Pod& pod);
  bool CheckUnreadyRouter(const kube::Pod& pod, bool storage_is_ready);
  std::string WhyNotScheduled(const kube::Pod& pod);
  std::string Warning(const kube::Meta& object, EventReader::Warnings warnings);

  const Cluster& cluster_;
  const Inventory& inventory_;
  Findings& findings_;
  EventReader events_;
  ThrottledReads missing_pods_;  // by name
};

}  // namespace etalon::controller
