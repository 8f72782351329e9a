// What the planner and the platform need to know about a collection's certificates.
#pragma once

#include <map>
#include <set>
#include <string>

#include "operator/plan/conditions.h"

namespace etalon::controller {

// "shard-0" -> {"orders-shard-0-0", ...}
using ReplicasByShard = std::map<std::string, std::set<std::string>>;

struct SecurityStatus {
  Condition condition;  // Secure
  // Why it is unknown how to reach or start processes. The planner changes nothing meanwhile.
  std::string blocker = {};
  bool stalled = false;  // The condition names a problem that only the user can solve.
  // Processes must run with their security directory. One that differs is outdated.
  bool mounted = false;
  std::set<std::string> ready_storages = {};  // The replicas whose files are stored.
  bool ready_routers = false;
  bool users_pending = false;  // A user's Secret is missing or may be out of date.
  CertificateExpiry expiry = {};

  bool MayStartStorage(const std::string& replica) const {
    return !mounted || ready_storages.contains(replica);
  }
  bool MayStartRouters() const { return !mounted || ready_routers; }
  bool operator==(const SecurityStatus&) const = default;
};

}  // namespace etalon::controller
