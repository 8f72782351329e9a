#include "operator/manifest/ineffective_fields.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

namespace etalon::controller {
namespace {

using nlohmann::json;

// The rebalancer's lowest threshold when it balances bytes.
constexpr double kLeastBytesThresholdPercent = 10;

// Null if the field is absent. `path` has dots between its names.
const json& WrittenAt(const json& value, std::string_view path) {
  static const json absent;
  const std::size_t dot = path.find('.');
  const auto found = value.find(std::string(path.substr(0, dot)));
  if (found == value.end()) return absent;
  return dot == std::string_view::npos ? *found : WrittenAt(*found, path.substr(dot + 1));
}

bool SaysNothing(const json& value) {
  if (value.is_object()) return std::all_of(value.begin(), value.end(), SaysNothing);
  if (value.is_string()) return value.get_ref<const std::string&>().empty();
  return value.empty() || value == false;
}

void FindInRebalancing(const CollectionSpec& spec, std::vector<std::string>* out) {
  const RebalancingSpec& rebalancing = spec.rebalancing;
  if (!rebalancing.shard.empty() && rebalancing.mode != RebalancingMode::kManual) {
    out->emplace_back(
        "spec.rebalancing.shard has no effect unless spec.rebalancing.mode is Manual");
  }
  const double threshold = rebalancing.disbalance_threshold_percent;
  if (rebalancing.balance_by == BalanceBy::kBytes && threshold < kLeastBytesThresholdPercent &&
      threshold != RebalancingSpec().disbalance_threshold_percent) {
    out->push_back(
        fmt::format("spec.rebalancing.disbalanceThresholdPercent has no effect below {} while "
                    "balanceBy is Bytes",
                    kLeastBytesThresholdPercent));
  }
  for (const auto& [name, shard] : spec.shards) {
    const bool locked = shard.policy == ShardPolicy::kLocked;
    const bool draining = shard.policy == ShardPolicy::kDraining && shard.weight != 0;
    if (shard.weight == ShardOverride().weight || !(locked || draining)) continue;
    out->push_back(fmt::format("spec.shards: the weight of {} has no effect while it is {}", name,
                               locked ? "Locked" : "Draining"));
  }
}

void FindInUsers(const CollectionSpec& spec, std::vector<std::string>* out) {
  for (const UserSpec& user : spec.users) {
    const bool none =
        user.read.empty() && user.write.empty() && user.function.empty() && user.watch.empty();
    if (!user.admin || none) continue;
    out->push_back(fmt::format(
        "spec.users: the grants of {} have no effect, because admin allows everything", user.name));
  }
}

// A CollectionBackup takes only the location from spec.backup.
void FindInBackup(const BackupSpec& backup, std::vector<std::string>* out) {
  if (!backup.schedule.empty()) return;
  const BackupSpec usual;
  std::vector<std::string_view> fields;
  for (const auto& [field, set] :
       {std::pair("suspend", backup.suspend), std::pair("verify", backup.verify),
        std::pair("recheckSeconds", backup.recheck_seconds.has_value()),
        std::pair("deadlineSeconds", backup.deadline_seconds != usual.deadline_seconds),
        std::pair("maxBytesPerSecond", backup.max_bytes_per_second != usual.max_bytes_per_second),
        std::pair("retention", backup.keep_last != 0 || backup.keep_seconds != 0)}) {
    // The other fields also apply to the bases of an archive.
    if (set && (!backup.continuous || std::string_view(field) == "retention"))
      fields.emplace_back(field);
  }
  if (fields.empty()) return;
  out->push_back(fmt::format("spec.backup has no schedule, so these fields have no effect: {}",
                             fmt::join(fields, ", ")));
}

// The local platform runs an archiver, but no schedule.
void FindKubernetesBackupFields(const json& backup, std::vector<std::string>* out) {
  for (const char* path :
       {"schedule", "retention", "location.claimName", "location.serviceAccountName"}) {
    if (!SaysNothing(WrittenAt(backup, path))) out->push_back(fmt::format("spec.backup.{}", path));
  }
}

void FindInPods(const json& written, std::vector<std::string>* out) {
  for (const auto& [field, variable] : kStorageSettings) {
    if (WrittenAt(WrittenAt(written, "storage"), field).is_null()) continue;
    for (const json& entry : WrittenAt(written, "storage.pod.env")) {
      if (WrittenAt(entry, "name") != variable) continue;
      out->push_back(
          fmt::format("spec.storage.pod.env: {} has no effect, because spec.storage.{} replaces it",
                      variable, field));
    }
  }
  // The labels of the other pods are checked where their templates are made.
  for (const char* label :
       {"app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/component",
        "app.kubernetes.io/managed-by", "etalon.dev/collection", "etalon.dev/admin-of"}) {
    if (!WrittenAt(written, "jobs.pod.labels").contains(label)) continue;
    out->push_back(
        fmt::format("spec.jobs.pod.labels: {} has no effect, because the operator sets it", label));
  }
}

}  // namespace

std::vector<std::string> FindIneffectiveFields(const CollectionSpec& spec,
                                               const nlohmann::json& written) {
  std::vector<std::string> out;
  FindInRebalancing(spec, &out);
  FindInUsers(spec, &out);
  if (spec.backup) FindInBackup(*spec.backup, &out);
  if (spec.replace_lost_replicas && spec.replicas_per_shard == 1)
    out.emplace_back("spec.storage.replaceLostReplicas has no effect with one replica per shard");
  FindInPods(written, &out);
  return out;
}

std::vector<std::string> FindKubernetesFields(const nlohmann::json& written) {
  std::vector<std::string> out;
  for (const char* path :
       {"storage", "router.autoscaled", "router.image", "router.resources", "router.pod",
        "router.service", "sidecar", "zones.topologyKey", "restoreFrom.location.claimName",
        "restoreFrom.location.serviceAccountName", "restoreFrom.workLocation.claimName", "backup",
        "jobs"}) {
    if (std::string_view(path) == "backup" && !WrittenAt(written, "backup.continuous").is_null()) {
      FindKubernetesBackupFields(written.at("backup"), &out);
      continue;
    }
    // An empty replaceLostReplicas turns that feature on.
    const json& value = WrittenAt(written, path);
    if (!SaysNothing(value) || !WrittenAt(value, "replaceLostReplicas").is_null())
      out.push_back(fmt::format("spec.{}", path));
  }
  return out;
}

}  // namespace etalon::controller
