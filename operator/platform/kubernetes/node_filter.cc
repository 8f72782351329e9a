#include "operator/platform/kubernetes/node_filter.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>

#include "kube/api/json.h"

namespace etalon::controller {
namespace {

// Null if the path does not exist.
const nlohmann::json& PodField(const nlohmann::json& from,
                               std::initializer_list<const char*> path) {
  static const nlohmann::json absent;
  const nlohmann::json* value = &from;
  for (const char* name : path) {
    const auto found = value->find(name);
    if (found == value->end()) return absent;
    value = &*found;
  }
  return *value;
}

std::optional<std::string> NodeLabel(const kube::Node& node, const std::string& key) {
  const auto labels = node.meta.labels.WithPrefix(key);
  const auto found = labels.find(key);
  return found == labels.end() ? std::nullopt : std::optional(found->second);
}

bool MeetsRequirement(const std::optional<std::string>& value, const nlohmann::json& requirement) {
  const std::string& relation = kube::TextAt(requirement, {"operator"});
  const nlohmann::json& values = PodField(requirement, {"values"});
  const bool listed = value && std::find(values.begin(), values.end(), *value) != values.end();
  if (relation == "In" || relation == "NotIn") return listed == (relation == "In");
  if (relation == "Exists" || relation == "DoesNotExist")
    return value.has_value() == (relation == "Exists");
  std::int64_t number = 0;
  std::int64_t limit = 0;
  if (!value || values.empty() || !absl::SimpleAtoi(*value, &number) ||
      !absl::SimpleAtoi(kube::TextAt(values.front(), {}), &limit)) {
    return false;
  }
  return relation == "Gt" ? number > limit : relation == "Lt" && number < limit;
}

// The only field that a term can name is the node's name.
bool MatchesTerm(const kube::Node& node, const nlohmann::json& term) {
  const nlohmann::json& labels = PodField(term, {"matchExpressions"});
  const nlohmann::json& fields = PodField(term, {"matchFields"});
  for (const nlohmann::json& requirement : labels) {
    if (!MeetsRequirement(NodeLabel(node, kube::TextAt(requirement, {"key"})), requirement))
      return false;
  }
  for (const nlohmann::json& requirement : fields) {
    if (!MeetsRequirement(node.meta.name, requirement)) return false;
  }
  return !labels.empty() || !fields.empty();
}

bool IsTolerated(const kube::Node::Taint& taint, const nlohmann::json& tolerations) {
  return std::any_of(tolerations.begin(), tolerations.end(), [&](const nlohmann::json& one) {
    const auto allows = [&](const char* field, const std::string& text) {
      return kube::TextAt(one, {field}).empty() || kube::TextAt(one, {field}) == text;
    };
    return allows("effect", taint.effect) && allows("key", taint.key) &&
           (kube::TextAt(one, {"operator"}) == "Exists" ||
            kube::TextAt(one, {"value"}) == taint.value);
  });
}

}  // namespace

bool TakesPod(const kube::Node& node, const nlohmann::json& pod) {
  if (!node.ready || node.unschedulable || node.meta.deleting) return false;
  for (const kube::Node::Taint& taint : node.taints) {
    if (taint.effect != "PreferNoSchedule" && !IsTolerated(taint, PodField(pod, {"tolerations"})))
      return false;
  }
  for (const auto& [key, value] : PodField(pod, {"nodeSelector"}).items()) {
    if (NodeLabel(node, key) != kube::TextAt(value, {})) return false;
  }
  const nlohmann::json& terms =
      PodField(pod, {"affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
                     "nodeSelectorTerms"});
  return terms.is_null() || std::any_of(terms.begin(), terms.end(),
                                        [&](const auto& term) { return MatchesTerm(node, term); });
}

}  // namespace etalon::controller
