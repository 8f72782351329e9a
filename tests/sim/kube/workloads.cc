#include "sim/kube/workloads.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/check.h"

namespace etalon::sim {

namespace {

// "orders-shard-0-2" -> "orders-shard-0"
ObjectKey WithoutLast(const ObjectKey& key) {
  return {key.ns, key.name.substr(0, key.name.rfind('-'))};
}

int Replicas(const Json& workload) {
  const Json& replicas = At(workload, {"spec", "replicas"});
  return replicas.is_number() ? replicas.get<int>() : 1;
}

// All objects whose names begin with that of `key` and a hyphen.
template <typename Visit>
void ForEachNamedAfter(const Objects& objects, const ObjectKey& key, Visit visit) {
  const std::string prefix = key.name + "-";
  for (auto it = objects.lower_bound({key.ns, prefix});
       it != objects.end() && it->first.ns == key.ns && it->first.name.starts_with(prefix); ++it) {
    visit(it->first.name.substr(prefix.size()), it->second);
  }
}

bool Matches(const Json& selector, const Json& pod) {
  for (const auto& [label, value] : At(selector, {"matchLabels"}).items()) {
    if (At(pod, {"metadata", "labels", label.c_str()}) != value) return false;
  }
  return true;
}

Json PodFrom(const Json& pod_template, const std::string& ns, const Json& owner) {
  Json pod = pod_template;
  pod["apiVersion"] = "v1";
  pod["kind"] = "Pod";
  pod["metadata"]["namespace"] = ns;
  pod["metadata"]["ownerReferences"] = Json::array({OwnerReference(owner)});
  return pod;
}

}  // namespace

void StatefulSets::OnChange(const Change& change) {
  if (change.kind->resource.plural == "statefulsets") Look(change.key);
  if (change.kind->resource.plural == "pods") Look(WithoutLast(change.key));
}

void StatefulSets::Sync(const ObjectKey& key) {
  const ObjectPtr set = server().Find(kube::kStatefulSets, key);
  if (!set || IsDeleting(*set)) return;
  const Json& spec = set->at("spec");
  ETALON_CHECK(TextAt(spec, {"podManagementPolicy"}) == "Parallel" &&
                   TextAt(spec, {"updateStrategy", "type"}) == "OnDelete",
               "the simulated StatefulSets know podManagementPolicy Parallel and updateStrategy "
               "OnDelete only");
  const std::string revision = key.name + "-" + HashOf(spec.at("template"));
  // With OnDelete it stays the first one, whatever the pods have.
  std::string current = TextAt(*set, {"status", "currentRevision"});
  if (current.empty()) current = revision;

  const Json& start = At(spec, {"ordinals", "start"});
  const int first = start.is_number() ? start.get<int>() : 0;
  const int end = first + Replicas(*set);
  const std::map<int, ObjectPtr> pods = PodsOf(key, *set);
  const Json& retention = At(spec, {"persistentVolumeClaimRetentionPolicy"});
  const Json owner = TextAt(retention, {"whenDeleted"}) == "Delete" ? OwnerReference(*set) : Json();
  int ready = 0;
  int of_current = 0;
  int of_update = 0;
  for (const auto& [ordinal, pod] : pods) {
    const std::string& has = TextAt(*pod, {"metadata", "labels", "controller-revision-hash"});
    ready += IsReady(*pod) ? 1 : 0;
    if (IsDeleting(*pod)) continue;
    if (IsFailed(*pod)) (void)server().Delete(kube::kPods, kube::KeyOf(*pod));
    of_current += has == current ? 1 : 0;
    of_update += has == revision ? 1 : 0;
    if (ordinal >= first && ordinal < end) continue;
    const std::string& name = TextAt(*pod, {"metadata", "name"});
    const bool with_claims = TextAt(retention, {"whenScaled"}) == "Delete";
    KeepClaims(*set, name, with_claims ? OwnerReference(*pod) : owner);
    (void)server().Delete(kube::kPods, {key.ns, name});
  }
  for (int ordinal = first; ordinal < end; ++ordinal) {
    KeepClaims(*set, key.name + "-" + std::to_string(ordinal), owner);
    if (!pods.contains(ordinal)) MakePod(*set, ordinal, revision);
  }
  Patch(kube::kStatefulSets, key,
        {{"status",
          {{"observedGeneration", set->at("metadata").at("generation")},
           {"replicas", pods.size()},
           {"readyReplicas", Count(ready)},
           {"availableReplicas", Count(ready)},
           {"currentReplicas", Count(of_current)},
           {"updatedReplicas", Count(of_update)},
           {"currentRevision", current},
           {"updateRevision", revision},
           {"collisionCount", 0}}}},
        "status");
}

std::map<int, ObjectPtr> StatefulSets::PodsOf(const ObjectKey& key, const Json& set) {
  std::map<int, ObjectPtr> pods;
  ForEachNamedAfter(
      server().All(kube::kPods), key, [&](const std::string& rest, const ObjectPtr& pod) {
        int ordinal = 0;
        const char* const end = rest.data() + rest.size();
        if (std::from_chars(rest.data(), end, ordinal).ptr != end) return;
        const Json& controller = ControllerOf(*pod);
        const bool is_free = controller.is_null() && !IsDeleting(*pod) &&
                             Matches(set.at("spec").at("selector"), *pod);
        if (is_free || TextAt(controller, {"uid"}) == TextAt(set, {"metadata", "uid"})) {
          pods[ordinal] = pod;
        }
      });
  for (const auto& [ordinal, pod] : pods) {
    if (!ControllerOf(*pod).is_null()) continue;
    Patch(kube::kPods, {key.ns, TextAt(*pod, {"metadata", "name"})},
          {{"metadata", {{"ownerReferences", Json::array({OwnerReference(set)})}}}});
  }
  return pods;
}

void StatefulSets::MakePod(const Json& set, int ordinal, const std::string& revision) {
  const Json& spec = set.at("spec");
  const std::string name = TextAt(set, {"metadata", "name"}) + "-" + std::to_string(ordinal);
  Json pod = PodFrom(spec.at("template"), TextAt(set, {"metadata", "namespace"}), set);
  pod["metadata"]["name"] = name;
  Json& labels = pod["metadata"]["labels"];
  labels["statefulset.kubernetes.io/pod-name"] = name;
  labels["apps.kubernetes.io/pod-index"] = std::to_string(ordinal);
  labels["controller-revision-hash"] = revision;
  pod["spec"]["hostname"] = name;
  pod["spec"]["subdomain"] = At(spec, {"serviceName"});
  for (const Json& claim : At(spec, {"volumeClaimTemplates"})) {
    const std::string& volume = TextAt(claim, {"metadata", "name"});
    const ObjectPtr there =
        server().Find(kube::kClaims, {TextAt(set, {"metadata", "namespace"}), volume + "-" + name});
    if (there && IsDeleting(*there)) return Retry(kube::KeyOf(set));
    pod["spec"]["volumes"].push_back(
        {{"name", volume}, {"persistentVolumeClaim", {{"claimName", volume + "-" + name}}}});
  }
  const Answer answer = server().Create(kube::kPods, pod);
  if (answer.status != 403) return;
  server().Warn(set, "FailedCreate", TextAt(answer.body, {"message"}));
  Retry(kube::KeyOf(set));
}

void StatefulSets::KeepClaims(const Json& set, const std::string& pod, const Json& owner) {
  const std::string& ns = TextAt(set, {"metadata", "namespace"});
  const Json owners = owner.is_null() ? Json() : Json::array({owner});
  for (const Json& wanted : At(set, {"spec", "volumeClaimTemplates"})) {
    const ObjectKey key{ns, TextAt(wanted, {"metadata", "name"}) + "-" + pod};
    if (server().Find(kube::kClaims, key)) {
      Patch(kube::kClaims, key, {{"metadata", {{"ownerReferences", owners}}}});
      continue;
    }
    Json claim = wanted;
    claim["apiVersion"] = "v1";
    claim["kind"] = "PersistentVolumeClaim";
    claim["metadata"]["name"] = key.name;
    claim["metadata"]["namespace"] = ns;
    claim["metadata"]["ownerReferences"] = owners;
    claim["metadata"]["labels"].update(At(set, {"spec", "selector", "matchLabels"}));
    (void)server().Create(kube::kClaims, claim);
  }
}

void Deployments::OnChange(const Change& change) {
  if (change.kind->resource.plural == "deployments") Look(change.key);
  if (change.kind->resource.plural == "pods") Look(WithoutLast(WithoutLast(change.key)));
}

void Deployments::Sync(const ObjectKey& key) {
  const ObjectPtr deployment = server().Find(kube::kDeployments, key);
  if (!deployment || IsDeleting(*deployment)) return;
  const Json& spec = deployment->at("spec");
  const std::string hash = HashOf(spec.at("template"));
  const ObjectKey set_key{key.ns, key.name + "-" + hash};
  if (!server().Find(kReplicaSets, set_key)) {
    Json set = {{"apiVersion", "apps/v1"},
                {"kind", "ReplicaSet"},
                {"metadata",
                 {{"name", set_key.name},
                  {"namespace", key.ns},
                  {"ownerReferences", Json::array({OwnerReference(*deployment)})}}},
                {"spec", {{"selector", spec.at("selector")}, {"template", spec.at("template")}}}};
    set["spec"]["template"]["metadata"]["labels"]["pod-template-hash"] = hash;
    set["metadata"]["labels"] = set["spec"]["template"]["metadata"]["labels"];
    (void)server().Create(kReplicaSets, set);
  }

  const int replicas = Replicas(*deployment);
  std::vector<ObjectPtr> updated;
  std::vector<ObjectPtr> old;
  int ready = 0;
  int updated_ready = 0;
  ForEachNamedAfter(server().All(kube::kPods), key, [&](const std::string&, const ObjectPtr& pod) {
    const std::string& owner = TextAt(ControllerOf(*pod), {"name"});
    const ObjectPtr set = server().Find(kReplicaSets, {key.ns, owner});
    if (!set || IsDeleting(*pod) || IsFailed(*pod) ||
        TextAt(ControllerOf(*set), {"uid"}) != TextAt(*deployment, {"metadata", "uid"})) {
      return;
    }
    (owner == set_key.name ? updated : old).push_back(pod);
    ready += IsReady(*pod) ? 1 : 0;
    updated_ready += IsReady(*pod) && owner == set_key.name ? 1 : 0;
  });
  const int has_updated = static_cast<int>(updated.size());
  const int has = has_updated + static_cast<int>(old.size());
  const int surge = old.empty() ? 0 : 1;
  Json conditions;
  for (int i = 0; i < std::min(replicas - has_updated, replicas + surge - has); ++i) {
    const std::string why = MakePod(*server().Find(kReplicaSets, set_key));
    if (why.empty()) continue;
    conditions = Json::array({{{"type", "ReplicaFailure"}, {"status", "True"}, {"message", why}}});
    Retry(key);
    break;
  }

  // Those that serve nobody go first. Old ones that serve go when there are more than are needed.
  const auto remove = [&](std::vector<ObjectPtr>& pods, int most, int most_ready) {
    std::stable_partition(pods.begin(), pods.end(),
                          [](const ObjectPtr& pod) { return !IsReady(*pod); });
    for (const ObjectPtr& pod : pods) {
      if (most-- <= 0 || (IsReady(*pod) && most_ready-- <= 0)) return;
      (void)server().Delete(kube::kPods, {key.ns, TextAt(*pod, {"metadata", "name"})});
    }
  };
  remove(updated, has_updated - replicas, has);
  remove(old, has - replicas - (has_updated - updated_ready), ready - replicas);

  Patch(kube::kDeployments, key,
        {{"status",
          {{"observedGeneration", deployment->at("metadata").at("generation")},
           {"conditions", conditions},
           {"replicas", Count(has)},
           {"updatedReplicas", Count(has_updated)},
           {"readyReplicas", Count(ready)},
           {"availableReplicas", Count(ready)},
           {"unavailableReplicas", Count(std::max(0, has - ready))}}}},
        "status");
}

std::string Deployments::MakePod(const Json& replica_set) {
  Json pod = PodFrom(replica_set.at("spec").at("template"),
                     TextAt(replica_set, {"metadata", "namespace"}), replica_set);
  pod["metadata"]["generateName"] = TextAt(replica_set, {"metadata", "name"}) + "-";
  const Answer answer = server().Create(kube::kPods, pod);
  return answer.status == 403 ? TextAt(answer.body, {"message"}) : "";
}

void Claims::OnChange(const Change& change) {
  if (change.kind->resource.plural == "persistentvolumeclaims") Look(change.key);
  if (change.kind->resource.plural != "pods" || change.after) return;
  for (const Json& volume : At(*change.before, {"spec", "volumes"})) {
    const std::string& claim = TextAt(volume, {"persistentVolumeClaim", "claimName"});
    if (!claim.empty()) Look({change.key.ns, claim});
  }
}

void Claims::Sync(const ObjectKey& key) {
  const ObjectPtr claim = server().Find(kube::kClaims, key);
  if (!claim) return;
  // Claims are named VOLUME-POD.
  const bool used =
      server().Find(kube::kPods, {key.ns, key.name.substr(key.name.find('-') + 1)}) != nullptr;
  const Json finalizers =
      used || !IsDeleting(*claim) ? Json::array({"kubernetes.io/pvc-protection"}) : Json();
  Patch(kube::kClaims, key, {{"metadata", {{"finalizers", finalizers}}}});
  if (server().volumes() == ApiServerOptions::Volumes::kNoResizer &&
      TextAt(*claim, {"status", "phase"}) == "Bound") {
    return;
  }
  Patch(kube::kClaims, key,
        {{"status",
          {{"phase", "Bound"}, {"capacity", At(*claim, {"spec", "resources", "requests"})}}}},
        "status");
}

}  // namespace etalon::sim
