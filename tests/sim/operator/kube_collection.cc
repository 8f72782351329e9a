#include "sim/operator/kube_collection.h"

namespace etalon::sim {

KubeCollection::KubeCollection(KubeWorld& kube, std::uint32_t bucket_count)
    : kube_(kube), bucket_count_(bucket_count), client_(kube.world) {
  kube_.SetWatcher([this] { Refresh(); });
  Refresh();
}

void KubeCollection::Refresh() {
  for (Shard& shard : all_) shard = {};
  shards_.clear();
  routers_.clear();
  for (const auto& [name, process] : kube_.processes()) {
    client_.SetCollection(process.collection);
    if (!process.shard) {
      if (process.ready && !process.stopping) routers_.push_back(name);
      continue;
    }
    const auto [number, is_new] =
        numbers_.emplace(process.shard, static_cast<int>(numbers_.size()));
    if (is_new) all_.emplace_back();
    Shard& shard = all_[static_cast<std::size_t>(number->second)];
    if (shard.names.empty()) shards_.push_back(number->second);
    shard.names.push_back(name);
    shard.nodes.push_back(process.storage.get());
  }
}

std::size_t KubeCollection::replicas() const {
  const Objects& collections = kube_.server.All(kube::kCollections);
  return collections.empty() ? 0
                             : sim::At(*collections.begin()->second, {"spec", "replicasPerShard"})
                                   .get<std::size_t>();
}

void KubeCollection::Crash(const NodeName& name, CrashKind kind) {
  const NodeName pod = name;  // it may stand in a list that changes now
  kube_.Crash(pod, kind);
}

}  // namespace etalon::sim
