// One StatefulSet a shard, and what goes with it.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "operator/manifest/collection_spec.h"
#include "operator/manifest/quantity.h"
#include "operator/plan/versions.h"
#include "operator/resources/build.h"
#include "operator/security/secret_names.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

constexpr int kStorageGraceSeconds = 120;
// A storage that has failed its liveness probe for a minute does not react to SIGTERM either.
constexpr int kHungGraceSeconds = 2;
// A replica that has been away for long replays its log before it serves: up to an hour.
constexpr int kStartPeriodSeconds = 5;
constexpr int kStartFailures = 720;

Json Sidecar(const Owner& owner, const std::string& shard) {
  Json out = ContainerBase(owner, "sidecar", "sidecar", "etalon-sidecar");
  out["restartPolicy"] = "Always";  // beside the storage from before its start until after its end
  out["args"] = {fmt::format("--storage=127.0.0.1:{}", kGrpcPort),
                 fmt::format("--listen=0.0.0.0:{}", kSidecarPort), "--collection=" + owner.name,
                 "--shard=" + shard, "--replica=$(POD_NAME)"};
  out["ports"] = {{{"name", "metrics"}, {"containerPort", kSidecarPort}, {"protocol", "TCP"}}};
  if (owner.secured)
    out["env"].push_back({{"name", "ETALON_SECURITY_NAME"}, {"value", "$(POD_NAME)"}});
  if (!HasOldDefaults(owner)) SetDefaultResources("10m", "32Mi", "200m", "64Mi", &out);
  if (!out.contains("resources")) {
    out["resources"] = {{"requests", {{"cpu", "10m"}, {"memory", "32Mi"}}},
                        {"limits", {{"memory", "64Mi"}}}};
  }
  return out;
}

// Version 0.1 reads no variables, so setting one would restart its pods to no effect.
bool IgnoresSettings(const Owner& owner) {
  return FormatOfVersion(ImageTag(ImageOf(owner, "storage", "etalon-storage"))) == kFirstFormat;
}

// A field replaces the variable of the same name in spec.storage.pod.env.
void AddStorageSettings(const Owner& owner, Json* env) {
  if (IgnoresSettings(owner)) return;
  for (const auto& [field, name] : kStorageSettings) {
    const Json setting = Setting(owner, "storage", field, nullptr);
    if (setting.is_null()) continue;
    const auto number =
        ParseQuantity(setting.is_string() ? setting.get<std::string>() : setting.dump());
    if (!number) continue;  // The CRD rejects it.
    const Json variable = {{"name", name}, {"value", std::to_string(*number)}};
    const auto same = std::find_if(env->begin(), env->end(), [&variable](const Json& other) {
      return other.at("name") == variable.at("name");
    });
    if (same == env->end()) {
      env->push_back(variable);
    } else {
      *same = variable;
    }
  }
}

Json Storage(const Owner& owner, ShardUid uid) {
  Json out = ContainerBase(owner, "storage", kStorageContainer, "etalon-storage");
  out["args"] = {"--name=$(POD_NAME)",
                 "--shard-uid=" + ToHex(uid.value()),
                 "--collection=" + ToHex(owner.collection.value()),
                 "--data=/data/replica",
                 fmt::format("--listen=0.0.0.0:{}", kGrpcPort),
                 fmt::format("--health-listen=0.0.0.0:{}", kHealthPort),
                 fmt::format("--topology=/etc/etalon/{}", kRecordKey),
                 fmt::format("--grace-seconds={}", kStorageGraceSeconds - 20)};
  out["ports"] = {{{"name", "grpc"}, {"containerPort", kGrpcPort}, {"protocol", "TCP"}},
                  {{"name", "health"}, {"containerPort", kHealthPort}, {"protocol", "TCP"}}};
  out["startupProbe"] = Probe("live", kStartPeriodSeconds, kStartFailures);
  out["livenessProbe"] = Probe("live", 10, 6);
  // The pods of earlier versions stay as they are, so that a new operator alone restarts nothing.
  if (FormatOfVersion(owner.spec.value("version", "")).value_or(0) >= kTimeCorrectionFormat)
    out["livenessProbe"]["terminationGracePeriodSeconds"] = kHungGraceSeconds;
  out["readinessProbe"] = Probe("", 2, 2);
  out["volumeMounts"] = {{{"name", "data"}, {"mountPath", "/data"}},
                         {{"name", "topology"}, {"mountPath", "/etc/etalon"}, {"readOnly", true}}};
  AddStorageSettings(owner, &out["env"]);
  if (HasOldDefaults(owner)) return out;
  SetDefaultResources("100m", "256Mi", "2", "2Gi", &out);
  // The disruption budget counts ready pods. An older program would reject a flag, but ignores a
  // variable.
  out["env"].insert(out["env"].begin() + 1, Json{{"name", "ETALON_READINESS"}, {"value", "voter"}});
  return out;
}

