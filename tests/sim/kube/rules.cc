#include "sim/kube/rules.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

namespace etalon::sim {

namespace {

struct Changeable {
  std::set<std::string_view> fields;  // of the spec
  std::string why;
};

// Kinds of which most of the spec stays as it was created.
const std::map<std::string_view, Changeable>& Rules() {
  static const std::map<std::string_view, Changeable> rules = {
      {"statefulsets",
       {{"replicas", "ordinals", "template", "updateStrategy", "revisionHistoryLimit",
         "persistentVolumeClaimRetentionPolicy", "minReadySeconds"},
        "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', "
        "'ordinals', "
        "'template', 'updateStrategy', 'revisionHistoryLimit', "
        "'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"}},
      {"persistentvolumeclaims",
       {{"resources", "volumeAttributesClassName", "volumeName"},
        "spec: Forbidden: spec is immutable after creation except resources.requests and "
        "volumeAttributesClassName for bound claims"}},
      {"pods",
       {{"nodeName", "tolerations", "activeDeadlineSeconds"},
        "spec: Forbidden: pod updates may not change fields other than `spec.tolerations`, ..."}},
  };
  return rules;
}

}  // namespace

std::string WhyInvalid(const Kind& kind, const Json& before, const Json& after) {
  const std::string_view plural = kind.resource.plural;
  if (plural == "configmaps" && At(before, {"immutable"}) == true) {
    for (const char* const field : {"immutable", "data", "binaryData"}) {
      if (At(before, {field}) == At(after, {field})) continue;
      return std::string(field) + ": Forbidden: field is immutable when `immutable` is set";
    }
  }
  if (plural == "deployments" &&
      At(before, {"spec", "selector"}) != At(after, {"spec", "selector"})) {
    return "spec.selector: Invalid value: field is immutable";
  }
  if (const auto rule = Rules().find(plural); rule != Rules().end()) {
    Json old_spec = At(before, {"spec"});
    Json new_spec = At(after, {"spec"});
    for (const std::string_view field : rule->second.fields) {
      if (old_spec.is_object()) old_spec.erase(std::string(field));
      if (new_spec.is_object()) new_spec.erase(std::string(field));
    }
    if (old_spec != new_spec) return rule->second.why;
  }
  return {};
}

std::string WhyOverQuota(const Json& pod, const Objects& pods, std::size_t most) {
  for (const char* const list : {"initContainers", "containers"}) {
    for (const Json& container : At(pod, {"spec", list})) {
      for (const char* const kind : {"requests", "limits"}) {
        for (const char* const resource : {"cpu", "memory"}) {
          if (At(container, {"resources", kind, resource}).is_null())
            return std::string("failed quota: must specify ") + kind + "." + resource;
        }
      }
    }
  }
  const auto counted = std::count_if(pods.begin(), pods.end(),
                                     [](const auto& one) { return !IsFailed(*one.second); });
  return static_cast<std::size_t>(counted) < most ? "" : "exceeded quota: pods";
}

}  // namespace etalon::sim
