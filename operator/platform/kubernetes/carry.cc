// What is done to a collection in a cluster. Everything is idempotent or guarded by a UID.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/plan/names.h"
#include "operator/platform/kubernetes/grown_size.h"
#include "operator/platform/kubernetes/identity.h"
#include "operator/platform/kubernetes/platform.h"
#include "proto/json.h"

namespace etalon::controller {
namespace {

// In one line: an operator keeps the records of all collections in memory.
std::string TextOf(const google::protobuf::Message& record) {
  return Json::parse(ToJsonText(record)).dump();
}

// Of the topologies and settings of a collection so many are kept, beside those in use.
constexpr std::size_t kKeptVersions = 5;
constexpr std::size_t kQueuedAtOnce = 16;

bool HasTerminatingPod(const Inventory& inventory, const kube::StatefulSet& set) {
  for (std::int32_t i = 0; i < std::min(set.replicas, kMostReplicasSeen); ++i) {
    const kube::Pod* pod = inventory.StoragePod(fmt::format("{}-{}", set.meta.name, i));
    if (pod != nullptr && pod->meta.deleting) return true;
  }
  return false;
}

}  // namespace

void KubernetesPlatform::Carry(SteadyTime, const Action& action, Done done) {
  if (std::holds_alternative<StartStorage>(action) ||
      std::holds_alternative<controller::Declare>(action)) {
    queued_.push_back({action, observed_generation_, std::move(done)});
    return RunQueued();
  }
  if (const auto* a = std::get_if<StopStorage>(&action)) return Stop(*a, std::move(done));
  if (const auto* a = std::get_if<StopShard>(&action)) return Stop(*a, std::move(done));
  if (const auto* a = std::get_if<RestartStorage>(&action)) {
    // The next pod has the same name, and may be here since the round began.
    const kube::StatefulSet* set = inventory_.Set(a->name.substr(0, a->name.rfind('-')));
    const Process process = processes_.Storage(a->name, set);
    if (!process.outdated) return done(OkStatus());
    // An eviction may have begun since then too, and a deletion ignores the disruption budget.
    if (process.ready && HasTerminatingPod(inventory_, *set))
      return done(Unavailable(Reason::kNone, "another replica of its shard is terminating"));
    return RemoveStoragePod(a->name, std::move(done));
  }
  if (const auto* a = std::get_if<RestartRouter>(&action))
    return RemoveRouterPod(a->name, std::move(done));
  if (const auto* a = std::get_if<StopRouter>(&action))
    return RemoveRouterPod(a->name, std::move(done));
  if (const auto* a = std::get_if<ReplaceDisk>(&action)) return NewDisk(*a, std::move(done));
  if (const auto* a = std::get_if<SetRouters>(&action)) {
    const Owner owner = WithSpec();
    ++setting_routers_;
    return WriteWorkload(kube::kDeployments, RouterDeployment(owner, {a->replicas, a->version}),
                         IsAutoscaled(owner) ? ReplicaCount::kKeep : ReplicaCount::kSet,
                         [this, done = std::move(done)](const Status& status) mutable {
                           --setting_routers_;
                           done(status);
                         });
  }
  if (const auto* a = std::get_if<CreateTopology>(&action)) {
    return AddVersion("topology", a->topology.version(), TextOf(a->topology), std::move(done));
  }
  if (const auto* a = std::get_if<CreateSettings>(&action)) {
    return AddVersion("settings", a->settings.version(), TextOf(a->settings), std::move(done));
  }
  if (const auto* a = std::get_if<CreateForm>(&action)) {
    return AddRecord(FormName(owner_.name, ShardUid(a->form.shard())), "form", TextOf(a->form),
                     std::move(done));
  }
  if (const auto* a = std::get_if<CompactForm>(&action)) return Compact(a->form, std::move(done));
  if (const auto* a = std::get_if<RecordFormat>(&action)) {
    return AddRecord(RecordName(owner_.name, "format", a->format), "format",
                     std::to_string(a->format), std::move(done));
  }
  if (const auto* a = std::get_if<RecordVolumeSize>(&action)) {
    const Event event{"GrowVolumes", "VolumesGrow",
                      fmt::format("the volumes grow to {}: {}", SizeText(a->bytes), a->why)};
    return AddRecord(RecordName(owner_.name, kSizeRecord, a->number), kSizeRecord,
                     SizeRecordText(*a, wall_()),
                     [this, event, done = std::move(done)](const Status& status) mutable {
                       if (status.ok()) tell_(event);
                       done(status);
                     });
  }
  if (std::holds_alternative<RecordRestore>(action))
    return AddRecord(RecordName(owner_.name, "restore", 1), "restore", "true", std::move(done));
  if (etalonctl_.Carry(action, &done)) return;
  if (const auto* a = std::get_if<DeleteShard>(&action)) return Delete(*a, std::move(done));
  if (const auto* a = std::get_if<controller::Adopt>(&action))
    return Adopt(a->collection, std::move(done));
  done(Status(Code::kUnimplemented, Reason::kNone,
              "action not supported on Kubernetes: " + Key(action)));
}

void KubernetesPlatform::RunQueued() {
  if (std::exchange(dequeuing_, true)) return;  // an action has finished within the loop below
  while (!queued_.empty() && running_ < kQueuedAtOnce) {
    Queued next = std::move(queued_.front());
    queued_.pop_front();
    // The planner has not checked a newer spec, which may be paused or rejected.
    if (next.generation != owner_.generation) {
      next.done(OkStatus());
      continue;
    }
    ++running_;
    Done done = [this, finish = std::move(next.done)](const Status& status) mutable {
      --running_;
      finish(status);
      RunQueued();
    };
    if (const auto* start = std::get_if<StartStorage>(&next.action)) {
      Start(*start, std::move(done));
    } else {
      Declare(std::get<controller::Declare>(next.action).object, std::move(done));
    }
  }
  dequeuing_ = false;
}

// Pods must not run as a ServiceAccount that merely has the collection's name.
void KubernetesPlatform::WriteWorkload(const kube::Resource& resource, Json object,
                                       ReplicaCount replicas, Done done) {
  const Owner owner = WithSpec();
  const char* const section = resource.kind == kube::kDeployments.kind ? "router" : "storage";
  if (!UsesOwnAccount(owner, section) ||
      inventory_.Child(kube::kServiceAccounts, owner.name) != nullptr) {
    return children_.Write(resource, std::move(object), replicas, std::move(done));
  }
  children_.Write(kube::kServiceAccounts, StorageAccount(owner), ReplicaCount::kKeep,
                  [this, resource, object = std::move(object), replicas,
                   done = std::move(done)](const Status& status) mutable {
                    if (!status.ok()) return done(status);
                    children_.Write(resource, std::move(object), replicas, std::move(done));
                  });
}

Children::Step KubernetesPlatform::Removing(const kube::Resource& resource,
                                            const std::string& name) {
  return [this, resource, name](Done next) {
    const kube::Meta* meta = inventory_.Child(resource, name);
    if (meta == nullptr || meta->deleting) return next(OkStatus());
    children_.Remove(resource, *meta, std::move(next));
  };
}

// ---- records

void KubernetesPlatform::AddRecord(const std::string& name, const std::string& what,
                                   const std::string& text, Done done) {
  const kube::ConfigMap* there = inventory_.Record(name);
  if (there != nullptr && !there->meta.deleting && RecordText(*there) == text)
    return done(OkStatus());  // an operator did this, and ended then
  children_.Write(kube::kConfigMaps, Record(owner_, name, what, text), ReplicaCount::kSet,
                  std::move(done));
}

// Those that nobody goes back to are deleted whenever a new one is made, so at rest nothing is
// written. What fails is tried again with the next one.
void KubernetesPlatform::AddVersion(const std::string& what, std::uint64_t version,
                                    const std::string& text, Done done) {
  std::vector<const kube::Meta*> old;  // the oldest first: versions have equally many digits
  for (const auto& [name, record] : inventory_.Records()) {
    if (RecordKind(owner_.name, name) == what) old.push_back(&record->meta);
  }
  old.resize(old.size() - std::min(old.size(), kKeptVersions));
  // A router's pod needs the topology that its template names whenever it is made again. While the
  // Deployment rolls there are several templates.
  const kube::Deployment* fleet = inventory_.Routers();
  const bool rolls = fleet != nullptr && (fleet->observed_generation < fleet->meta.generation ||
                                          fleet->pods != fleet->updated);
  const std::string mounted = RecordName(owner_.name, "topology", Fleet().version);
  for (const kube::Meta* record : old) {
    if (record->deleting || (what == "topology" && (rolls || record->name == mounted))) continue;
    children_.Remove(kube::kConfigMaps, *record, [](const Status&) {});
  }
  AddRecord(RecordName(owner_.name, what, version), what, text, std::move(done));
}

void KubernetesPlatform::Compact(const v1::FormRequest& form, Done done) {
  const ShardUid shard(form.shard());
  const std::string name = CompactFormName(owner_.name, shard);
  const Children::Step add = [this, name, text = TextOf(form)](Done next) {
    if (inventory_.Record(name) != nullptr) return next(OkStatus());
    AddRecord(name, "form", text, std::move(next));
  };
  Children::InTurn({add, Removing(kube::kConfigMaps, FormName(owner_.name, shard))},
                   std::move(done));
}

// ---- pods and volumes

void KubernetesPlatform::Start(const StartStorage& action, Done done) {
  const auto owner = std::make_shared<const Owner>(WithSpec());
  const ReplicaStarter::Facts facts{
      .replicas = owner->spec.value("replicasPerShard", 3U),
      .no_new_claims = topology_ == 0 && volumes_.foreign,
      .adopting = topology_ == 0 && owner_.adopt == owner_.collection};
  const auto create = [this, owner, action](std::uint32_t replicas, Done next) {
    WriteWorkload(kube::kStatefulSets, StorageSet(*owner, action.shard, action.uid, replicas),
                  ReplicaCount::kKeep, std::move(next));
  };
  starter_.Start(action, facts, create, std::move(done));
}

void KubernetesPlatform::Stop(const StopStorage& action, Done done) {
  const auto place = ParseReplicaName(action.name);
  const kube::StatefulSet* set =
      place ? inventory_.Set(ShardSetName(owner_.name, place->shard)) : nullptr;
  if (set == nullptr) return done(OkStatus());
  const auto ordinal = static_cast<std::int32_t>(place->ordinal);
  if (ordinal >= set->replicas) return done(OkStatus());
  if (ordinal + 1 != std::min(set->replicas, kMostReplicasSeen)) {
    return done(Unavailable(
        Reason::kNone,
        fmt::format("{} cannot stop until the replicas with higher ordinals have stopped",
                    action.name)));
  }
  std::vector<Children::Step> steps;
  // The note first: a crash between the two leaves a volume that is used, and stays.
  if (const kube::Claim* claim = inventory_.ClaimOf(action.name);
      action.discard && claim != nullptr && IsClaimOf(owner_, *claim)) {
    steps.emplace_back([this, meta = claim->meta](Done next) {
      children_.Patch(kube::kClaims, meta,
                      {{"metadata", {{"annotations", {{kGivenUpAnnotation, "true"}}}}}},
                      std::move(next));
    });
  }
  steps.emplace_back([this, meta = set->meta, ordinal](Done next) {
    children_.Patch(kube::kStatefulSets, meta, {{"spec", {{"replicas", ordinal}}}},
                    std::move(next));
  });
  Children::InTurn(std::move(steps), std::move(done));
}

// A StatefulSet without replicas is deleted in a later round. One that went first would be created
// again around its pods.
void KubernetesPlatform::Stop(const StopShard& action, Done done) {
  const kube::StatefulSet* set = inventory_.Set(ShardSetName(owner_.name, action.name));
  if (set == nullptr || set->selector.At(kShardUidLabel) != ToHex(action.shard.value()))
    return done(OkStatus());
  children_.Patch(kube::kStatefulSets, set->meta, {{"spec", {{"replicas", 0}}}}, std::move(done));
}

void KubernetesPlatform::RemoveStoragePod(const std::string& name, Done done) {
  const kube::Pod* pod = inventory_.StoragePod(name);
  if (pod == nullptr || pod->meta.deleting) return done(OkStatus());
  children_.Remove(kube::kPods, pod->meta, std::move(done));
}

void KubernetesPlatform::RemoveRouterPod(const std::string& name, Done done) {
  const auto& pods = cluster_.pods.In(inventory_.group());
  const auto pod = pods.find(name);
  const kube::Deployment* fleet = inventory_.Routers();
  if (pod == pods.end() || pod->second.ready || fleet == nullptr) return done(OkStatus());
  // A terminating pod needs help only if no kubelet will confirm its deletion.
  if (pod->second.meta.deleting && !processes_.Router(pod->second).host.down_for)
    return done(OkStatus());
  children_.IfPodOf(
      fleet->meta, pod->second.meta,
      [this, meta = pod->second.meta](Done next) {
        if (meta.deleting) return children_.ForceRemovePod(meta, std::move(next));
        children_.Remove(kube::kPods, meta, std::move(next));
      },
      std::move(done));
}

// The log names the replica no longer, so nothing is lost with its volume. The StatefulSet makes
// another one.
void KubernetesPlatform::NewDisk(const ReplaceDisk& action, Done done) {
  const std::string& replica = action.name;
  const kube::Pod* pod = inventory_.StoragePod(replica);
  // The round may have seen the new pod beside the old claim.
  const Process process = processes_.Storage(replica, nullptr);
  if (pod == nullptr || process.instance != action.instance) return done(OkStatus());
  std::vector<Children::Step> steps;
  if (const kube::Claim* claim = inventory_.ClaimOf(replica);
      claim != nullptr && !claim->meta.deleting) {
    if (!IsClaimOf(owner_, *claim)) return done(NameConflict(kube::kClaims, claim->meta, owner_));
    steps.emplace_back([this, meta = claim->meta](Done next) {
      children_.Remove(kube::kClaims, meta, std::move(next));
    });
    steps.emplace_back([this, name = claim->meta.name](Done next) {
      tell_({"ReplaceVolume", "VolumeReplaced",
             "deleted PersistentVolumeClaim " + name + ", whose replica had left its shard", true});
      next(OkStatus());
    });
  }
  // The pod keeps the claim from going. A process that may still run on its node is no member.
  const bool node_is_down = process.host.down_for.has_value();
  steps.emplace_back([this, meta = pod->meta, node_is_down](Done next) {
    if (node_is_down) return children_.ForceRemovePod(meta, std::move(next));
    children_.Remove(kube::kPods, meta, std::move(next));
  });
  // The cache may show the old pod beside the new claim. A claim cannot be replaced while the pod
  // that reported it exists.
  children_.Read(kube::kPods, replica,
                 [uid = pod->meta.uid, steps = std::move(steps),
                  done = std::move(done)](const Result<Json>& live) mutable {
                   if (!live.ok()) return done(live.status());
                   if (kube::TextAt(*live, {"metadata", "uid"}) != uid) return done(OkStatus());
                   Children::InTurn(std::move(steps), std::move(done));
                 });
}

void KubernetesPlatform::ChangeClaim(const std::string& name, Done done) {
  const auto change = volumes_.changes.find(name);
  const auto claim = Claims().find(name);
  if (change == volumes_.changes.end() || claim == Claims().end()) return done(OkStatus());
  const kube::Meta& meta = claim->second.meta;
  if (change->second.is_null()) {
    // The cached spec may be outdated, or kept because its successor is invalid.
    return children_.ReadOwner(
        [this, meta, done = std::move(done)](const Result<Json>& live) mutable {
          if (!live.ok()) return done(live.status());
          if (!DeletesVolumes(live->value("spec", Json()), "whenScaled"))
            return done(Aborted(Reason::kNone, "volumeRetention.whenScaled is no longer Delete"));
          children_.Remove(kube::kClaims, meta, std::move(done));
        });
  }
  const std::string advice =
      change->second.contains("spec")
          ? "; enable volume expansion in the StorageClass, or set the volume size back to " +
                VolumeSize()
          : "";
  children_.Patch(kube::kClaims, meta, change->second,
                  [advice, done = std::move(done)](const Status& status) mutable {
                    if (status.code() != Code::kPermissionDenied) return done(status);
                    done(Status(status.code(), status.reason(), status.message() + advice));
                  });
}

// ---- the collection

void KubernetesPlatform::CreateIdentity(CollectionId candidate, Done done) {
  OwnerRef with_id = owner_;
  with_id.collection = candidate;
  children_.Read(kube::kConfigMaps, IdentityName(owner_.name),
                 [this, with_id, done = std::move(done)](const Result<Json>& live) mutable {
                   if (!live.ok()) return done(live.status());
                   const Result<kube::ConfigMap> record = kube::Decode<kube::ConfigMap>(*live);
                   const CollectionId recorded(record.ok() ? FromHex(RecordText(*record)) : 0);
                   if (recorded) with_id.collection = recorded;
                   const Json wanted = IdentityRecord(with_id);
                   // Another operator may be creating one, whose ID must not be overwritten.
                   if (live->is_null()) {
                     return children_.Create(kube::kConfigMaps, Stamped(with_id, wanted),
                                             std::move(done));
                   }
                   children_.Write(kube::kConfigMaps, wanted, ReplicaCount::kSet, std::move(done));
                 });
}

void KubernetesPlatform::Adopt(CollectionId collection, Done done) {
  if (topology_ != 0) {
    return done(
        FailedPrecondition(Reason::kNonEmpty, "cannot adopt: a collection already exists here"));
  }
  OwnerRef adopted = owner_;
  adopted.collection = adopted.adopt = collection;
  children_.Write(kube::kConfigMaps, IdentityRecord(adopted), ReplicaCount::kSet, std::move(done));
}

void KubernetesPlatform::Declare(const std::string& name, Done done) {
  const std::string claim_prefix = std::string(kube::kClaims.kind) + " ";
  if (name.starts_with(claim_prefix))
    return ChangeClaim(name.substr(claim_prefix.size()), std::move(done));
  const auto found = differences_.find(name);
  if (found == differences_.end()) return done(OkStatus());
  const DesiredObject& object = found->second;
  if (!object.build) return Removing(object.resource, object.name)(std::move(done));
  // SetRouters may have changed the template since the round began.
  if (object.resource.kind == kube::kDeployments.kind) {
    if (Fleet().version == 0 || setting_routers_ > 0) return done(OkStatus());
    return WriteWorkload(object.resource, RouterDeployment(WithSpec(), Fleet()),
                         ReplicaCount::kKeep, std::move(done));
  }
  if (object.resource.kind != kube::kStatefulSets.kind)
    return children_.Write(object.resource, object.build(), ReplicaCount::kKeep, std::move(done));
  // A StatefulSet's claim template is immutable. Once the server has accepted the rest, the set
  // goes without its pods, and the next round creates it again.
  WriteWorkload(object.resource, object.build(), ReplicaCount::kKeep,
                [this, object, done = std::move(done)](const Status& status) mutable {
                  const kube::StatefulSet* set = inventory_.Set(object.name);
                  if (!status.ok() || set == nullptr || set->meta.uid != object.recreated_uid)
                    return done(status);
                  children_.Remove(kube::kStatefulSets, set->meta, std::move(done),
                                   kube::Client::Dependents::kOrphan);
                });
}

void KubernetesPlatform::Delete(const DeleteShard& action, Done done) {
  const std::string uid = ToHex(action.shard.value());
  std::vector<Children::Step> steps = {[this, action, uid](Done next) {
    AddRecord(DoomedName(owner_.name, action.shard), "doomed", uid, std::move(next));
  }};
  const kube::StatefulSet* set = inventory_.Set(ShardSetName(owner_.name, action.name));
  if (set != nullptr && set->selector.At(kShardUidLabel) == uid)
    steps.push_back(Removing(kube::kStatefulSets, set->meta.name));
  Children::InTurn(std::move(steps), std::move(done));
}

}  // namespace etalon::controller
