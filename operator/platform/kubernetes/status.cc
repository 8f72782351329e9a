#include "operator/platform/kubernetes/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "operator/metrics/progress.h"
#include "operator/plan/archive.h"
#include "operator/plan/changes.h"
#include "operator/plan/restore_damage.h"
#include "operator/resources/labels.h"

namespace etalon::controller {
namespace {

using Json = nlohmann::json;

constexpr char kFunctionsReady[] = "FunctionsReady";
constexpr std::size_t kMaxMessage = 1024;  // of an event's note
// At rest sizes still waver a little; nobody is told of less.
constexpr std::uint64_t kByteSteps = 16u << 20;

std::string Cut(const std::string& text) {
  // A character that is cut in two becomes a replacement character of three bytes.
  return text.size() <= kMaxMessage ? text : text.substr(0, kMaxMessage - 6) + "...";
}

std::string Time(const StatusInput& input, SteadyTime when) {
  return kube::TimeText(input.wall_of_zero + std::chrono::duration_cast<std::chrono::microseconds>(
                                                 when.time_since_epoch()));
}

// What is unknown is absent.
template <class T>
Json OrNull(const T& value) {
  return value == T() ? Json() : Json(value);
}

double Rounded(double value) { return std::round(value * 100) / 100; }

Json DisbalanceText(std::optional<double> percent) {
  if (!percent) return nullptr;
  return std::isfinite(*percent) ? fmt::format("{:.1f}%", *percent) : "inf";
}

Json ShardStatus(const ShardReport& shard) {
  Json out = {{"name", shard.name},       {"uid", ToHex(shard.uid.value())},
              {"state", shard.state},     {"leader", shard.leader},
              {"term", shard.term},       {"readyReplicas", shard.ready_replicas},
              {"sending", shard.sending}, {"receiving", shard.receiving},
              {"garbage", shard.garbage}};
  if (shard.buckets) out["buckets"] = *shard.buckets;
  if (shard.etalon) out["etalon"] = Rounded(*shard.etalon);
  if (shard.disbalance_percent && std::isfinite(*shard.disbalance_percent))
    out["disbalancePercent"] = Rounded(*shard.disbalance_percent);
  if (shard.bytes) out["bytes"] = (*shard.bytes + kByteSteps - 1) / kByteSteps * kByteSteps;
  return out;
}

Json SpacesStatus(const Report& report, const StatusInput& input) {
  Json out;
  for (const SpaceReport& space : report.spaces) {
    Json entry = {{"name", space.name}, {"state", space.state}};
    if (space.delete_at) entry["deleteTime"] = Time(input, *space.delete_at);
    out.push_back(std::move(entry));
  }
  return out;
}

Json ChangesStatus(const Report& report) {
  if (!report.changes) return nullptr;
  Json out = ChangesJson(*report.changes);
  out.emplace("spanSeconds", nullptr);  // In a merge patch, this removes an outdated value.
  return out;
}

Json ArchiveStatus(const Report& report) {
  if (!report.archive) return nullptr;
  Json out = ArchiveJson(*report.archive);
  for (const char* key : {"window", "hasBase", "archivedUntil"}) out.emplace(key, nullptr);
  return out;
}

// As it is written, if a condition of this type and status is.
std::string Since(const StatusInput& input, const Condition& condition) {
  const Json written = input.written.value("conditions", Json::array());
  for (const Json& c : written) {
    if (c.value("type", "") == condition.type &&
        c.value("status", "") == StatusName(condition.status)) {
      return c.value("lastTransitionTime", "");
    }
  }
  return Time(input, condition.since);
}

Json ConditionJson(const Condition& c, const StatusInput& input) {
  return {{"type", c.type},
          {"status", StatusName(c.status)},
          {"observedGeneration", input.generation},
          {"lastTransitionTime", Since(input, c)},
          {"reason", c.reason},
          {"message", c.message}};
}

// A new operator has no previous report, and the shards that knew of the damage may be gone.
void KeepDamageList(const Json& restored, Json* conditions) {
  const std::string previous = restored.value("message", "");
  for (Json& condition : *conditions) {
    if (condition["type"] != "Restored") continue;
    condition["message"] = WithLongerDamageList(condition.value("message", ""), previous);
    return;
  }
  if (!WithLongerDamageList("", previous).empty()) conditions->push_back(restored);
}

Json Conditions(const Report& report, const StatusInput& input) {
  Json out = Json::array();
  for (const Condition& c : report.conditions) out.push_back(ConditionJson(c, input));
  for (const Json& written : input.written.value("conditions", Json::array())) {
    if (written.value("type", "") == "Restored") KeepDamageList(written, &out);
  }
  return out;
}

Json Resharding(const Report& report, const StatusInput& input) {
  const Condition* condition = report.Find("Resharding");
  if (condition == nullptr || condition->status != ConditionStatus::kTrue) return nullptr;
  Json out = {{"planID", fmt::format("settings-{}", report.settings_version)},
              {"step", condition->reason},
              {"startTime", Since(input, *condition)},
              {"message", condition->message}};
  const MovesReport moves = report.moves.value_or(MovesReport());
  const Json counts = {
      {"planned", moves.planned},  {"moved", moves.moved},
      {"failed", moves.failed},    {"remaining", moves.remaining},
      {"bytesMoved", moves.bytes}, {"lastProgressTime", Time(input, moves.progress)}};
  // The status is written as a merge patch, in which only null removes an outdated count.
  const bool known = RemainingBuckets(report).has_value();
  for (const auto& [key, value] : counts.items()) out[key] = known ? value : Json();
  const std::optional<MoveSpeed>& speed = moves.speed;
  out["bytesPerSecond"] = speed ? Json(speed->bytes_per_second) : Json();
  out["limit"] = speed ? Json(speed->limit) : Json();
  out["limitedBy"] = speed && !speed->limited_by.empty() ? Json(speed->limited_by) : Json();
  out["remainingSeconds"] = speed && speed->millis_left ? Json(*speed->millis_left / 1000) : Json();
  return out;
}

std::string ServiceAddress(const std::string& service, const StatusInput& input) {
  return fmt::format("{}.{}.svc.{}:{}", service, input.meta.ns, input.cluster_domain, kGrpcPort);
}

std::string ToldOf(const std::string& type, std::string_view status, const std::string& message) {
  return type == kFunctionsReady ? fmt::format("{}: {}", status, message) : std::string(status);
}

// Of FunctionsReady only outcomes are events, not the steps towards them.
bool IsEvent(const Condition& condition, const Told& before) {
  const auto was = before.find(condition.type);
  if (was != before.end() &&
      was->second == ToldOf(condition.type, StatusName(condition.status), condition.message)) {
    return false;
  }
  if (condition.type == kFunctionsReady) {
    return condition.status != ConditionStatus::kUnknown && condition.reason != "RollingOut" &&
           condition.reason != "Paused";
  }
  // The first value of a condition is news unless it is the usual one.
  const bool usually_true = condition.type == "ReplicasSpread";
  return was != before.end() || (condition.status == ConditionStatus::kTrue) != usually_true;
}

}  // namespace

Json StatusOf(const Report& report, const StatusInput& input) {
  std::uint32_t staying = 0;
  std::uint32_t serving = 0;
  Json shards = Json::array();
  for (const ShardReport& shard : report.shards) {
    shards.push_back(ShardStatus(shard));
    const bool stays =
        shard.state != "Draining" && shard.state != "Retired" && shard.state != "Removed";
    staying += stays;
    serving += stays && !shard.leader.empty();
  }
  const std::uint32_t wanted = input.spec == nullptr ? 0 : input.spec->shard_num;
  Json out = {
      {"observedGeneration", input.generation},
      {"collectionID", input.collection ? Json(ToHex(input.collection.value())) : Json()},
      {"version", OrNull(report.version)},
      {"format", OrNull(report.format)},
      {"supportedFormat", OrNull(report.supported_format)},
      {"functionsVersion", OrNull(report.functions_version)},
      {"volumeSize", OrNull(input.volume_size)},
      {"shardNum", staying},
      {"readyShards", serving},
      {"servingShards", fmt::format("{}/{}", serving, wanted)},
      {"disbalance", DisbalanceText(report.disbalance_percent)},
      {"routingModulus", report.modulus},
      {"topologyVersion", report.topology_version},
      // One pod a shard, so that a HorizontalPodAutoscaler counts shards.
      {"selector",
       fmt::format("{}={},apps.kubernetes.io/pod-index=0", kCollectionLabel, input.meta.name)},
      {"shards", std::move(shards)},
      {"spaces", SpacesStatus(report, input)},
      {"changes", ChangesStatus(report)},
      {"archive", ArchiveStatus(report)},
      {"routers",
       {{"replicas", report.wanted_routers},
        {"readyReplicas", report.ready_routers},
        {"topologyVersion", OrNull(report.routers_topology)},
        {"address", ServiceAddress(RouterServiceName(input.meta.name), input)},
        {"headlessAddress", ServiceAddress(HeadlessRouterServiceName(input.meta.name), input)}}},
      {"resharding", Resharding(report, input)},
      {"conditions", Conditions(report, input)}};
  if (!input.errors.empty() || !input.identity_failure.ok()) {
    const bool conflict = input.identity_failure.code() == Code::kAlreadyExists;
    const char* const reason = !input.errors.empty() ? "InvalidSpec"
                               : conflict            ? "Conflict"
                                                     : "Failing";
    std::string all = input.identity_failure.message();
    for (const std::string& error : input.errors) all += (all.empty() ? "" : "; ") + error;
    for (const auto& [type, status] : {std::pair("Ready", ConditionStatus::kFalse),
                                       std::pair("Stalled", ConditionStatus::kTrue)}) {
      const Json refused = ConditionJson({type, status, reason, all, input.now}, input);
      auto& conditions = out["conditions"];
      const auto there = std::find_if(conditions.begin(), conditions.end(),
                                      [&](const Json& c) { return c["type"] == refused["type"]; });
      if (there == conditions.end()) {
        conditions.push_back(refused);
      } else {
        *there = refused;
      }
    }
  }
  return out;
}

Told ToldIn(const Json& status) {
  Told out;
  const auto conditions = status.find("conditions");
  if (conditions == status.end()) return out;
  for (const Json& condition : *conditions) {
    const std::string type = condition.value("type", "");
    out[type] = ToldOf(type, condition.value("status", ""), condition.value("message", ""));
  }
  return out;
}

Told ToldBy(const Report& report) {
  Told out;
  for (const Condition& condition : report.conditions)
    out[condition.type] = ToldOf(condition.type, StatusName(condition.status), condition.message);
  return out;
}

Json EventObject(const Event& event, const kube::Meta& meta, std::chrono::microseconds wall,
                 std::uint64_t number, const std::string& reporter) {
  return {{"apiVersion", "events.k8s.io/v1"},
          {"kind", "Event"},
          {"metadata",
           {{"name", fmt::format("{}.{:x}{}", meta.name, wall.count(), number)},
            {"namespace", meta.ns}}},
          {"eventTime", kube::MicroTimeText(wall)},
          {"reportingController", "etalon.dev/operator"},
          {"reportingInstance", reporter},
          {"action", event.action},
          {"reason", event.reason},
          {"type", event.warning ? "Warning" : "Normal"},
          {"note", Cut(event.note)},
          {"regarding",
           {{"apiVersion", ApiVersion(kube::kCollections)},
            {"kind", kube::kCollections.kind},
            {"name", meta.name},
            {"namespace", meta.ns},
            {"uid", meta.uid}}}};
}

std::vector<Event> EventsOf(const Told& before, const Report& now) {
  struct Watched {
    const char* type;
    ConditionStatus bad;  // the status that is a warning
  };
  constexpr std::array<Watched, 11> kWatched = {{{"Ready", ConditionStatus::kUnknown},  // none
                                                 {"Archiving", ConditionStatus::kFalse},
                                                 {"Available", ConditionStatus::kFalse},
                                                 {"Damaged", ConditionStatus::kTrue},
                                                 {kFunctionsReady, ConditionStatus::kFalse},
                                                 {"ReplicasSpread", ConditionStatus::kFalse},
                                                 {"Resharding", ConditionStatus::kUnknown},
                                                 {"Restored", ConditionStatus::kFalse},
                                                 {"ScaleDownBlocked", ConditionStatus::kTrue},
                                                 {"Secure", ConditionStatus::kFalse},
                                                 {"Stalled", ConditionStatus::kTrue}}};
  std::vector<Event> out;
  for (const Watched& watched : kWatched) {
    const Condition* is = now.Find(watched.type);
    if (is == nullptr || !IsEvent(*is, before)) continue;
    const std::string message = is->message.empty() ? is->reason : is->message;
    out.push_back({watched.type, is->reason,
                   fmt::format("{} is {}: {}", watched.type, StatusName(is->status), message),
                   is->status == watched.bad});
  }
  return out;
}

}  // namespace etalon::controller
