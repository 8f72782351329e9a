// Everything that the decisions about a collection's security depend on.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "etalon/v1/security.pb.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/security/secret_store.h"

namespace etalon::controller {

struct SecurityWish {
  std::string collection = {};
  std::string realm = {};
  std::optional<SecuritySpec> security = {};
  std::vector<UserSpec> users = {};
  bool paused = false;
  std::string address = {};  // For the users' Secrets. Empty: there is no router yet.
  std::string service_address = {};
  std::vector<std::string> router_dns_names = {};
  bool needs_root_ca = false;  // The selected programs reject a chain that ends at an intermediate.

  bool operator==(const SecurityWish&) const = default;
};

struct ProcessFacts {
  std::string shard = {};  // Empty for a router.
  bool running = false;    // Or not known to be down.
  bool secured = false;    // See Process::secured.
  bool too_old = false;    // Security.Info failed with UNIMPLEMENTED.
  Seen<v1::SecurityInfo> info = {};
};

struct SecurityFacts {
  std::int64_t now = 0;  // Unix seconds
  SecurityWish wish = {};
  std::optional<ReplicasByShard> replicas = {};  // nullopt: unknown
  bool processes_known = false;
  // Routers are being replaced, so some may run that `processes` does not list.
  bool routers_changing = false;
  std::map<std::string, ProcessFacts> processes = {};
  std::map<std::string, Seen<StoredSecret>> secrets = {};  // One that is not listed is unknown.

  // Null if it is unknown.
  const StoredSecret* Secret(const std::string& name) const {
    const auto found = secrets.find(name);
    return found == secrets.end() ? nullptr : found->second.get();
  }
  std::string WhyUnknown(const std::string& name) const {
    const auto found = secrets.find(name);
    return "the Secret " + name + " cannot be read" +
           (found == secrets.end() ? "" : ": " + found->second.why());
  }
  bool AnySecured() const {
    return std::ranges::any_of(processes, [](const auto& one) { return one.second.secured; });
  }
  // Only storages tell how a collection runs. Routers may be left from a deleted predecessor.
  template <class Predicate>
  bool AnyStorage(Predicate predicate) const {
    return std::ranges::any_of(processes, [&](const auto& one) {
      return !one.second.shard.empty() && std::invoke(predicate, one.second);
    });
  }
  bool NeedsRecord() const { return wish.security || AnyStorage(&ProcessFacts::secured); }
};

}  // namespace etalon::controller
