// The objects of a collection on Kubernetes, as they are applied. Pure: the same input gives the
// same text. testdata/ has examples, whole.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "common/ids.h"
#include "operator/plan/observed.h"
#include "operator/resources/labels.h"

namespace etalon::controller {

struct ResourceOptions {
  std::string image_prefix = "etalon/";  // before "etalon-storage:0.2.0", unless the spec names one
  std::string cluster_domain = "cluster.local";
};

// Which ShardedCollection objects belong to.
struct OwnerRef {
  std::string ns;
  std::string name;
  std::string uid;
  CollectionId collection;
  ResourceOptions options;
  std::int64_t generation = 0;  // of the spec
  CollectionId adopt;           // the ID under which it may take over what a predecessor left
  bool owns_volumes = false;    // `collection` was generated for it, or its adoption is complete
};

// A ShardedCollection as the API server has it: defaults are filled in.
struct Owner : OwnerRef {
  nlohmann::json spec;
  // The spec.version that the collection had when it was taken over from an operator without
  // default resources and voter readiness. Its pods stay as they were while it has that version,
  // so that upgrading the operator restarts nothing.
  std::string old_defaults_version = kNoVersion;
  // Pods mount their Secret. This lags behind spec.security, in both directions.
  bool secured = false;
};

using Json = nlohmann::json;

Json StorageService(const Owner& owner);
Json RouterService(const Owner& owner);
// Resolves to the ready routers, for clients that balance their calls themselves.
Json HeadlessRouterService(const Owner& owner);
Json StorageAccount(const Owner& owner);  // one for all pods of the collection; no token
// False if the spec names another ServiceAccount for "storage" or "router".
bool UsesOwnAccount(const Owner& owner, const char* section);
// None for a single replica: it would keep its node from ever being drained. `replicas` is the size
// of the StatefulSet, which differs from the spec while members change.
bool NeedsBudget(const Owner& owner, std::uint32_t replicas);
Json StorageBudget(const Owner& owner, const std::string& shard, ShardUid uid,
                   std::uint32_t replicas);
Json RouterBudget(const Owner& owner);
Json StorageSet(const Owner& owner, const std::string& shard, ShardUid uid, std::uint32_t replicas);
Json RouterDeployment(const Owner& owner, const RouterFleet& fleet);
bool IsAutoscaled(const Owner& owner);  // someone else sets the number of routers
Json ClaimSpec(const Json& spec);       // of each replica's claim
// A message for each setting that the CRD accepts and that no object reflects.
std::vector<std::string> IneffectiveSettings(const Owner& owner);
// A ConfigMap that holds one record; immutable unless `what` is "identity". Here and in Newest, a
// text that would bring the object near the limit of 1 MiB is stored as gzip.
Json Record(const OwnerRef& owner, const std::string& name, const std::string& what,
            const std::string& text);
// The ConfigMap with the newest topology, as its record has it: for storages that start with a new
// disk, and, as endpoints.json, for etalonctl.
Json Newest(const Owner& owner, const std::string& topology);
// A Secret without data. Its intent digest must not depend on what it holds.
Json Secret(const OwnerRef& owner, const std::string& name);

// The label of nodes that names their zone.
std::string ZoneKey(const Owner& owner);
// As the topology names it: "orders-shard-0-1.orders-storages.shop.svc.cluster.local:7100".
std::string StorageAddress(const OwnerRef& owner, const std::string& replica);
// Key of the text in the ConfigMap of a record.
inline constexpr char kRecordKey[] = "record.json";

// The digest that an object was given when it was built.
const std::string& IntentOf(const Json& object);

}  // namespace etalon::controller
