// What is seen of a collection in a cluster.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "operator/manifest/quantity.h"
#include "operator/plan/history.h"
#include "operator/plan/names.h"
#include "operator/plan/versions.h"
#include "operator/platform/kubernetes/grown_size.h"
#include "operator/platform/kubernetes/identity.h"
#include "operator/platform/kubernetes/platform.h"
#include "operator/platform/kubernetes/retention.h"
#include "operator/security/secret_names.h"

namespace etalon::controller {
namespace {

// Workloads without the annotation come from an operator that had the old defaults.
std::string OldDefaultsVersionIn(const Inventory& inventory, const Json& spec) {
  std::vector<const kube::Meta*> workloads;
  if (const kube::Deployment* routers = inventory.Routers()) workloads.push_back(&routers->meta);
  for (const kube::StatefulSet* set : inventory.Sets()) workloads.push_back(&set->meta);
  for (const kube::Meta* workload : workloads) {
    std::string version = workload->Annotation(kOldDefaultsAnnotation);
    if (!version.empty()) return version;
  }
  if (workloads.empty()) return kNoVersion;
  // If the version changed together with the operator, the pods still show the previous one.
  std::string version = spec.value("version", "");
  for (const kube::StatefulSet* set : inventory.Sets()) {
    const kube::Pod* pod = inventory.StoragePod(set->meta.name + "-0");
    if (pod == nullptr) continue;
    for (const kube::Container& container : pod->containers) {
      const bool follows_version =
          (container.name == kStorageContainer || container.name == "sidecar") &&
          kube::TextAt(spec, {container.name.c_str(), "image"}).empty();
      std::string tag = ImageTag(container.image);
      if (follows_version && !tag.empty() && tag != version) return tag;
    }
  }
  return version;
}

bool RunsOtherRouterImage(const Owner& owner, const Inventory& inventory) {
  const Json wanted = RouterDeployment(owner, {1, 1})["spec"]["template"]["spec"]["containers"][0];
  return std::ranges::any_of(inventory.RouterPods(), [&](const kube::Pod* pod) {
    const kube::Container* router = pod->Find(kRouterContainer);
    return pod->ready && router != nullptr && router->image != kube::TextAt(wanted, {"image"});
  });
}

bool HasIsolatedRouter(const Observed& seen) {
  return std::ranges::any_of(seen.routers.value(), [](const auto& router) {
    return router.second.process.state == ProcessState::kUp && !router.second.process.ready;
  });
}

bool WouldStartEmpty(const OwnerRef& owner, const Observed& seen) {
  CollectionSpec spec;
  spec.adopt = owner.adopt;
  return seen.topologies.known() && seen.topologies.value().empty() && !ExpectsData(spec, seen);
}

}  // namespace

KubernetesPlatform::KubernetesPlatform(Cluster& cluster, const kube::WallTime& wall, OwnerRef owner,
                                       kube::Packed spec)
    : cluster_(cluster), wall_(wall), owner_(owner) {
  SetOwner(std::move(owner), std::move(spec));
}

void KubernetesPlatform::SetOwner(OwnerRef owner, kube::Packed spec) {
  owner_ = std::move(owner);
  if (spec_ != spec) {
    spec_ = std::move(spec);
    processes_.SetSpec(WithSpec());
  }
  changed_ = true;
}

Owner KubernetesPlatform::WithSpec() const {
  Json spec = Json::parse(spec_.Text());
  if (const std::string& size = kept_size_.empty() ? grown_size_ : kept_size_; !size.empty())
    spec["storage"]["dataVolumeClaim"]["resources"]["requests"]["storage"] = size;
  return {owner_, std::move(spec), old_defaults_version_.value_or(kNoVersion), mounted_()};
}

Observed KubernetesPlatform::Observe(SteadyTime now) {
  Observed seen;
  observed_generation_ = owner_.generation;
  if (!old_defaults_version_)
    old_defaults_version_ = OldDefaultsVersionIn(inventory_, WithSpec().spec);
  seen.collection = owner_.collection;
  if (const kube::ConfigMap* identity = inventory_.Record(IdentityName(owner_.name)))
    seen.recorded_adoption = !identity->meta.Annotation(kAdoptAnnotation).empty();
  seen.deployment = DeploymentNamed(owner_.ns);
  seen.compacts_forms = true;
  if (function_watch_ != nullptr) seen.function_source = function_watch_->Source();
  const RecordReader::ConfigMaps records = inventory_.Records();
  records_.Read(owner_.name, records, &seen);
  seen.last_growth = LastGrowth(owner_.name, records, wall_());
  etalonctl_.Observe(now, &seen);
  topology_.reset();
  if (const Topologies* all = seen.topologies.get())
    topology_ = all->empty() ? 0 : all->rbegin()->first;
  seen.fleet = Fleet();
  if (topology_.value_or(0) == 0) {
    seen.had_data = StatusShowsData(cluster_, owner_);
    // Only a storage that starts on a predecessor's volume can report the ID to adopt.
    seen.shards_with_volumes = WouldStartEmpty(owner_, seen) ? ShardsOfPredecessor(owner_, Claims())
                                                             : ShardsWithVolumes(owner_, Claims());
  }
  if (const kube::Deployment* fleet = inventory_.Routers()) {
    const bool unobserved = fleet->observed_generation < fleet->meta.generation;
    seen.fleet_changes =
        unobserved || fleet->pods != fleet->replicas || fleet->updated != fleet->replicas;
    seen.fleet_outdated = unobserved || fleet->updated < fleet->pods;
  }
  if (cluster_.stale()) {
    const char* const why = "the API server is not responding";
    seen.storages = Seen<std::map<std::string, StorageSeen>>::Unknown(why);
    seen.routers = Seen<std::map<std::string, RouterSeen>>::Unknown(why);
    return seen;
  }
  const Shards shards = ShardsHere(seen.doomed.value());
  findings_.BeginRound(now);
  seen.storages = Storages(shards);
  seen.usable_nodes = processes_.UsableNodes();
  std::map<std::string, RouterSeen> routers;
  for (const kube::Pod* pod : inventory_.RouterPods()) {
    Process process = processes_.Router(*pod);
    if (!pod->meta.deleting) {
      process.secured = pod->secrets.contains(RouterSecretName(owner_.name));
      routers[pod->meta.name].process = std::move(process);
    } else if (process.host.down_for) {
      seen.stranded_routers[pod->meta.name] = process.host.name;
    } else {
      // One that is on its way out finishes what it has, and takes nothing new.
      seen.stopping_routers.push_back(pod->meta.name);
      seen.fleet_outdated = true;
    }
  }
  seen.routers = std::move(routers);
  seen.fleet_blocked = diagnosis_.Run(shards, seen.storages.value());
  if (seen.recorded_restore && inventory_.Routers() == nullptr && !cluster_.jobs.failure().empty())
    findings_.Add("jobs", "Failing", "no restore Job can run: " + cluster_.JobsFailure());
  const std::size_t of_pods = findings_.count();
  const bool mounted = mounted_();
  if (std::exchange(was_mounted_, mounted) != mounted) changed_ = true;
  if (changed_) Compare(shards, &seen);
  changed_ = !differences_.empty() || !volumes_.changes.empty() || findings_.count() > of_pods;
  // Updating the storages may free the room for which a rollout of only a topology waits.
  // But if a new router cannot reach the storages, their peers may not find them after a restart.
  if (seen.fleet_blocked && !HasIsolatedRouter(seen))
    seen.fleet_outdated = RunsOtherRouterImage(WithSpec(), inventory_);
  seen.volume_bytes = volume_bytes_;
  if (!kept_size_.empty())
    findings_.Add(
        {Problem::kNotice, "SizeKept", "volumes cannot shrink, so they keep " + kept_size_});
  for (const Problem& problem : other_problems_) findings_.Add(problem);
  seen.problems = findings_.EndRound();
  return seen;
}

void KubernetesPlatform::Compare(const Shards& shards, Observed* seen) {
  kept_size_.clear();
  grown_size_ = GrownSize(Json::parse(spec_.Text()), seen->last_growth.bytes);
  kept_size_ = KeptSize(WithSpec(), Claims(), shards);
  const auto owner = std::make_shared<const Owner>(WithSpec());
  volume_bytes_ = ParseQuantity(WantedVolume(owner->spec).storage).value_or(0);
  std::set<ShardUid> removed;
  if (const Topologies* all = seen->topologies.get(); all != nullptr && !all->empty()) {
    for (const std::uint64_t uid : all->rbegin()->second.removed_shards()) removed.emplace(uid);
  }
  volumes_ = PlanVolumes({*owner, inventory_, Claims(), shards, seen->doomed.value(), removed,
                          seen->storages.value(), WouldStartEmpty(owner_, *seen)},
                         &findings_);
  differences_ = desired_.Differences({owner, shards, *seen, removed, volumes_.shards, findings_});
  volumes_.shards.clear();
  for (const auto& [name, object] : differences_) {
    const std::string_view kind = object.resource.kind;
    if (kind != kube::kDeployments.kind || setting_routers_ == 0) seen->undeclared.push_back(name);
    if (kind == kube::kStatefulSets.kind || kind == kube::kDeployments.kind)
      seen->pending_template = name;
    if (kind == kube::kDeployments.kind) seen->fleet_outdated = true;
  }
  for (const auto& [name, change] : volumes_.changes)
    seen->undeclared.push_back(fmt::format("{} {}", kube::kClaims.kind, name));
  for (std::string& message : IneffectiveSettings(*owner))
    findings_.Add({Problem::kNoEffect, "NoEffect", std::move(message)});
  const auto& collections = cluster_.collections.In(inventory_.group());
  if (!collections.empty() &&
      !IsRetentionSettled(cluster_, collections.begin()->second, owner->spec)) {
    findings_.Add("retention", "Failing",
                  "volumeRetention.whenDeleted is not in force yet; if this lasts, look for "
                  "retention_failed in the operator's log");
  }
}

KubernetesPlatform::Shards KubernetesPlatform::ShardsHere(const std::set<ShardUid>& doomed) const {
  Shards shards = inventory_.Shards();
  for (auto& [name, shard] : shards) {
    // StatefulSets from before an adoption run with the previous ID. With no replicas they go, and
    // the adopted shards start on the same claims.
    const bool before_adoption =
        topology_ == 0 &&
        shard.uid != UidOf(owner_.collection, ShardNumber(shard.name).value_or(0));
    if (before_adoption || (shard.set == nullptr && doomed.contains(shard.uid))) shard.replicas = 0;
  }
  return shards;
}

std::map<std::string, StorageSeen> KubernetesPlatform::Storages(const Shards& shards) const {
  std::map<std::string, StorageSeen> out;
  for (const auto& [set, shard] : shards) {
    for (std::uint32_t i = 0; i < shard.replicas; ++i) {
      const std::string name = fmt::format("{}-{}", set, i);
      StorageSeen& seen = out[name];
      seen.uid = shard.uid;
      seen.shard = shard.name;
      seen.process = processes_.Storage(name, shard.set);
      seen.process.address = StorageAddress(owner_, name);
      const std::string secret = ShardSecretName(owner_.name, shard.name);
      if (const kube::Pod* pod = inventory_.StoragePod(name)) {
        seen.process.secured = pod->secrets.contains(secret);
      } else {
        seen.process.secured =
            shard.set != nullptr ? shard.set->secrets.contains(secret) : mounted_();
      }
    }
  }
  return out;
}

RouterFleet KubernetesPlatform::Fleet() const {
  const kube::Deployment* fleet = inventory_.Routers();
  if (!fleet) return {};
  const std::string& version = fleet->meta.Annotation(kTopologyAnnotation);
  RouterFleet out;
  out.replicas = static_cast<std::uint32_t>(std::max(fleet->replicas, 0));
  std::from_chars(version.data(), version.data() + version.size(), out.version);
  return out;
}

}  // namespace etalon::controller
