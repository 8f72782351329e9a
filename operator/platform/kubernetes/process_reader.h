// Tells the planner about the pods of a collection and their nodes.
//
// Threads: everything on the executor.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "kube/api/wall_time.h"
#include "operator/plan/observed.h"
#include "operator/platform/kubernetes/findings.h"
#include "operator/platform/kubernetes/inventory.h"

namespace etalon::controller {

class ProcessReader {
 public:
  // All references outlive this. `findings` remembers since when a node has been gone.
  ProcessReader(const Cluster& cluster, const Inventory& inventory, Findings& findings,
                const kube::WallTime& wall)
      : cluster_(cluster), inventory_(inventory), findings_(findings), wall_(wall) {}

  void SetSpec(const Owner& owner);

  // `set` is null while the StatefulSet is recreated.
  Process Storage(const std::string& name, const kube::StatefulSet* set) const;
  Process Router(const kube::Pod& pod) const;
  // As Observed::usable_nodes.
  std::map<std::string, std::uint32_t> UsableNodes() const;

 private:
  Process ProcessOf(const kube::Pod& pod, const std::string& name) const;
  // `claim` may be null.
  Host HostOf(const kube::Pod& pod, const kube::Claim* claim) const;

  const Cluster& cluster_;
  const Inventory& inventory_;
  Findings& findings_;
  const kube::WallTime& wall_;
  std::string zone_key_;
  Json placement_;  // The fields of spec.storage.pod that restrict the nodes.
};

}  // namespace etalon::controller
