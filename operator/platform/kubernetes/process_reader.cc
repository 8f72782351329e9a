#include "operator/platform/kubernetes/process_reader.h"

#include <algorithm>
#include <chrono>

#include "common/address.h"
#include "common/exit_codes.h"
#include "common/termination.h"
#include "operator/platform/kubernetes/node_filter.h"
#include "operator/platform/kubernetes/pod_diagnosis.h"

namespace etalon::controller {
namespace {

// Why a pod does not do its work, in the words of whoever knows.
std::string WordsOf(const kube::Pod& pod, const kube::Container* container) {
  if (pod.meta.deleting) return "the pod is terminating";
  if (pod.ended()) return "the pod has failed and will be replaced";
  if (!pod.unschedulable.empty()) return "the pod is unschedulable: " + pod.unschedulable;
  if (pod.node.empty()) return "the pod is not scheduled yet";
  const std::string trouble = container == nullptr ? "" : ContainerTrouble(*container);
  return trouble.empty() ? "the pod is starting" : trouble;
}

}  // namespace

void ProcessReader::SetSpec(const Owner& owner) {
  zone_key_ = ZoneKey(owner);
  placement_ = Json::object();
  for (const std::string field : {"nodeSelector", "tolerations", "affinity"}) {
    const Json::json_pointer path("/storage/pod/" + field);
    if (owner.spec.contains(path)) placement_[field] = owner.spec[path];
  }
}

Process ProcessReader::Storage(const std::string& name, const kube::StatefulSet* set) const {
  const kube::Pod* pod = inventory_.StoragePod(name);
  Process out;
  if (pod == nullptr) {
    out.state = ProcessState::kDown;
    out.last_words = "the pod does not exist yet";
    out.restart_at = SteadyTime::max();
    return out;
  }
  out = ProcessOf(*pod, kStorageContainer);
  // A revision that comes from a manual edit is about to be reverted.
  const bool is_known = set != nullptr && !set->update_revision.empty() &&
                        set->observed_generation >= set->meta.generation &&
                        set->meta.Annotation(kContentAnnotation) == ToHex(set->meta.content);
  // A restart would complete the deletion of its claim. If the storage is down anyway, the planner
  // replaces the volume as soon as the shard can do without it.
  const kube::Claim* claim = inventory_.ClaimOf(name);
  const bool doomed = claim != nullptr && claim->meta.deleting;
  const bool may_restart = !pod->meta.deleting && !doomed;
  out.host = HostOf(*pod, claim);
  out.instance = pod->meta.uid + "/" + (claim == nullptr ? "" : claim->meta.uid);
  out.disk_doomed = doomed;
  out.disk_lost = out.disk_lost || (doomed && out.state == ProcessState::kDown);
  out.outdated = is_known && may_restart &&
                 pod->meta.Label("controller-revision-hash") != set->update_revision;
  out.perhaps_outdated = !is_known;
  return out;
}

Process ProcessReader::Router(const kube::Pod& pod) const {
  Process out = ProcessOf(pod, kRouterContainer);
  out.host = HostOf(pod, nullptr);
  return out;
}

// The kubelet starts containers again by itself: nobody else has to.
Process ProcessReader::ProcessOf(const kube::Pod& pod, const std::string& name) const {
  Process out;
  const auto& nodes = cluster_.nodes.In("");
  if (const auto node = nodes.find(pod.node); node != nodes.end())
    out.zone = node->second.meta.Label(zone_key_);
  const kube::Container* container = pod.Find(name);
  if (container != nullptr && container->running && !pod.meta.deleting && !pod.ended() &&
      !pod.ip.empty()) {
    out.state = ProcessState::kUp;
    out.direct = JoinHostPort(pod.ip, kGrpcPort);
    out.ready = pod.ready;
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

Host ProcessReader::HostOf(const kube::Pod& pod, const kube::Claim* claim) const {
  Host host;
  const std::string noted = claim == nullptr ? "" : claim->meta.Annotation(kNodeAnnotation);
  host.name = pod.node.empty() ? noted : pod.node;
  host.has_pod = !pod.node.empty();
  if (host.name.empty()) return host;
  const auto& nodes = cluster_.nodes.In("");
  const auto found = nodes.find(host.name);
  // An outdated list may lack the return of a node.
  const bool may_be_down = !pod.ready && !cluster_.nodes.stale();
  if (found == nodes.end()) {
    if (host.name == noted) host.zone = claim->meta.Annotation(kZoneAnnotation);
    host.gone = may_be_down;
    if (host.gone) host.down_for = findings_.Age("node " + host.name);
    return host;
  }
  const kube::Node& node = found->second;
  host.zone = node.meta.Label(zone_key_);
  host.usable = TakesPod(node, placement_);
  host.cordoned = node.unschedulable;
  if (node.ready || !may_be_down) return host;
  // The operator's own count covers a missing time, and a wall clock that is behind.
  host.down_for = findings_.Age("node " + host.name);
  if (const auto changed = kube::ParseTime(node.ready_changed)) {
    constexpr std::chrono::microseconds kLongest = std::chrono::days(365);
    const std::chrono::microseconds since = wall_() - *changed;
    host.down_for = std::max<Duration>(*host.down_for, std::clamp(since, {}, kLongest));
  }
  return host;
}

std::map<std::string, std::uint32_t> ProcessReader::UsableNodes() const {
  std::map<std::string, std::uint32_t> zones;
  for (const auto& [name, node] : cluster_.nodes.In("")) {
    if (TakesPod(node, placement_)) ++zones[node.meta.Label(zone_key_)];
  }
  return zones;
}

}  // namespace etalon::controller
