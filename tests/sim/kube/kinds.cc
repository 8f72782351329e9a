#include "sim/kube/kinds.h"

#include <algorithm>

#include "common/check.h"

namespace etalon::sim {

namespace {
constexpr Kind kKinds[] = {
    {kube::kPods, true, true},
    {kube::kServices, true, false},
    {kube::kServiceAccounts, false, false},
    {kube::kConfigMaps, false, false},
    {kube::kClaims, true, false},
    {kube::kNodes, true, false},
    {kube::kStatefulSets, true, true},
    {kube::kDeployments, true, true},
    {kReplicaSets, true, true},
    {kube::kDisruptionBudgets, true, true},
    {kube::kLeases, false, false},
    {kube::kEvents, false, false},
    {kube::kCollections, true, true},
    {kube::kSecrets, false, false},
    {kube::kJobs, true, true},
    {kube::kCronJobs, true, true},
    {kube::kBackups, true, true},
};
}  // namespace

std::string Kind::Name() const {
  std::string name(resource.plural);
  return resource.group.empty() ? name : name + "." + std::string(resource.group);
}

std::span<const Kind> AllKinds() { return kKinds; }

const Kind* FindKind(std::string_view group, std::string_view version, std::string_view plural) {
  const auto* const kind = std::find_if(std::begin(kKinds), std::end(kKinds), [&](const Kind& k) {
    return k.resource.group == group && k.resource.version == version &&
           k.resource.plural == plural;
  });
  return kind == std::end(kKinds) ? nullptr : kind;
}

const Kind& KindOf(const kube::Resource& resource) {
  const Kind* const kind = FindKind(resource.group, resource.version, resource.plural);
  ETALON_CHECK(kind != nullptr, "a kind that the simulated API server does not know");
  return *kind;
}

const Json& At(const Json& json, std::initializer_list<const char*> path) {
  static const Json null;
  const Json* at = &json;
  for (const char* const name : path) {
    if (!at->is_object()) return null;
    const auto it = at->find(name);
    if (it == at->end()) return null;
    at = &*it;
  }
  return *at;
}

bool IsDeleting(const Json& object) {
  return !At(object, {"metadata", "deletionTimestamp"}).is_null();
}

Json OwnerReference(const Json& owner) {
  return {{"apiVersion", owner.at("apiVersion")},
          {"kind", owner.at("kind")},
          {"name", owner.at("metadata").at("name")},
          {"uid", owner.at("metadata").at("uid")},
          {"controller", true},
          {"blockOwnerDeletion", true}};
}

const Json& ControllerOf(const Json& object) {
  static const Json null;
  for (const Json& owner : At(object, {"metadata", "ownerReferences"})) {
    if (At(owner, {"controller"}) == true) return owner;
  }
  return null;
}

}  // namespace etalon::sim
