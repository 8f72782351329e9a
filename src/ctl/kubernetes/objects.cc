#include "ctl/kubernetes/objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <tuple>
#include <utility>

#include "operator/plan/names.h"
#include "operator/resources/labels.h"

namespace etalon::ctl {
namespace {

// An absent member is an empty object, which can also be iterated like an empty array.
const nlohmann::json& MemberOf(const nlohmann::json& object, const char* key) {
  static const nlohmann::json kAbsent = nlohmann::json::object();
  const auto found = object.find(key);
  return found == object.end() || found->is_null() ? kAbsent : *found;
}

std::string PodAddress(const std::string& name, const std::string& ip) {
  if (ip.empty()) return "pod/" + name;
  const bool v6 = ip.find(':') != std::string::npos;
  return fmt::format("{}:{}", v6 ? "[" + ip + "]" : ip, controller::kGrpcPort);
}

bool IsPodReady(const nlohmann::json& status) {
  for (const auto& condition : MemberOf(status, "conditions")) {
    if (condition.value("type", "") == "Ready") return condition.value("status", "") == "True";
  }
  return false;
}

std::int64_t UnixMillisOf(const std::string& rfc3339) {
  std::tm time{};
  if (::strptime(rfc3339.c_str(), "%Y-%m-%dT%H:%M:%SZ", &time) == nullptr) return 0;
  return std::int64_t{::timegm(&time)} * 1000;
}

}  // namespace

std::vector<Pod> PodsOfList(const nlohmann::json& list) {
  std::vector<Pod> pods;
  for (const auto& item : MemberOf(list, "items")) {
    const auto& metadata = MemberOf(item, "metadata");
    const auto& labels = MemberOf(metadata, "labels");
    const auto& status = MemberOf(item, "status");
    const std::string phase = status.value("phase", "");
    const std::string component = labels.value(controller::kComponentLabel, "");
    const std::string shard = labels.value(controller::kShardLabel, "");
    const bool ours =
        component == (shard.empty() ? controller::kRouterComponent : controller::kStorageComponent);
    if (!ours || phase == "Failed" || phase == "Succeeded") continue;
    const std::string name = metadata.value("name", "");
    pods.push_back({.name = name,
                    .shard = shard,
                    .address = PodAddress(name, status.value("podIP", "")),
                    .running = phase == "Running",
                    .ready = IsPodReady(status),
                    .terminating = metadata.contains("deletionTimestamp"),
                    .created = metadata.value("creationTimestamp", "")});
  }
  return pods;
}

std::vector<Pod> StoragePods(const nlohmann::json& collection, const std::vector<Pod>& pods) {
  const std::string owner = MemberOf(collection, "metadata").value("name", "");
  const std::uint32_t replicas = MemberOf(collection, "spec").value("replicasPerShard", 1U);
  std::map<std::string, Pod> by_name;
  std::set<std::string> shards;
  for (const auto& entry : MemberOf(MemberOf(collection, "status"), "shards")) {
    const std::string shard = entry.value("name", "");
    if (entry.value("state", "") == "Removed") continue;
    shards.insert(shard);
    for (std::uint32_t ordinal = 0; ordinal < replicas; ++ordinal) {
      const std::string name = controller::ReplicaName(owner, shard, ordinal);
      by_name[name] = {.name = name, .shard = shard, .address = PodAddress(name, "")};
    }
  }
  for (const Pod& pod : pods) {
    if (!pod.shard.empty() && (!pod.terminating || shards.contains(pod.shard)))
      by_name[pod.name] = pod;
  }
  std::vector<Pod> storages;
  storages.reserve(by_name.size());
  for (auto& [name, pod] : by_name) storages.push_back(std::move(pod));
  return storages;
}

std::vector<std::string> RoutersByPreference(std::vector<Pod> pods, const std::string& failed) {
  // A rolling update replaces the newest pod last.
  const auto rank = [&](const Pod& pod) {
    return std::tuple(pod.name != failed, !pod.terminating, pod.ready, pod.created);
  };
  std::stable_sort(pods.begin(), pods.end(),
                   [&](const Pod& a, const Pod& b) { return rank(a) > rank(b); });
  std::vector<std::string> names;
  for (const Pod& pod : pods) {
    if (pod.shard.empty() && pod.running) names.push_back(pod.name);
  }
  return names;
}

nlohmann::json OperatorStatusOf(const nlohmann::json& collection) {
  nlohmann::json status = MemberOf(collection, "status");
  const auto generation = MemberOf(collection, "metadata").value("generation", std::int64_t{0});
  const bool stale = status.value("observedGeneration", std::int64_t{0}) < generation;
  if (!status.contains("conditions"))
    status["conditions"] = nlohmann::json::array({{{"type", "Ready"}, {"status", "Unknown"}}});
  for (auto& condition : status["conditions"]) {
    condition["sinceUnixMillis"] = UnixMillisOf(condition.value("lastTransitionTime", ""));
    if (!stale || condition.value("type", "") != "Ready") continue;
    condition["status"] = "Unknown";
    condition["reason"] = "SpecNotObserved";
    condition["message"] =
        fmt::format("the operator has not yet observed generation {} of the spec", generation);
  }
  return status;
}

}  // namespace etalon::ctl
