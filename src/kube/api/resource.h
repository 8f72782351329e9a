// Kinds of objects as the API server addresses them.
#pragma once

#include <compare>
#include <string>
#include <string_view>

namespace etalon::kube {

struct Resource {
  std::string_view group;  // "" is the core group
  std::string_view version;
  std::string_view plural;  // in paths
  std::string_view kind;    // in objects
  bool namespaced = true;
};

inline constexpr Resource kPods{"", "v1", "pods", "Pod"};
inline constexpr Resource kServices{"", "v1", "services", "Service"};
inline constexpr Resource kServiceAccounts{"", "v1", "serviceaccounts", "ServiceAccount"};
inline constexpr Resource kConfigMaps{"", "v1", "configmaps", "ConfigMap"};
inline constexpr Resource kSecrets{"", "v1", "secrets", "Secret"};
inline constexpr Resource kClaims{"", "v1", "persistentvolumeclaims", "PersistentVolumeClaim"};
inline constexpr Resource kNodes{"", "v1", "nodes", "Node", false};
inline constexpr Resource kStatefulSets{"apps", "v1", "statefulsets", "StatefulSet"};
inline constexpr Resource kDeployments{"apps", "v1", "deployments", "Deployment"};
inline constexpr Resource kReplicaSets{"apps", "v1", "replicasets", "ReplicaSet"};
inline constexpr Resource kJobs{"batch", "v1", "jobs", "Job"};
inline constexpr Resource kCronJobs{"batch", "v1", "cronjobs", "CronJob"};
inline constexpr Resource kDisruptionBudgets{"policy", "v1", "poddisruptionbudgets",
                                             "PodDisruptionBudget"};
inline constexpr Resource kLeases{"coordination.k8s.io", "v1", "leases", "Lease"};
inline constexpr Resource kEvents{"events.k8s.io", "v1", "events", "Event"};
inline constexpr Resource kCollections{"sharding.etalon.dev", "v1alpha1", "shardedcollections",
                                       "ShardedCollection"};
inline constexpr Resource kBackups{"sharding.etalon.dev", "v1alpha1", "collectionbackups",
                                   "CollectionBackup"};

struct ObjectKey {
  std::string ns;  // empty: cluster-wide, or in a path: all namespaces
  std::string name;

  auto operator<=>(const ObjectKey&) const = default;
};

std::string ApiVersion(const Resource& resource);  // "apps/v1", or "v1"
// For values in queries: "a=b" is "a%3Db".
std::string Encoded(std::string_view text);
// "/apis/apps/v1/namespaces/shop/statefulsets/orders-shard-0", with "/status" behind it if that is
// the subresource. Without a name: the collection of all.
std::string PathOf(const Resource& resource, const ObjectKey& key,
                   std::string_view subresource = {});

}  // namespace etalon::kube
