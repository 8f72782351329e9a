// Starts a replica by creating or growing its StatefulSet. The StatefulSet would use any pod or
// claim that has the right name, so those names are checked first.
//
// Threads: everything on the executor.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "operator/plan/actions.h"
#include "operator/platform/kubernetes/children.h"
#include "operator/platform/kubernetes/inventory.h"

namespace etalon::controller {

class ReplicaStarter {
 public:
  struct Facts {
    std::uint32_t replicas = 0;  // per shard, in the spec
    bool no_new_claims = false;  // see VolumePlan::foreign
    bool adopting = false;       // claims without our labels may be mounted
  };
  using CreateSet = std::function<void(std::uint32_t replicas, Children::Done)>;

  // All arguments outlive this.
  ReplicaStarter(const Cluster& cluster, const OwnerRef& owner, const Inventory& inventory,
                 Children& children)
      : cluster_(cluster), owner_(owner), inventory_(inventory), children_(children) {}

  void Start(const StartStorage& action, Facts facts, CreateSet create, Children::Done done);

 private:
  // `claim` is null if there is none.
  Status CheckClaim(const kube::Meta* claim, const StartStorage& action, Facts facts) const;
  Status CheckPod(const kube::Meta* pod, const StartStorage& action) const;
  using Check = std::function<Status(const kube::Meta*)>;
  Children::Step Checking(const kube::Resource& resource, const std::string& name, Check check);

  const Cluster& cluster_;
  const OwnerRef& owner_;
  const Inventory& inventory_;
  Children& children_;
  std::set<std::string> starting_;  // StatefulSets
};

}  // namespace etalon::controller
