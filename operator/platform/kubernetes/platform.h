// The platform of one collection on Kubernetes: storages are pods of one StatefulSet a shard,
// routers pods of a Deployment, records ConfigMaps.
//
// Nothing is written that is there already: what differs is named to the planner, which has it
// declared.
//
// Threads: everything on the executor.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "operator/node/platform.h"
#include "operator/platform/kubernetes/children.h"
#include "operator/platform/kubernetes/ctl_workloads.h"
#include "operator/platform/kubernetes/desired_objects.h"
#include "operator/platform/kubernetes/function_watch.h"
#include "operator/platform/kubernetes/pod_diagnosis.h"
#include "operator/platform/kubernetes/process_reader.h"
#include "operator/platform/kubernetes/records.h"
#include "operator/platform/kubernetes/replica_starter.h"
#include "operator/platform/kubernetes/status.h"
#include "operator/platform/kubernetes/volumes.h"

namespace etalon::controller {

class KubernetesPlatform final : public Platform {
 public:
  // `spec` in JSON, as the API server has it. The references outlive this.
  KubernetesPlatform(Cluster& cluster, const kube::WallTime& wall, OwnerRef owner,
                     kube::Packed spec);

  // The collection as it now is. Called whenever something of it has changed in the cluster: until
  // then what is declared is not looked at again.
  void SetOwner(OwnerRef owner, kube::Packed spec);
  // Null if the spec names no functions.
  void SetFunctionWatch(std::shared_ptr<const FunctionWatch> watch) {
    function_watch_ = std::move(watch);
  }
  // `mounted` says whether pods must have their Secret. It is called whenever that matters, so
  // that templates never lag behind what the planner is told.
  void SetSecurity(std::function<bool()> mounted) { mounted_ = std::move(mounted); }
  // Hears of the actions that delete data or cost money.
  void SetEventSink(std::function<void(const Event&)> sink) { tell_ = std::move(sink); }
  // Observe reports these too.
  void SetOtherProblems(std::vector<Problem> problems) { other_problems_ = std::move(problems); }
  const OwnerRef& owner() const { return owner_; }
  const kube::Packed& spec() const { return spec_; }
  // Of the spec that the last Observe went by: what follows from it is about no newer one.
  std::int64_t observed_generation() const { return observed_generation_; }
  std::string VolumeSize() const { return GrantedSize(owner_, Claims()); }

  // Records a new collection ID, unless one is on record. The caller learns it from the cache.
  void CreateIdentity(CollectionId candidate, Done done);

  Observed Observe(SteadyTime now) override;
  void Carry(SteadyTime now, const Action& action, Done done) override;

 private:
  using Shards = std::map<std::string, ShardHere>;
  struct Queued {
    Action action;
    std::int64_t generation = 0;
    Done done;
  };

  // For who builds objects. The spec is unpacked for each call.
  Owner WithSpec() const;
  const std::map<std::string, kube::Claim>& Claims() const {
    return cluster_.claims.In(inventory_.group());
  }
  // observe.cc
  Shards ShardsHere(const std::set<ShardUid>& doomed) const;
  std::map<std::string, StorageSeen> Storages(const Shards& shards) const;
  RouterFleet Fleet() const;
  void Compare(const Shards& shards, Observed* seen);
  // carry.cc
  void RunQueued();
  void WriteWorkload(const kube::Resource& resource, Json object, ReplicaCount replicas, Done done);
  void AddRecord(const std::string& name, const std::string& what, const std::string& text,
                 Done done);
  void AddVersion(const std::string& what, std::uint64_t version, const std::string& text,
                  Done done);
  Children::Step Removing(const kube::Resource& resource, const std::string& name);
  void Compact(const v1::FormRequest& form, Done done);
  void Start(const StartStorage& action, Done done);
  void Stop(const StopStorage& action, Done done);
  void Stop(const StopShard& action, Done done);
  void RemoveStoragePod(const std::string& name, Done done);
  void RemoveRouterPod(const std::string& name, Done done);
  void NewDisk(const ReplaceDisk& action, Done done);
  void Adopt(CollectionId collection, Done done);
  void Declare(const std::string& name, Done done);
  void ChangeClaim(const std::string& name, Done done);
  void Delete(const DeleteShard& action, Done done);

  Cluster& cluster_;
  const kube::WallTime& wall_;
  OwnerRef owner_;
  kube::Packed spec_;  // as the informer has it: JSON objects are much larger
  std::optional<std::string> old_defaults_version_;  // see Owner; nullopt before the first round
  const Inventory inventory_{cluster_, owner_};
  Children children_{cluster_, owner_};
  ReplicaStarter starter_{cluster_, owner_, inventory_, children_};
  DesiredObjects desired_{cluster_, inventory_};
  Findings findings_;
  std::vector<Problem> other_problems_;
  ProcessReader processes_{cluster_, inventory_, findings_, wall_};
  PodDiagnosis diagnosis_{cluster_, inventory_, findings_};
  RecordReader records_;
  CtlWorkloads etalonctl_{cluster_, owner_, inventory_, children_, [this] { return WithSpec(); }};
  std::shared_ptr<const FunctionWatch> function_watch_;
  std::function<bool()> mounted_ = [] { return false; };
  std::function<void(const Event&)> tell_ = [](const Event&) {};
  // Starts and declarations come by the thousand, and would time out in the client's queue.
  std::deque<Queued> queued_;
  std::size_t running_ = 0;
  bool dequeuing_ = false;
  int setting_routers_ = 0;  // writes in flight
  // As the last round found them.
  std::optional<std::uint64_t> topology_;  // newest version, 0: none; nullopt: unknown
  std::map<std::string, DesiredObject> differences_;
  VolumePlan volumes_;
  std::string kept_size_;   // See KeptSize. WithSpec puts it in place of the size in the spec.
  std::string grown_size_;  // See GrownSize. It does the same, unless there is a kept size.
  std::uint64_t volume_bytes_ = 0;
  bool was_mounted_ = false;
  bool changed_ = true;  // since the last comparison, or that found something
  std::int64_t observed_generation_ = 0;
};

}  // namespace etalon::controller
