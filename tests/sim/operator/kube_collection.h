// A collection of a simulated Kubernetes, as its clients, checkers and faults see it. Pods come and
// go; a shard is one as long as it has pods.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/client_node.h"
#include "sim/collection.h"
#include "sim/operator/kube_world.h"

namespace etalon::sim {

class KubeCollection final : public Collection {
 public:
  // The only collection that `kube` has, or will have.
  KubeCollection(KubeWorld& kube, std::uint32_t bucket_count);
  ~KubeCollection() override { kube_.SetWatcher(nullptr); }

  SimWorld& world() override { return kube_.world; }
  std::uint32_t bucket_count() const override { return bucket_count_; }
  const std::vector<int>& shards() const override { return shards_; }
  const std::vector<NodeName>& StoragesOf(int shard) const override { return At(shard).names; }
  const std::vector<storage::Node*>& NodesOf(int shard) const override { return At(shard).nodes; }
  std::size_t replicas() const override;
  const std::vector<NodeName>& routers() const override { return routers_; }  // that are ready
  void Crash(const NodeName& name, CrashKind kind) override;
  void Restart(const NodeName&) override {}  // the kubelet does
  const std::vector<std::string>& fatal() const override { return kube_.ends(); }
  void OnFatal(Expected expected) override { kube_.OnFatal(std::move(expected)); }
  void Admin(const NodeName& to, const v1::AdminRequest& request, AdminDone done) override {
    client_.Admin(to, request, std::move(done));
  }
  void Client(const NodeName& router, v1::ClientRequest request, ClientDone done) override {
    client_.Client(router, std::move(request), std::move(done));
  }

 private:
  struct Shard {
    std::vector<NodeName> names;
    std::vector<storage::Node*> nodes;
  };

  const Shard& At(int shard) const { return all_[static_cast<std::size_t>(shard)]; }
  void Refresh();

  KubeWorld& kube_;
  const std::uint32_t bucket_count_;
  ClientNode client_;
  std::map<ShardUid, int> numbers_;  // of every shard there was, in the order in which they came
  std::vector<Shard> all_;           // by number
  std::vector<int> shards_;
  std::vector<NodeName> routers_;
};

}  // namespace etalon::sim
