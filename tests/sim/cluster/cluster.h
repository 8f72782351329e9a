// A whole collection in a simulated world: storages and routers as their real Nodes over simulated
// disks and network.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/store/memory/memory_store.h"
#include "etalon/v1/topology.pb.h"
#include "router/node/node.h"
#include "sim/client_node.h"
#include "sim/collection.h"

namespace etalon::sim {

struct ClusterOptions {
  int shards = 3;
  int replicas = 3;
  int routers = 2;
  std::uint32_t bucket_count = 12;
  // Shards from this one on are formed without buckets (they came later).
  int shards_with_buckets = 3;
  v1::RebalancerMode rebalancer = v1::REBALANCER_DISABLED;
  bool fast_checkpoints = false;      // every few kilobytes of log, so that restarts replay little
  std::int64_t drift_ppm = 100;       // clocks run fast or slow by up to this
  std::uint32_t format = kMaxFormat;  // The data format that shards are bootstrapped in.
  bool restore = false;               // Shards are bootstrapped for a restore.
  storage::NodeOptions node = SmallStorage();  // what all storages have in common
  // What a storage keeps its state in; by default SeededStores.
  std::function<std::unique_ptr<store::StoreFactory>(const NodeName&, Disk&)> stores = {};
  // Adjusts `node` at each start of a storage.
  std::function<void(const NodeName&, storage::NodeOptions&)> adjust = {};
  Duration router_wall_error = {};  // From their first message on.
};

inline constexpr CollectionId kCollection{0xc0ffee};

class Cluster final : public Collection {
 public:
  Cluster(SimWorld& world, ClusterOptions options);
  ~Cluster() override;

  // Starts everything, forms every shard, declares the collection complete. False when `limit`
  // passes before a step is done.
  bool Form(Duration limit) { return Start(limit) && FormShards(limit) && Complete(limit); }
  // The same, step by step.
  bool Start(Duration limit);
  bool FormShards(Duration limit);
  bool Complete(Duration limit);
  void StartRouters();  // Complete does this.
  // What makes that shard, the same for each of its replicas.
  v1::AdminRequest FormRequestOf(int shard);

  // ---- Collection ----
  SimWorld& world() override { return world_; }
  std::uint32_t bucket_count() const override { return options_.bucket_count; }
  const std::vector<int>& shards() const override { return shards_; }  // without deleted ones
  const std::vector<NodeName>& StoragesOf(int shard) const override { return At(shard).names; }
  const std::vector<storage::Node*>& NodesOf(int shard) const override { return At(shard).nodes; }
  std::size_t replicas() const override { return static_cast<std::size_t>(options_.replicas); }
  const std::vector<NodeName>& routers() const override { return router_names_; }
  void Crash(const NodeName& name, CrashKind kind = CrashKind::kPower) override;
  void Restart(const NodeName& name) override;
  const std::vector<std::string>& fatal() const override { return fatal_; }
  void OnFatal(Expected expected) override { expected_ = std::move(expected); }
  void Admin(const NodeName& to, const v1::AdminRequest& request, AdminDone done) override {
    client_.Admin(to, request, std::move(done));
  }
  void Client(const NodeName& router, v1::ClientRequest request, ClientDone done) override {
    client_.Client(router, std::move(request), std::move(done));
  }

  // ---- nodes ----
  static NodeName StorageName(int shard, int replica);
  static NodeName RouterName(int router) { return "router-" + std::to_string(router); }
  static ShardUid Uid(int shard) { return ShardUid(0x1000u + static_cast<std::uint64_t>(shard)); }
  using Collection::storage;
  storage::Node* storage(int shard, int replica) {
    return At(shard).nodes[static_cast<std::size_t>(replica)];
  }
  router::Node* router(const NodeName& name);
  // Its disk is lost, with everything on it; it comes back on a blank one.
  void ReplaceDisk(const NodeName& storage);
  // It comes back on an older copy of its disk, from SimDisk::Snapshot.
  void RollBack(const NodeName& storage, const Platter::Names& snapshot);
  // Restarts a storage with support for all formats, whatever ClusterOptions::node says.
  void Upgrade(const NodeName& storage);
  std::uint32_t MaxFormatOf(const NodeName& storage) const {
    return upgraded_.contains(storage) ? kMaxFormat : options_.node.max_format;
  }
  // Starts and bootstraps one more shard, which has no buckets and stays SHARD_CREATING.
  bool AddShard(Duration limit);
  // As the operator deletes a shard: its nodes are gone for good.
  void DeleteShard(int shard);

  // ---- requests from the node "client" (requests.cc) ----
  ClientNode& client() { return client_; }
  // Asks the leader of the shard again and again until it answers OK.
  bool AdminUntilOk(int shard, const v1::AdminRequest& request, Duration limit,
                    v1::AdminResponse* response = nullptr);
  // The same until the shard decides: any answer but that of a replica that does not lead (any
  // more) or has no room on its disk. nullopt when `limit` passes before.
  std::optional<v1::AdminResponse> AskShard(int shard, const v1::AdminRequest& request,
                                            Duration limit);
  std::optional<v1::AdminResponse> AskReplica(const NodeName& name, const v1::AdminRequest& request,
                                              Duration limit);
  // Forces a quorum recovery on that replica until it is the only member, and waits until it leads.
  bool Recover(const NodeName& storage, Duration limit);
  // A call that no router corrects; nullopt when no answer comes.
  std::optional<v1::CallReply> CallStorage(const NodeName& storage, v1::Call call, Duration limit);

  const v1::Topology& topology() const { return topology_; }
  v1::Topology& mutable_topology() { return topology_; }
  // Gives the topology a change feed with ample limits. The constructor does it if the run HasFeed
  // and the format allows it.
  void TurnFeedOn();
  v1::Settings& settings() { return settings_; }
  bool ApplySettings(Duration limit);  // with the next version, to every shard
  bool ApplyTopology(Duration limit);  // the same, routers first
  const ClusterOptions& options() const { return options_; }

 private:
  struct Shard {
    std::vector<NodeName> names;
    std::vector<storage::Node*> nodes;  // null while down
  };
  struct Place {
    int shard;
    std::size_t replica;
  };

  const Shard& At(int shard) const { return all_[static_cast<std::size_t>(shard)]; }
  void DeclareShard();
  storage::Node*& SlotOf(const NodeName& storage);
  bool EachStorage(const std::function<bool(storage::Node&)>& predicate) const;
  void StartStorage(const NodeName& name, Env env);
  void StartRouter(const NodeName& name, Env env);
  void Died(const NodeName& name, const Status& status);
  Env AddNode(const NodeName& name);

  SimWorld& world_;
  const ClusterOptions options_;
  v1::Topology topology_;
  v1::Settings settings_;
  std::vector<int> shards_;
  std::vector<Shard> all_;  // by number, with deleted ones
  std::map<NodeName, Place> places_;
  std::vector<NodeName> router_names_;
  std::map<NodeName, std::unique_ptr<store::StoreFactory>> factories_;
  std::map<NodeName, std::unique_ptr<storage::Node>> storages_;
  std::map<NodeName, std::unique_ptr<router::Node>> routers_;
  std::set<NodeName> upgraded_;
  Expected expected_;
  std::vector<std::string> fatal_;
  ClientNode client_;
};

}  // namespace etalon::sim
