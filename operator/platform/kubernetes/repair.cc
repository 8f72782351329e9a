#include "operator/platform/kubernetes/repair.h"

#include <sstream>
#include <string>
#include <utility>

#include "kube/api/json.h"

namespace etalon::controller {
namespace {

constexpr const char* kRestartedAt = "kubectl.kubernetes.io/restartedAt";

void CopyField(const Json& from, const char* key, Json* to) {
  if (from.contains(key)) {
    (*to)[key] = from.at(key);
  } else {
    to->erase(key);
  }
}

void RepairMetadata(const Json& wanted, Json* live) {
  (*live)["labels"].update(wanted.at("labels"));
  std::istringstream written(kube::TextAt(*live, {"annotations", kAnnotationsAnnotation}));
  Json& annotations = (*live)["annotations"];
  for (std::string key; std::getline(written, key, ',');) annotations.erase(key);
  if (annotations.is_object()) annotations.erase(kAnnotationsAnnotation);
  // An object of an earlier operator stays recognizable as such until it has its first digest.
  const bool has_digest = annotations.contains(kContentAnnotation);
  const bool same_intent =
      annotations.contains(kIntentAnnotation) &&
      annotations[kIntentAnnotation] == wanted.at("annotations").at(kIntentAnnotation);
  annotations.update(wanted.at("annotations"));
  if (!has_digest && same_intent) annotations.erase(kContentAnnotation);
  const Json& ours = wanted.at("ownerReferences").at(0);
  Json references = Json::array({ours});
  for (const Json& other : live->value("ownerReferences", Json::array())) {
    if (other.at("uid") != ours.at("uid")) references.push_back(other);
  }
  (*live)["ownerReferences"] = std::move(references);
}

Json WorkloadSpec(const Json& live, const Json& wanted, ReplicaCount replicas) {
  const Json& old = live.at("spec");
  Json spec = wanted.at("spec");
  if (replicas == ReplicaCount::kKeep) CopyField(old, "replicas", &spec);
  CopyField(old, "volumeClaimTemplates", &spec);
  // Operators that stored no content digest kept manual edits. Reverting those during the
  // operator's upgrade would restart pods.
  const auto annotation = [&](const char* name) -> const std::string& {
    return kube::TextAt(live, {"metadata", "annotations", name});
  };
  if (annotation(kContentAnnotation).empty() && annotation(kIntentAnnotation) == IntentOf(wanted))
    spec["template"] = old.at("template");
  // This is how `kubectl rollout restart` works.
  const std::string& restart =
      kube::TextAt(old, {"template", "metadata", "annotations", kRestartedAt});
  if (!restart.empty()) spec["template"]["metadata"]["annotations"][kRestartedAt] = restart;
  return spec;
}

}  // namespace

Json MergePatchBetween(const Json& from, const Json& to) {
  Json patch = Json::object();
  for (const auto& [key, value] : from.items()) {
    if (!to.contains(key)) patch[key] = nullptr;
  }
  for (const auto& [key, value] : to.items()) {
    const auto old = from.find(key);
    if (old != from.end() && *old == value) continue;
    const bool nested = old != from.end() && old->is_object() && value.is_object();
    patch[key] = nested ? MergePatchBetween(*old, value) : value;
  }
  return patch;
}

Json Stamped(const OwnerRef& owner, Json object) {
  Json& annotations = object["metadata"]["annotations"];
  std::string users;
  for (const auto& [key, value] : annotations.items()) {
    if (!key.starts_with("etalon.dev/")) users += (users.empty() ? "" : ",") + key;
  }
  if (!users.empty()) annotations[kAnnotationsAnnotation] = users;
  annotations[kOwnerAnnotation] = owner.uid;
  annotations[kCollectionIdAnnotation] = ToHex(owner.collection.value());
  if (!object.contains("immutable")) annotations[kContentAnnotation] = "pending";
  return object;
}

bool IsCurrent(const kube::Meta& live, const Json& wanted) {
  const Json& meta = wanted.at("metadata");
  if (live.deleting || Json(live.owner_uid) != meta.at("ownerReferences").at(0).at("uid"))
    return false;
  for (const auto& [key, value] : meta.at("labels").items()) {
    // Meta omits the other labels. The digest covers them.
    const bool kept = key.starts_with("etalon.dev/") || key == kComponentLabel;
    if (kept && Json(live.Label(key)) != value) return false;
  }
  for (const auto& [key, value] : meta.at("annotations").items()) {
    if (key == "kubectl.kubernetes.io/last-applied-configuration") continue;  // Meta omits it
    const Json expected = key == kContentAnnotation ? Json(ToHex(live.content)) : value;
    if (Json(live.Annotation(key)) != expected) return false;
  }
  return true;
}

Json RepairPatch(const Json& live, const Json& wanted, ReplicaCount replicas) {
  Json target = live;
  RepairMetadata(wanted.at("metadata"), &target["metadata"]);
  const std::string& kind = kube::TextAt(wanted, {"kind"});
  if (kind == kube::kStatefulSets.kind || kind == kube::kDeployments.kind) {
    target["spec"] = WorkloadSpec(live, wanted, replicas);
  } else if (kind == kube::kServices.kind) {
    const Json& spec = wanted.at("spec");
    for (const char* key : {"type", "selector", "ports", "publishNotReadyAddresses",
                            "internalTrafficPolicy", "externalName"})
      CopyField(spec, key, &target["spec"]);
    if (spec.contains("clusterIP")) CopyField(spec, "clusterIP", &target["spec"]);
  } else if (!live.contains("immutable") || !wanted.contains("immutable")) {
    for (const char* key : {"spec", "data", "binaryData", "automountServiceAccountToken"})
      CopyField(wanted, key, &target);
  }
  return MergePatchBetween(live, target);
}

}  // namespace etalon::controller
