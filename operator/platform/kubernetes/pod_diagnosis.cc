#include "operator/platform/kubernetes/pod_diagnosis.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/exit_codes.h"
#include "common/termination.h"
#include "kube/api/json.h"

namespace etalon::controller {
namespace {

constexpr const char* kPodFailing = "PodFailing";
constexpr const char* kPodConflict = "Conflict";
constexpr const char* kOomKilled = "OOMKilled";
// A pod normally gets past each step of its start within this time.
constexpr Duration kBeforeEvents = std::chrono::seconds(2);

bool IsFailing(const kube::Container& container) {
  const kube::ContainerEnd* end = container.last_end.get();
  if (container.running) return !container.ready && end != nullptr && end->reason == kOomKilled;
  // The planner reports lost and foreign volumes, with what it will do about them.
  if (end != nullptr && container.name == kStorageContainer &&
      (end->exit_code == kExitDiskLost || EndedWithForeignDisk(end->exit_code, end->message))) {
    return false;
  }
  return container.blocked || (end != nullptr && end->exit_code != 0);
}

}  // namespace

std::string ContainerTrouble(const kube::Container& container) {
  std::string out = container.waiting;
  const kube::ContainerEnd* end = container.last_end.get();
  if (end == nullptr) return out;
  out += fmt::format("{}exited with code {}", out.empty() ? "" : "; ", end->exit_code);
  if (end->reason == kOomKilled) return out + " (OOMKilled): raise its memory limit";
  return end->message.empty() ? out : out + ", termination message: " + end->message;
}

bool PodDiagnosis::Run(const std::map<std::string, ShardHere>& shards,
                       const std::map<std::string, StorageSeen>& storages) {
  bool storage_is_ready = false;
  for (const auto& [set, shard] : shards) {
    for (std::uint32_t i = 0; i < shard.replicas; ++i) {
      const std::string name = fmt::format("{}-{}", set, i);
      if (const kube::Pod* pod = inventory_.StoragePod(name)) {
        if (!storages.at(name).process.host.down_for) Check(*pod);
        storage_is_ready = storage_is_ready || pod->ready;
      } else if (shard.set != nullptr) {
        CheckMissing(name, *shard.set);
      }
    }
  }
  bool routers = false;
  if (const kube::Deployment* fleet = inventory_.Routers(); fleet && !fleet->failure.empty()) {
    findings_.Add("routers", kPodFailing, "a router pod cannot be created: " + fleet->failure);
    routers = true;
  }
  for (const kube::Pod* pod : inventory_.RouterPods())
    routers = Check(*pod) || CheckUnreadyRouter(*pod, storage_is_ready) || routers;
  if (const kube::Deployment* fleet = inventory_.Routers()) CheckRouterCount(*fleet);
  events_.EndRound();
  missing_pods_.EndRound();
  return routers;
}

std::string PodDiagnosis::Warning(const kube::Meta& object, EventReader::Warnings warnings) {
  if (findings_.Age("events of " + object.uid) < kBeforeEvents) return "";
  return events_.Warning(object, warnings, findings_.now());
}

void PodDiagnosis::CheckMissing(const std::string& name, const kube::StatefulSet& set) {
  const std::string warning = Warning(set.meta, EventReader::Warnings::kLasting);
  const std::string subject = "missing " + name;
  const Duration age = findings_.Age(subject);
  if (!warning.empty()) {
    findings_.Add(subject, kPodFailing, fmt::format("pod {} cannot be created: {}", name, warning));
  } else if (age >= kProblemGrace && cluster_.pods.In(inventory_.group()).contains(name)) {
    findings_.Add(subject, kPodConflict,
                  fmt::format("Pod {} already exists and does not belong to the StatefulSet {}: "
                              "delete it",
                              name, set.meta.name),
                  3 * kProblemGrace);
  } else if (const std::string why = age >= kProblemGrace ? WhyHidden(name, set) : "";
             !why.empty()) {
    findings_.Add(subject, kPodConflict, why);
  }
}

// The operator does not repair the labels of a pod, so it only reports them.
std::string PodDiagnosis::WhyHidden(const std::string& name, const kube::StatefulSet& set) {
  const auto describe = [name, collection = set.meta.Label(kCollectionLabel)](const Json& pod) {
    for (const auto& [label, value] : {std::pair(kManagedBy, std::string(kOperatorName)),
                                       std::pair(kCollectionLabel, collection)}) {
      if (kube::TextAt(pod, {"metadata", "labels", label}) == value) continue;
      return fmt::format("Pod {} exists but lacks the label {}={}: restore it, or delete the pod",
                         name, label, value);
    }
    return std::string();
  };
  return missing_pods_.Get(name, findings_.now(), [&](ThrottledReads::Done done) {
    cluster_.client.Get(kube::kPods, {set.meta.ns, name},
                        [describe, done = std::move(done)](const Result<Json>& pod) {
                          done(pod.ok() ? describe(*pod) : "");
                        });
  });
}

// The Deployment keeps a pod that has lost the label by which the operator finds it.
void PodDiagnosis::CheckRouterCount(const kube::Deployment& fleet) {
  const std::size_t seen = inventory_.RouterPods().size();
  if (std::cmp_less_equal(fleet.pods, seen) || findings_.Age("router count") < kProblemGrace)
    return;
  findings_.Add("router count", kPodConflict,
                fmt::format("Deployment {} has {} pods, but only {} with the label {}={}: restore "
                            "it, or delete the pods that lack it",
                            fleet.meta.name, fleet.pods, seen, kManagedBy, kOperatorName),
                3 * kProblemGrace);
}

// A router that reaches no storage keeps running but never becomes ready, which halts its rollout.
bool PodDiagnosis::CheckUnreadyRouter(const kube::Pod& pod, bool storage_is_ready) {
  const kube::Container* router = pod.Find(kRouterContainer);
  if (pod.ready || pod.meta.deleting || router == nullptr || !router->running) return false;
  // The router is not at fault while there is no storage that it could reach.
  const std::string subject = "cut off " + pod.meta.uid;
  if (storage_is_ready && findings_.Age(subject) >= kProblemGrace) {
    // DNS servers commonly keep the old address of a storage for 30 s.
    findings_.Add(subject, kPodFailing,
                  fmt::format("pod {} runs but is not ready: check that NetworkPolicies, DNS and "
                              "certificates let it reach the storages",
                              pod.meta.name),
                  4 * kProblemGrace);
  }
  return findings_.Age("unready " + pod.meta.uid) >= kProblemGrace;
}

std::string PodDiagnosis::WhyNotScheduled(const kube::Pod& pod) {
  const auto& claims = cluster_.claims.In(inventory_.group());
  const auto claim = claims.find(ClaimName(pod.meta.name));
  const std::string warning = claim == claims.end() || claim->second.phase == "Bound"
                                  ? ""
                                  : Warning(claim->second.meta, EventReader::Warnings::kLasting);
  if (warning.empty()) return pod.unschedulable;
  return fmt::format("PersistentVolumeClaim {} is not bound: {}", claim->first, warning);
}

bool PodDiagnosis::Check(const kube::Pod& pod) {
  if (pod.ready || pod.meta.deleting || pod.ended()) return false;
  const auto add = [&](const std::string& what, const std::string& why, Duration grace) {
    // The age starts with the first cause and continues when the cause changes.
    if (!why.empty()) {
      findings_.Add(pod.meta.uid, kPodFailing,
                    fmt::format("pod {} {}: {}", pod.meta.name, what, why), grace);
    }
    return !why.empty();
  };
  if (pod.node.empty()) return add("is unschedulable", WhyNotScheduled(pod), kProblemGrace);
  const auto& nodes = cluster_.nodes.In("");
  if (const auto node = nodes.find(pod.node); node != nodes.end() && !node->second.ready)
    return add("is down", "its node " + pod.node + " is not ready", Duration::max());
  for (const kube::Container& container : pod.containers) {
    if (IsFailing(container)) {
      return add("cannot run its container " + container.name, ContainerTrouble(container),
                 kProblemGrace);
    }
  }
  const auto started = [](const kube::Container& c) { return c.running || c.last_end != nullptr; };
  if (std::all_of(pod.containers.begin(), pod.containers.end(), started)) return false;
  return add("cannot start", Warning(pod.meta, EventReader::Warnings::kUntilNormalEvent),
             kProblemGrace);
}

}  // namespace etalon::controller
