#include "sim/operator/tampering.h"

#include <utility>

namespace etalon::sim {
namespace {

constexpr const char* kEdited = "edited-by-hand";
constexpr const char* kForeignMark = "example.com/foreign";

}  // namespace

Json ForeignObject(const kube::Resource& resource, const std::string& name, Disguise disguise) {
  Json out = {{"apiVersion", kube::ApiVersion(resource)},
              {"kind", resource.kind},
              {"metadata", {{"name", name}, {"namespace", KubeWorld::kNamespace}}}};
  out["metadata"]["annotations"][kForeignMark] = "true";
  if (disguise == Disguise::kOperatorLabels) {
    out["metadata"]["labels"] = {{controller::kManagedBy, controller::kOperatorName},
                                 {controller::kCollectionLabel, "orders"},
                                 {controller::kShardUidLabel, "abc"}};
  }
  if (resource.group == "apps") {
    out["spec"] = Json::parse(R"({"replicas": 0, "podManagementPolicy": "Parallel",
        "updateStrategy": {"type": "OnDelete"}, "selector": {"matchLabels": {"app": "shop"}},
        "template": {"metadata": {"labels": {"app": "shop"}}}})");
  } else if (resource.kind == kube::kClaims.kind) {
    out["spec"]["resources"]["requests"]["storage"] = "1Gi";
  }
  return out;
}

bool IsForeign(const Json& object) {
  return !At(object, {"metadata", "annotations", kForeignMark}).is_null();
}

std::vector<ChildName> ChildrenOf(const KubeWorld& kube, const std::string& collection) {
  std::vector<ChildName> out;
  for (const kube::Resource& resource :
       {kube::kConfigMaps, kube::kServices, kube::kServiceAccounts, kube::kDisruptionBudgets,
        kube::kStatefulSets, kube::kDeployments}) {
    for (const auto& [key, object] : kube.server.All(resource)) {
      const Json& labels = At(*object, {"metadata", "labels"});
      if (!IsForeign(*object) && TextAt(labels, {controller::kCollectionLabel}) == collection &&
          TextAt(labels, {controller::kManagedBy}) == controller::kOperatorName) {
        out.push_back({resource, key.name});
      }
    }
  }
  return out;
}

std::vector<Json> EditsOf(const kube::Resource& resource) {
  std::vector<Json> out;
  const auto set = [&out](const char* pointer, Json value) {
    out.emplace_back()[Json::json_pointer(pointer)] = std::move(value);
  };
  set("/metadata/labels/app.kubernetes.io~1managed-by", nullptr);
  set("/metadata/labels/etalon.dev~1collection", kEdited);
  set("/metadata/ownerReferences", nullptr);
  set("/metadata/annotations", nullptr);
  if (resource.kind == kube::kConfigMaps.kind) {
    set("/metadata/labels/etalon.dev~1record", kEdited);
    set("/data/record.json", "1234");  // the server rejects it for an immutable one
  } else if (resource.kind == kube::kServices.kind) {
    set("/spec/selector/app", kEdited);
  } else if (resource.kind == kube::kServiceAccounts.kind) {
    set("/automountServiceAccountToken", true);
  } else if (resource.kind == kube::kDisruptionBudgets.kind) {
    set("/spec/selector/matchLabels/app", kEdited);
  } else {
    set("/spec/template/spec/priorityClassName", kEdited);
  }
  if (resource.kind == kube::kStatefulSets.kind)
    set("/metadata/labels/etalon.dev~1shard-uid", kEdited);
  return out;
}

bool IsEdited(const Json& object) {
  return object.dump().find(kEdited) != std::string::npos ||
         At(object, {"metadata", "ownerReferences"}).empty() ||
         At(object, {"metadata", "annotations"}).empty() ||
         At(object, {"automountServiceAccountToken"}) == true ||
         At(object, {"data", controller::kRecordKey}) == "1234";
}

}  // namespace etalon::sim
