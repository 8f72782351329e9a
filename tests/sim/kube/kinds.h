// The kinds of objects that the simulated API server knows, and what the rest of sim/kube/ needs to
// read objects.
#pragma once

#include <initializer_list>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>

#include "kube/api/json.h"
#include "kube/api/resource.h"

namespace etalon::sim {

using Json = nlohmann::json;
using kube::kReplicaSets;
using kube::ObjectKey;
using kube::TextAt;

struct Kind {
  kube::Resource resource;
  bool has_status;      // /status is written by itself
  bool has_generation;  // metadata.generation counts the changes of the spec

  std::string Name() const;  // as messages have it: "statefulsets.apps"
};

std::span<const Kind> AllKinds();
// Null if there is none.
const Kind* FindKind(std::string_view group, std::string_view version, std::string_view plural);
// Ends the process if there is none: a kind that is new to the operator belongs into the table.
const Kind& KindOf(const kube::Resource& resource);

// What is at the end of the path, or null.
const Json& At(const Json& json, std::initializer_list<const char*> path);
bool IsDeleting(const Json& object);
inline bool IsFailed(const Json& pod) { return TextAt(pod, {"status", "phase"}) == "Failed"; }
// An element for the ownerReferences of what `owner` controls.
Json OwnerReference(const Json& owner);
// The reference to the controller among the owners, or null.
const Json& ControllerOf(const Json& object);

}  // namespace etalon::sim
