// The platform of one collection on Kubernetes: storages are pods of one StatefulSet a shard,
// routers pods of a Deployment, records ConfigMaps.
//
// Nothing is written that is there already: each object carries a digest of what was applied, and
// what differs is named to the planner, which has it declared.
//
// Threads: everything on the executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/node/platform.h"
#include "operator/platform/kubernetes/cluster.h"
#include "operator/platform/kubernetes/records.h"
#include "operator/resources/resources.h"

namespace etalon::controller {

class KubernetesPlatform final : public Platform {
 public:
  // `spec` in JSON, as the API server has it.
  KubernetesPlatform(Cluster& cluster, OwnerRef owner, kube::Packed spec);

  // The collection as it now is. Called whenever something of it has changed in the cluster: until
  // then what is declared is not looked at again.
  void SetOwner(OwnerRef owner, kube::Packed spec);
  const OwnerRef& owner() const { return owner_; }
  const kube::Packed& spec() const { return spec_; }
  // Of the spec that the last Observe went by: what follows from it is about no newer one.
  std::int64_t observed_generation() const { return observed_generation_; }
  // Of the largest volume that there is, as its claim says it; empty: there is none.
  std::string VolumeSize() const;

  Observed Observe(SteadyTime now) override;
  void Carry(SteadyTime now, const Action& action, Done done) override;

 private:
  // What should be there; an object of null should not.
  struct Wanted {
    kube::Resource resource;
    std::string name;
    Json object;
  };
  struct ShardHere {  // as its StatefulSet, or its pods alone, tell
    std::string name;
    ShardUid uid;
    std::uint32_t replicas = 0;
    const kube::StatefulSet* set = nullptr;
  };

  // For who builds objects. The spec is unpacked for each call.
  Owner WithSpec() const;
  // observe.cc
  std::vector<ShardHere> ShardsHere() const;
  std::map<std::string, StorageSeen> Storages() const;
  std::map<std::string, RouterSeen> Routers() const;
  Process ProcessOf(const kube::Pod& pod, const std::string& container) const;
  std::string ZoneOf(const std::string& node) const;
  const kube::Deployment* FleetHere() const;  // null if there is none
  RouterFleet Fleet() const;
  bool FleetChanges() const;
  // wanted.cc
  std::map<std::string, Wanted> AllWanted() const;  // by "Service orders"
  void WantClaims(const Owner& owner, const std::map<std::string, ShardHere>& shards,
                  std::map<std::string, Wanted>* wanted) const;
  bool IsDeclared(const Wanted& wanted) const;
  // carry.cc
  void Apply(const kube::Resource& resource, const Json& object, Done done);
  void NoteApplied(const kube::Resource& resource, const Json& object);
  void Remove(const kube::Resource& resource, const kube::Meta& meta, Done done,
              kube::Client::Dependents dependents = kube::Client::Dependents::kBackground);
  // One after the other, until one fails.
  using Step = std::function<void(Done)>;
  void InTurn(std::vector<Step> steps, Done done);
  void GiveUp(const kube::Meta& claim, Done done);
  void RemovePod(const std::string& name, Done done);
  void AddRecord(const std::string& name, const std::string& what, const std::string& text,
                 Done done);
  void AddVersion(const std::string& what, std::uint64_t version, const std::string& text,
                  Done done);
  bool MayBeMounted(const std::string& topology) const;
  const kube::Meta* LeftBy(const std::string& replica, ShardUid shard) const;  // null: nothing
  void Start(const StartStorage& action, Done done);
  void Stop(const StopStorage& action, Done done);
  void NewDisk(const std::string& replica, Done done);
  void Adopt(CollectionId collection, Done done);
  std::string OtherOwnerOfService(const std::string& service) const;  // empty: none
  void Declare(const std::string& name, Done done);
  void Delete(const DeleteShard& action, Done done);

  const std::string& group() const { return group_; }
  std::string FormName(ShardUid shard) const {
    return owner_.name + "-form-" + ToHex(shard.value());
  }

  Cluster& cluster_;
  OwnerRef owner_;
  kube::Packed spec_;     // as the informer has it: JSON objects are much larger
  std::string zone_key_;  // of the spec: asked for in each round
  const std::string group_;
  RecordReader records_;
  // As the last round found them.
  std::optional<std::uint64_t> topology_;  // newest version, 0: none; nullopt: unknown
  std::set<ShardUid> doomed_;
  std::vector<std::string> undeclared_;
  bool changed_ = true;  // since undeclared_ was found
  std::int64_t observed_generation_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace etalon::controller
