// What is seen of a collection in a cluster.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/address.h"
#include "common/exit_codes.h"
#include "common/termination.h"
#include "operator/platform/kubernetes/platform.h"

namespace etalon::controller {
namespace {

std::uint32_t OrdinalOf(const std::string& pod) {
  const std::size_t dash = pod.rfind('-');
  std::uint32_t out = 0;
  std::from_chars(pod.data() + dash + 1, pod.data() + pod.size(), out);
  return out;
}

// Why a pod does not do its work, in the words of whoever knows.
std::string WordsOf(const kube::Pod& pod, const kube::Container* container) {
  if (pod.meta.deleting) return "the pod is terminating";
  if (!pod.unschedulable.empty()) return "the pod is unschedulable: " + pod.unschedulable;
  if (container == nullptr)
    return pod.node.empty() ? "the pod is not scheduled yet" : "the pod is starting";
  std::string out = container->waiting;
  if (container->last_end) {
    out += fmt::format("{}exited with code {}{}{}", out.empty() ? "" : "; ",
                       container->last_end->exit_code,
                       container->last_end->message.empty() ? "" : ", termination message: ",
                       container->last_end->message);
  }
  return out.empty() ? "the pod is starting" : out;
}

}  // namespace

KubernetesPlatform::KubernetesPlatform(Cluster& cluster, OwnerRef owner, kube::Packed spec)
    : cluster_(cluster), group_(Cluster::GroupOf(owner.ns, owner.name)) {
  SetOwner(std::move(owner), std::move(spec));
}

void KubernetesPlatform::SetOwner(OwnerRef owner, kube::Packed spec) {
  owner_ = std::move(owner);
  if (spec_ != spec) {
    spec_ = std::move(spec);
    zone_key_ = ZoneKey(WithSpec());
  }
  changed_ = true;
}

Owner KubernetesPlatform::WithSpec() const { return {owner_, Json::parse(spec_.Text())}; }

Observed KubernetesPlatform::Observe(SteadyTime) {
  Observed seen;
  observed_generation_ = owner_.generation;
  seen.collection = owner_.collection;
  seen.deployment = DeploymentNamed(owner_.ns);
  records_.Read(cluster_.records.In(group()), &seen);
  topology_.reset();
  if (const Topologies* all = seen.topologies.get())
    topology_ = all->empty() ? 0 : all->rbegin()->first;
  doomed_ = seen.doomed.value();
  seen.fleet = Fleet();
  seen.fleet_changes = FleetChanges();
  if (cluster_.stale()) {
    const char* const why = "the API server is not responding";
    seen.storages = Seen<std::map<std::string, StorageSeen>>::Unknown(why);
    seen.routers = Seen<std::map<std::string, RouterSeen>>::Unknown(why);
    return seen;
  }
  seen.storages = Storages();
  seen.routers = Routers();
  for (const auto& [name, pod] : cluster_.pods.In(group())) {
    if (pod.meta.Label(kComponentLabel) == kRouterComponent && pod.meta.deleting)
      seen.stopping_routers.push_back(name);
  }
  // To build all objects takes longer than the rest of a round.
  if (std::exchange(changed_, false) || !undeclared_.empty()) {
    undeclared_.clear();
    for (const auto& [name, wanted] : AllWanted()) {
      if (!IsDeclared(wanted)) undeclared_.push_back(name);
    }
  }
  seen.undeclared = undeclared_;
  return seen;
}

// A StatefulSet may be away for a moment, while its pods stay: when volumes grow.
std::vector<KubernetesPlatform::ShardHere> KubernetesPlatform::ShardsHere() const {
  std::map<std::string, ShardHere> out;
  for (const auto& [name, set] : cluster_.sets.In(group())) {
    out[name] = {set.meta.Label(kShardLabel), ShardUid(FromHex(set.meta.Label(kShardUidLabel))),
                 static_cast<std::uint32_t>(std::max(set.replicas, 0)), &set};
  }
  for (const auto& [name, pod] : cluster_.pods.In(group())) {
    const std::string& shard = pod.meta.Label(kShardLabel);
    if (shard.empty() || pod.meta.deleting) continue;
    const ShardUid uid(FromHex(pod.meta.Label(kShardUidLabel)));
    const auto [it, orphan] =
        out.try_emplace(ShardSetName(owner_.name, shard), ShardHere{shard, uid, 0, nullptr});
    if (it->second.set != nullptr || doomed_.contains(uid)) continue;
    it->second.replicas = std::max(it->second.replicas, OrdinalOf(name) + 1);
  }
  std::vector<ShardHere> list;
  for (const auto& [name, shard] : out) list.push_back(shard);
  return list;
}

std::map<std::string, StorageSeen> KubernetesPlatform::Storages() const {
  std::map<std::string, StorageSeen> out;
  const auto& pods = cluster_.pods.In(group());
  for (const ShardHere& shard : ShardsHere()) {
    for (std::uint32_t i = 0; i < shard.replicas; ++i) {
      const std::string name = fmt::format("{}-{}", ShardSetName(owner_.name, shard.name), i);
      StorageSeen& seen = out[name];
      seen.uid = shard.uid;
      seen.shard = shard.name;
      const auto pod = pods.find(name);
      if (pod == pods.end()) {
        seen.process.state = ProcessState::kDown;
        seen.process.last_words = "the pod does not exist yet";
        seen.process.restart_at = SteadyTime::max();
      } else {
        seen.process = ProcessOf(pod->second, kStorageContainer);
        const std::string& revision = pod->second.meta.Label("controller-revision-hash");
        const bool is_known = shard.set != nullptr && !shard.set->update_revision.empty() &&
                              shard.set->observed_generation >= shard.set->meta.generation;
        // One that is on its way out need not be told again.
        seen.process.outdated =
            is_known && !pod->second.meta.deleting && revision != shard.set->update_revision;
        seen.process.perhaps_outdated = !is_known;
      }
      seen.process.address = StorageAddress(owner_, name);
    }
  }
  return out;
}

std::map<std::string, RouterSeen> KubernetesPlatform::Routers() const {
  std::map<std::string, RouterSeen> out;
  for (const auto& [name, pod] : cluster_.pods.In(group())) {
    // One that is on its way out finishes what it has, and takes nothing new.
    if (pod.meta.Label(kComponentLabel) != kRouterComponent || pod.meta.deleting) continue;
    out[name].process = ProcessOf(pod, kRouterContainer);
  }
  return out;
}

// The kubelet starts containers again by itself: nobody else has to.
Process KubernetesPlatform::ProcessOf(const kube::Pod& pod, const std::string& name) const {
  Process out;
  out.zone = ZoneOf(pod.node);
  const kube::Container* container = pod.Find(name);
  if (container != nullptr && container->running && !pod.meta.deleting && !pod.ip.empty()) {
    out.state = ProcessState::kUp;
    out.direct = JoinHostPort(pod.ip, kGrpcPort);
    return out;
  }
  out.state = ProcessState::kDown;
  out.restart_at = SteadyTime::max();
  out.last_words = WordsOf(pod, container);
  if (container == nullptr || !container->last_end) return out;
  const kube::ContainerEnd& end = *container->last_end;
  out.disk_lost = end.exit_code == kExitDiskLost;
  out.disk_foreign = EndedWithForeignDisk(end.exit_code, end.message);
  return out;
}

std::string KubernetesPlatform::ZoneOf(const std::string& node) const {
  const auto& nodes = cluster_.nodes.In("");
  const auto found = nodes.find(node);
  if (found == nodes.end()) return "";
  return found->second.meta.Label(zone_key_);
}

const kube::Deployment* KubernetesPlatform::FleetHere() const {
  const auto& all = cluster_.deployments.In(group());
  const auto found = all.find(RoutersName(owner_.name));
  return found == all.end() ? nullptr : &found->second;
}

bool KubernetesPlatform::FleetChanges() const {
  const kube::Deployment* fleet = FleetHere();
  return fleet && (fleet->observed_generation < fleet->meta.generation ||
                   fleet->pods != fleet->replicas || fleet->updated != fleet->replicas);
}

RouterFleet KubernetesPlatform::Fleet() const {
  const kube::Deployment* fleet = FleetHere();
  if (!fleet) return {};
  const std::string& version = fleet->meta.Annotation(kTopologyAnnotation);
  RouterFleet out;
  out.replicas = static_cast<std::uint32_t>(std::max(fleet->replicas, 0));
  std::from_chars(version.data(), version.data() + version.size(), out.version);
  return out;
}

}  // namespace etalon::controller