// Two replicas of a shard do not share a node; whatever rules the user has stay.
void KeepApart(const Owner& owner, const Json& selector, Json* pod) {
  const Json apart = {{"labelSelector", {{"matchLabels", selector}}},
                      {"topologyKey", "kubernetes.io/hostname"}};
  const bool preferred = Setting(owner, "storage", "antiAffinity", "") == "Preferred";
  // The CRD does not check the inside of an affinity. The API server will reject a malformed one.
  Json& rules = (*pod)["affinity"]["podAntiAffinity"];
  if (rules.is_null() || rules.is_object()) {
    Json& terms = rules[preferred ? "preferredDuringSchedulingIgnoredDuringExecution"
                                  : "requiredDuringSchedulingIgnoredDuringExecution"];
    if (terms.is_null() || terms.is_array())
      terms.push_back(preferred ? Json{{"weight", 100}, {"podAffinityTerm", apart}} : apart);
  }
  (*pod)["topologySpreadConstraints"] = {{{"maxSkew", 1},
                                          {"topologyKey", ZoneKey(owner)},
                                          {"whenUnsatisfiable", "ScheduleAnyway"},
                                          {"labelSelector", {{"matchLabels", selector}}}}};
}

}  // namespace

std::vector<std::string> IgnoredStorageSettings(const Owner& owner) {
  std::vector<std::string> out;
  for (const auto& [field, name] : kStorageSettings) {
    if (IgnoresSettings(owner) && !Setting(owner, "storage", field, nullptr).is_null()) {
      out.push_back(fmt::format(
          "spec.storage.{} has no effect before version 0.2.0: upgrade, or remove it", field));
    }
  }
  return out;
}

Json StorageService(const Owner& owner) {
  Json out = Child(owner, "v1", "Service", StorageServiceName(owner.name), kStorageComponent);
  out["spec"] = {
      {"clusterIP", "None"},
      // Replicas find each other before they are ready: only together they can be.
      {"publishNotReadyAddresses", true},
      {"selector", {{kCollectionLabel, owner.name}, {kComponentLabel, kStorageComponent}}},
      {"ports",
       {{{"name", "grpc"}, {"port", kGrpcPort}, {"protocol", "TCP"}, {"targetPort", "grpc"}},
        {{"name", "metrics"},
         {"port", kSidecarPort},
         {"protocol", "TCP"},
         {"targetPort", "metrics"}}}}};
  return Sealed(std::move(out));
}

Json StorageAccount(const Owner& owner) {
  Json out = Child(owner, "v1", "ServiceAccount", owner.name, kStorageComponent);
  out["automountServiceAccountToken"] = false;
  return Sealed(std::move(out));
}

bool NeedsBudget(const Owner& owner, std::uint32_t replicas) {
  return owner.spec.value("replicasPerShard", 3) > 1 || replicas > 1;
}

