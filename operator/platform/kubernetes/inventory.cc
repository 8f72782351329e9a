#include "operator/platform/kubernetes/inventory.h"

#include <algorithm>

#include "operator/plan/names.h"

namespace etalon::controller {

bool IsChildOf(const OwnerRef& owner, const kube::Meta& meta) {
  if (!meta.owner_uid.empty()) return meta.owner_uid == owner.uid;
  if (meta.Annotation(kOwnerAnnotation) == owner.uid) return true;
  // A predecessor that was deleted with --cascade=orphan, or restored from a backup, leaves these.
  const std::string id = meta.Annotation(kCollectionIdAnnotation);
  return owner.adopt && meta.Label(kCollectionLabel) == owner.name &&
         !meta.Annotation(kIntentAnnotation).empty() &&
         (id.empty() || CollectionId(FromHex(id)) == owner.adopt);
}

bool HasShardUidOf(const OwnerRef& owner, const std::string& shard, const kube::Meta& meta) {
  const auto number = ShardNumber(shard);
  return owner.collection && number &&
         ShardUid(FromHex(meta.Label(kShardUidLabel))) == UidOf(owner.collection, *number);
}

template <class T>
const T* Inventory::Own(const kube::Informer<T>& informer, const std::string& name) const {
  const auto& objects = informer.In(group_);
  const auto found = objects.find(name);
  return found != objects.end() && IsChildOf(owner_, found->second.meta) ? &found->second : nullptr;
}

const kube::Meta* Inventory::Child(const kube::Resource& resource, const std::string& name) const {
  const kube::Meta* meta = cluster_.Find(resource, group_, name);
  return meta != nullptr && IsChildOf(owner_, *meta) ? meta : nullptr;
}

const kube::StatefulSet* Inventory::Set(const std::string& name) const {
  return Own(cluster_.sets, name);
}

const kube::Deployment* Inventory::Routers() const {
  return Own(cluster_.deployments, RoutersName(owner_.name));
}

const kube::ConfigMap* Inventory::Record(const std::string& name) const {
  return Own(cluster_.records, name);
}

const kube::Pod* Inventory::StoragePod(const std::string& name) const {
  const auto& pods = cluster_.pods.In(group_);
  const auto found = pods.find(name);
  const auto place = ParseReplicaName(name);
  if (found == pods.end() || !place || place->collection != owner_.name) return nullptr;
  const kube::Meta& meta = found->second.meta;
  const kube::StatefulSet* set = Set(ShardSetName(owner_.name, place->shard));
  const bool ours = set != nullptr && !meta.owner_uid.empty()
                        ? meta.owner_uid == set->meta.uid
                        : HasShardUidOf(owner_, place->shard, meta);
  return ours ? &found->second : nullptr;
}

std::map<std::string, const kube::ConfigMap*> Inventory::Records() const {
  std::map<std::string, const kube::ConfigMap*> out;
  for (const auto& [name, record] : cluster_.records.In(group_)) {
    if (IsChildOf(owner_, record.meta)) out.emplace_hint(out.end(), name, &record);
  }
  return out;
}

const kube::Claim* Inventory::ClaimOf(const std::string& replica) const {
  const auto& claims = cluster_.claims.In(group_);
  const auto found = claims.find(ClaimName(replica));
  return found == claims.end() ? nullptr : &found->second;
}

std::vector<const kube::StatefulSet*> Inventory::Sets() const {
  std::vector<const kube::StatefulSet*> out;
  for (const auto& [name, set] : cluster_.sets.In(group_)) {
    const auto place = ParseReplicaName(name + "-0");
    if (place && place->collection == owner_.name && IsChildOf(owner_, set.meta))
      out.push_back(&set);
  }
  return out;
}

std::vector<const kube::Pod*> Inventory::PodsOfSet(const std::string& name) const {
  std::vector<const kube::Pod*> out;
  for (std::int32_t i = 0; i < kMostReplicasSeen; ++i) {
    if (const kube::Pod* pod = StoragePod(name + "-" + std::to_string(i))) out.push_back(pod);
  }
  return out;
}

std::map<std::string, ShardHere> Inventory::Shards() const {
  std::map<std::string, ShardHere> out;
  for (const kube::StatefulSet* set : Sets()) {
    out[set->meta.name] = {
        set->meta.name.substr(owner_.name.size() + 1),
        ShardUid(FromHex(set->selector.At(kShardUidLabel))),
        static_cast<std::uint32_t>(std::clamp(set->replicas, 0, kMostReplicasSeen)), set};
  }
  for (const auto& [name, pod] : cluster_.pods.In(group_)) {
    const auto place = ParseReplicaName(name);
    if (!place || pod.meta.deleting || place->ordinal >= kMostReplicasSeen) continue;
    const std::string set = ShardSetName(owner_.name, place->shard);
    const auto known = out.find(set);
    if ((known != out.end() && known->second.set != nullptr) || StoragePod(name) == nullptr)
      continue;
    ShardHere& shard = out[set];
    shard.name = place->shard;
    shard.uid = ShardUid(FromHex(pod.meta.Label(kShardUidLabel)));
    shard.replicas = std::max(shard.replicas, place->ordinal + 1);
  }
  return out;
}

std::vector<const kube::Pod*> Inventory::RouterPods() const {
  const std::string prefix = RoutersName(owner_.name) + "-";
  std::vector<const kube::Pod*> out;
  for (const auto& [name, pod] : cluster_.pods.In(group_)) {
    // An evicted pod stays until someone deletes it, and the Deployment has replaced it.
    if (pod.meta.Label(kComponentLabel) == kRouterComponent && name.starts_with(prefix) &&
        !pod.meta.owner_uid.empty() && !pod.ended()) {
      out.push_back(&pod);
    }
  }
  return out;
}

}  // namespace etalon::controller
