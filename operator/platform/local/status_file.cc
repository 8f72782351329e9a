#include "operator/platform/local/status_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/plan/archive.h"
#include "operator/plan/changes.h"

namespace etalon::controller {

namespace {
using nlohmann::ordered_json;

// The report is about the last accepted manifest, which is not the one that the user waits for.
std::vector<Condition> WithManifestVerdict(std::vector<Condition> conditions,
                                           const StatusContext& context) {
  for (const auto& [type, status] : {std::pair("Ready", ConditionStatus::kFalse),
                                     std::pair("Stalled", ConditionStatus::kTrue)}) {
    auto found = std::ranges::find(conditions, std::string(type), &Condition::type);
    if (!context.manifest_errors.empty()) {
      if (found == conditions.end()) found = conditions.emplace(found);
      *found = {type, status, "InvalidSpec",
                fmt::format("{}", fmt::join(context.manifest_errors, "; ")), context.verdict_since};
    } else if (found != conditions.end() && found->status != status) {
      found->since = std::max(found->since, context.verdict_since);
    }
  }
  return conditions;
}

}  // namespace

std::string StatusJson(const Report& report, const StatusContext& context) {
  const auto time = [&](SteadyTime t) {
    return context.unix_millis_of_zero +
           std::chrono::duration_cast<std::chrono::milliseconds>(t.time_since_epoch()).count();
  };
  ordered_json out = {{"name", context.collection_name},
                      {"collectionID", ToHex(context.collection.value())},
                      {"manifest", context.manifest},
                      {"manifestErrors", context.manifest_errors},
                      {"manifestChecksum", context.manifest_checksum},
                      {"topologyVersion", report.topology_version},
                      {"settingsVersion", report.settings_version},
                      {"routingModulus", report.modulus},
                      {"readyRouters", report.ready_routers}};
  if (report.format != 0) out["format"] = report.format;
  if (report.supported_format != 0) out["supportedFormat"] = report.supported_format;
  if (report.functions_version != 0) out["functionsVersion"] = report.functions_version;
  const Condition* resharding = report.Find("Resharding");
  if (report.moves && resharding != nullptr && resharding->status == ConditionStatus::kTrue) {
    out["resharding"] = {{"planned", report.moves->planned},
                         {"moved", report.moves->moved},
                         {"remaining", report.moves->remaining}};
    if (const std::optional<MoveSpeed>& speed = report.moves->speed) {
      ordered_json& moves = out["resharding"];
      moves["bytesPerSecond"] = speed->bytes_per_second;
      moves["limit"] = speed->limit;
      if (!speed->limited_by.empty()) moves["limitedBy"] = speed->limited_by;
      if (speed->millis_left) moves["remainingSeconds"] = *speed->millis_left / 1000;
    }
  }
  out["conditions"] = ordered_json::array();
  for (const Condition& c : WithManifestVerdict(report.conditions, context)) {
    out["conditions"].push_back({{"type", c.type},
                                 {"status", StatusName(c.status)},
                                 {"reason", c.reason},
                                 {"message", c.message},
                                 {"sinceUnixMillis", time(c.since)}});
  }
  out["waits"] = ordered_json::array();
  for (const Wait& w : report.waits) {
    out["waits"].push_back(
        {{"what", w.what}, {"left", w.left}, {"next", w.next}, {"sinceUnixMillis", time(w.since)}});
  }
  out["shards"] = ordered_json::array();
  for (const ShardReport& s : report.shards) {
    ordered_json shard = {{"name", s.name},
                          {"uid", ToHex(s.uid.value())},
                          {"state", s.state},
                          {"leader", s.leader},
                          {"term", s.term},
                          {"replicas", s.replicas},
                          {"readyReplicas", s.ready_replicas},
                          {"weight", s.weight}};
    // What is unknown is absent; a disbalance may be infinite, which JSON has no number for.
    if (s.buckets) shard["buckets"] = *s.buckets;
    if (s.etalon) shard["etalon"] = *s.etalon;
    if (s.disbalance_percent && std::isfinite(*s.disbalance_percent))
      shard["disbalancePercent"] = *s.disbalance_percent;
    if (s.disbalance_percent && !std::isfinite(*s.disbalance_percent))
      shard["disbalancePercent"] = "inf";
    if (s.bytes) shard["bytes"] = *s.bytes;
    out["shards"].push_back(std::move(shard));
  }
  for (const SpaceReport& space : report.spaces) {
    ordered_json entry = {{"name", space.name}, {"state", space.state}};
    if (space.delete_at) entry["deleteUnixMillis"] = time(*space.delete_at);
    out["spaces"].push_back(std::move(entry));
  }
  if (report.changes) out["changes"] = ChangesJson(*report.changes);
  if (report.archive) out["archive"] = ArchiveJson(*report.archive);
  // Messages quote file names, which need not be UTF-8.
  return out.dump(2, ' ', false, ordered_json::error_handler_t::replace) + "\n";
}

std::string EndpointsJson(const std::string& collection_name, CollectionId collection,
                          const std::vector<Endpoint>& endpoints) {
  ordered_json out = {{"name", collection_name}, {"collectionID", ToHex(collection.value())}};
  out["routers"] = ordered_json::array();
  out["storages"] = ordered_json::array();
  for (const Endpoint& e : endpoints) {
    ordered_json one = {{"name", e.name}, {"address", e.address}, {"zone", e.zone}, {"pid", e.pid}};
    if (!e.shard.empty()) one["shard"] = e.shard;
    out[e.shard.empty() ? "routers" : "storages"].push_back(std::move(one));
  }
  return out.dump(2) + "\n";
}

}  // namespace etalon::controller