Json StorageBudget(const Owner& owner, const std::string& shard, ShardUid uid,
                   std::uint32_t replicas) {
  std::uint32_t spare = (std::min(owner.spec.value("replicasPerShard", 3U), replicas) - 1) / 2;
  // These pods are ready before they have caught up.
  if (HasOldDefaults(owner) || FormatOfVersion(owner.spec.value("version", "")) == 1U)
    spare = std::min(spare, 1U);
  Json out = Child(owner, "policy/v1", "PodDisruptionBudget", ShardSetName(owner.name, shard),
                   kStorageComponent);
  out["metadata"]["labels"][kShardUidLabel] = ToHex(uid.value());
  // An unready voter may be needed for the next election, so it may go only while a quorum is
  // ready.
  out["spec"] = {{"maxUnavailable", spare},
                 {"unhealthyPodEvictionPolicy", "IfHealthyBudget"},
                 {"selector", {{"matchLabels", ShardSelector(owner, uid)}}}};
  return Sealed(std::move(out));
}

Json ClaimSpec(const Json& spec) {
  Json claim = spec.value("storage", Json::object()).value("dataVolumeClaim", Json::object());
  if (!claim.contains("accessModes")) claim["accessModes"] = {"ReadWriteOnce"};
  if (!claim.contains("resources")) claim["resources"]["requests"]["storage"] = "10Gi";
  return claim;
}

Json StorageSet(const Owner& owner, const std::string& shard, ShardUid uid,
                std::uint32_t replicas) {
  const Json selector = ShardSelector(owner, uid);
  Json labels = selector;
  labels[kShardLabel] = shard;
  labels[kComponentLabel] = kStorageComponent;

  Json pod = PodSpec(owner, "storage");
  pod["terminationGracePeriodSeconds"] = kStorageGraceSeconds;
  pod["initContainers"] = Json::array({Sidecar(owner, shard)});
  pod["containers"] = Json::array({Storage(owner, uid)});
  pod["volumes"] = {{{"name", "topology"},
                     {"configMap", {{"name", NewestName(owner.name)}, {"optional", true}}}}};
  KeepApart(owner, selector, &pod);
  MountSecurity(owner, ShardSecretName(owner.name, shard), &pod);
  AddUserSettings(owner, "storage", selector, &pod);

  Json out =
      Child(owner, "apps/v1", "StatefulSet", ShardSetName(owner.name, shard), kStorageComponent);
  out["metadata"]["labels"][kShardLabel] = shard;
  out["metadata"]["labels"][kShardUidLabel] = ToHex(uid.value());
  out["spec"] = {
      {"replicas", replicas},
      {"serviceName", StorageServiceName(owner.name)},
      {"podManagementPolicy", "Parallel"},
      {"updateStrategy", {{"type", "OnDelete"}}},  // the operator chooses whose turn it is
      {"revisionHistoryLimit", 2},
      // What becomes of volumes is decided where it is known why a replica goes.
      {"persistentVolumeClaimRetentionPolicy",
       {{"whenScaled", "Retain"}, {"whenDeleted", "Retain"}}},
      {"selector", {{"matchLabels", selector}}},
      {"template",
       {{"metadata",
         {{"labels", PodLabels(owner, "storage", labels)},
          {"annotations", PodAnnotations(owner, "storage")}}},
        {"spec", pod}}},
      {"volumeClaimTemplates",
       {{{"apiVersion", "v1"},
         {"kind", "PersistentVolumeClaim"},
         {"metadata",
          {{"name", "data"},
           {"labels",
            {{kManagedBy, kOperatorName},
             {kCollectionLabel, owner.name},
             {kShardLabel, shard},
             {kShardUidLabel, ToHex(uid.value())}}}}},
         {"spec", ClaimSpec(owner.spec)}}}}};
  return SealedWorkload(owner, std::move(out));
}

std::string StorageAddress(const OwnerRef& owner, const std::string& replica) {
  return fmt::format("{}.{}.{}.svc.{}:{}", replica, StorageServiceName(owner.name), owner.ns,
                     owner.options.cluster_domain, kGrpcPort);
}

}  // namespace etalon::controller
