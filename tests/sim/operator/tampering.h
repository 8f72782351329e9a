// What other people do to a namespace that a collection lives in, for tests and scenarios.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/operator/kube_world.h"

namespace etalon::sim {

enum class Disguise : std::uint8_t { kNone, kOperatorLabels };  // those of the collection "orders"

// An object of another application. As a workload it has no pods.
Json ForeignObject(const kube::Resource& resource, const std::string& name, Disguise disguise);
bool IsForeign(const Json& object);

struct ChildName {
  kube::Resource resource;
  std::string name;
};
// The objects that the operator has created itself, and that its watches select.
std::vector<ChildName> ChildrenOf(const KubeWorld& kube, const std::string& collection);

// Merge patches that the operator must revert. None stops a running pod.
std::vector<Json> EditsOf(const kube::Resource& resource);
// Whether one of EditsOf is in place.
bool IsEdited(const Json& object);

}  // namespace etalon::sim
