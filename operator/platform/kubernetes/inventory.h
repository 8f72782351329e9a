// Which objects in the informers' caches belong to one collection. Names and labels prove nothing,
// since anyone can choose them.
//
// Pointers are valid until the executor's next task or the next write.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "operator/platform/kubernetes/cluster.h"
#include "operator/resources/resources.h"

namespace etalon::controller {

// Whether the collection, identified by its UID, created this object or may adopt it. For the kinds
// that the operator creates itself.
bool IsChildOf(const OwnerRef& owner, const kube::Meta& meta);

// Whether the labels name a shard by the UID that it has in this collection. A shard's UID is
// derived from the random collection ID.
bool HasShardUidOf(const OwnerRef& owner, const std::string& shard, const kube::Meta& meta);

// A StatefulSet can be scaled to any size by hand. The operator looks at no more replicas than this
// while it scales it back.
inline constexpr std::int32_t kMostReplicasSeen = 8;

struct ShardHere {
  std::string name;
  ShardUid uid;
  std::uint32_t replicas = 0;
  const kube::StatefulSet* set = nullptr;  // null while it is recreated around its pods
};

class Inventory {
 public:
  // Both arguments outlive this.
  Inventory(const Cluster& cluster, const OwnerRef& owner)
      : cluster_(cluster), owner_(owner), group_(Cluster::GroupOf(owner.ns, owner.name)) {}

  // These return null if the object is absent or not ours.
  const kube::Meta* Child(const kube::Resource& resource, const std::string& name) const;
  const kube::StatefulSet* Set(const std::string& name) const;
  const kube::Deployment* Routers() const;
  const kube::ConfigMap* Record(const std::string& name) const;
  const kube::Pod* StoragePod(const std::string& name) const;
  // The claim that the replica's pod mounts, even if it is not ours. Null if there is none.
  const kube::Claim* ClaimOf(const std::string& replica) const;

  std::map<std::string, const kube::ConfigMap*> Records() const;  // by name
  std::vector<const kube::StatefulSet*> Sets() const;
  // Includes pods beyond the StatefulSet's size.
  std::vector<const kube::Pod*> PodsOfSet(const std::string& name) const;
  // By the name of the StatefulSet. Includes shards of which only pods are left.
  std::map<std::string, ShardHere> Shards() const;
  // Pods that have not ended and appear to come from the routers' Deployment. That suffices to
  // wait for one, but not to delete it.
  std::vector<const kube::Pod*> RouterPods() const;

  const std::string& group() const { return group_; }

 private:
  template <class T>
  const T* Own(const kube::Informer<T>& informer, const std::string& name) const;

  const Cluster& cluster_;
  const OwnerRef& owner_;
  const std::string group_;
};

}  // namespace etalon::controller
