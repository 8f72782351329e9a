// What etalonctl reads from Kubernetes objects.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

namespace etalon::ctl {

struct Pod {
  std::string name;
  std::string shard;    // empty for a router
  std::string address;  // IP:PORT, or pod/NAME if it has no IP; for display
  bool running = false;
  bool ready = false;
  bool terminating = false;
  std::string created = {};  // RFC 3339
};

// The storages and routers in a list of pods, except those that have ended.
std::vector<Pod> PodsOfList(const nlohmann::json& list);

// The storages of `collection`, sorted by name. A replica without a pod is included as not running,
// so that no command overlooks a shard. The terminating pods of a removed shard are left out.
std::vector<Pod> StoragePods(const nlohmann::json& collection, const std::vector<Pod>& pods);

// The names of the running routers, the most promising first. The pod `failed` comes last.
std::vector<std::string> RoutersByPreference(std::vector<Pod> pods, const std::string& failed);

// The status of `collection` in the form of the local operator's status.json. Ready is Unknown
// while the status describes an older spec.
nlohmann::json OperatorStatusOf(const nlohmann::json& collection);

}  // namespace etalon::ctl
