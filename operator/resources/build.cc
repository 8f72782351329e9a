#include "operator/resources/build.h"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <array>
#include <utility>

namespace etalon::controller {
namespace {

// Of the user that images run as (images/).
constexpr int kUser = 65532;
constexpr char kSecurityVolume[] = "etalon-security";
constexpr char kSecurityDirectory[] = "/etc/etalon-security";

void MergeInto(Json* object, const Json& more) {
  for (const auto& [key, value] : more.items()) (*object)[key] = value;
}

Json UserPod(const Owner& owner, const char* section) {
  return Setting(owner, section, "pod", Json::object());
}

}  // namespace

Json Setting(const Owner& owner, const char* section, const char* key, Json otherwise) {
  const auto part = owner.spec.find(section);
  if (part == owner.spec.end() || !part->is_object()) return otherwise;
  const auto found = part->find(key);
  return found == part->end() || found->is_null() ? std::move(otherwise) : *found;
}

std::string ImageOf(const Owner& owner, const char* section, const std::string& program) {
  const std::string own = Setting(owner, section, "image", "").get<std::string>();
  if (!own.empty()) return own;
  return owner.options.image_prefix + program + ":" + owner.spec.value("version", "");
}

Json Child(const OwnerRef& owner, const std::string& api_version, const std::string& kind,
           const std::string& name, const std::string& component) {
  return {{"apiVersion", api_version},
          {"kind", kind},
          {"metadata",
           {{"name", name},
            {"namespace", owner.ns},
            {"labels",
             {{"app.kubernetes.io/name", "etalon"},
              {"app.kubernetes.io/instance", owner.name},
              {kComponentLabel, component},
              {kManagedBy, kOperatorName},
              {kCollectionLabel, owner.name}}},
            {"ownerReferences",
             {{{"apiVersion", "sharding.etalon.dev/v1alpha1"},
               {"kind", "ShardedCollection"},
               {"name", owner.name},
               {"uid", owner.uid},
               {"controller", true},
               {"blockOwnerDeletion", true}}}}}}};
}

Json Sealed(Json object) {
  const std::string text = object.dump();
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), hash.data());
  std::uint64_t digest = 0;
  for (int i = 0; i < 8; ++i) digest = digest << 8 | hash[static_cast<std::size_t>(i)];
  object["metadata"]["annotations"][kIntentAnnotation] = ToHex(digest);
  return object;
}

const std::string& IntentOf(const Json& object) {
  return object.at("metadata")
      .at("annotations")
      .at(kIntentAnnotation)
      .get_ref<const std::string&>();
}

Json ShardSelector(const Owner& owner, ShardUid uid) {
  return {{kCollectionLabel, owner.name}, {kShardUidLabel, ToHex(uid.value())}};
}

Json RouterSelector(const Owner& owner) {
  return {{kCollectionLabel, owner.name}, {kComponentLabel, kRouterComponent}};
}

Json PodLabels(const Owner& owner, const char* section, Json labels) {
  Json out = UserPod(owner, section).value("labels", Json::object());
  MergeInto(&out, {{"app.kubernetes.io/name", "etalon"},
                   {"app.kubernetes.io/instance", owner.name},
                   {kManagedBy, kOperatorName}});
  MergeInto(&out, labels);
  return out;
}

Json PodAnnotations(const Owner& owner, const char* section) {
  return UserPod(owner, section).value("annotations", Json::object());
}

Json PodSpec(const Owner& owner, const char* section) {
  const Json user = UserPod(owner, section);
  Json out = {{"automountServiceAccountToken", false},
              {"enableServiceLinks", false},
              {"serviceAccountName", user.value("serviceAccountName", "")},
              {"securityContext",
               {{"runAsNonRoot", true},
                {"runAsUser", kUser},
                {"runAsGroup", kUser},
                {"fsGroup", kUser},
                {"fsGroupChangePolicy", "OnRootMismatch"},
                {"seccompProfile", {{"type", "RuntimeDefault"}}}}}};
  // OpenShift assigns the IDs itself and rejects others.
  if (const auto ids = user.find("securityContext"); ids != user.end()) {
    for (const char* field : {"runAsUser", "runAsGroup", "fsGroup"})
      out["securityContext"].erase(field);
    MergeInto(&out["securityContext"], *ids);
  }
  if (out["serviceAccountName"] == "") out["serviceAccountName"] = owner.name;
  for (const char* field :
       {"nodeSelector", "tolerations", "affinity", "priorityClassName", "imagePullSecrets"}) {
    const auto found = user.find(field);
    if (found != user.end() && !found->empty() && *found != "") out[field] = *found;
  }
  return out;
}

bool UsesOwnAccount(const Owner& owner, const char* section) {
  return UserPod(owner, section).value("serviceAccountName", "").empty();
}

bool HasOldDefaults(const Owner& owner) {
  return owner.spec.value("version", "") == owner.old_defaults_version;
}

Json SealedWorkload(const Owner& owner, Json object) {
  object = Sealed(std::move(object));
  object["metadata"]["annotations"][kOldDefaultsAnnotation] = owner.old_defaults_version;
  return object;
}

void SetDefaultResources(const char* cpu, const char* memory, const char* cpu_limit,
                         const char* memory_limit, Json* container) {
  if (container->contains("resources")) return;
  (*container)["resources"] = {{"requests", {{"cpu", cpu}, {"memory", memory}}},
                               {"limits", {{"cpu", cpu_limit}, {"memory", memory_limit}}}};
}

void AddUserSettings(const Owner& owner, const char* section, const Json& selector, Json* pod) {
  const Json user = UserPod(owner, section);
  for (const Json& volume : user.value("volumes", Json::array()))
    (*pod)["volumes"].push_back(volume);
  for (const Json& mount : user.value("volumeMounts", Json::array()))
    (*pod)["containers"][0]["volumeMounts"].push_back(mount);
  const auto spread = user.find("topologySpreadConstraints");
  if (spread == user.end()) return;
  pod->erase("topologySpreadConstraints");
  for (Json constraint : *spread) {
    if (!constraint.contains("labelSelector"))
      constraint["labelSelector"] = {{"matchLabels", selector}};
    (*pod)["topologySpreadConstraints"].push_back(std::move(constraint));
  }
}

Json SecretVolume(const Json& pod, const std::string& name, const std::string& secret) {
  // The files belong to root, so without an fsGroup only the last digit lets the process read them.
  // The volume is visible to this pod alone.
  const int mode = pod.at("securityContext").contains("fsGroup") ? 0440 : 0444;
  return {{"name", name}, {"secret", {{"secretName", secret}, {"defaultMode", mode}}}};
}

void MountSecurity(const Owner& owner, const std::string& secret, Json* pod) {
  if (!owner.secured) return;
  (*pod)["volumes"].push_back(SecretVolume(*pod, kSecurityVolume, secret));
  for (const char* list : {"initContainers", "containers"}) {
    if (!pod->contains(list)) continue;
    for (Json& container : (*pod)[list]) {
      // A mount with a subPath would never be updated.
      container["volumeMounts"].push_back(
          {{"name", kSecurityVolume}, {"mountPath", kSecurityDirectory}, {"readOnly", true}});
      container["env"].push_back({{"name", "ETALON_SECURITY_DIR"}, {"value", kSecurityDirectory}});
    }
  }
}

Json Secret(const OwnerRef& owner, const std::string& name) {
  Json out = Child(owner, "v1", "Secret", name, "security");
  out["type"] = "Opaque";
  return Sealed(std::move(out));
}

std::vector<std::string> IneffectiveSettings(const Owner& owner) {
  std::vector<std::string> out = IgnoredStorageSettings(owner);
  for (const char* section : {"storage", "router"}) {
    const Json labels = UserPod(owner, section).value("labels", Json::object());
    const Json ours =
        PodLabels(owner, section, {{kCollectionLabel, owner.name}, {kComponentLabel, section}});
    for (const auto& [key, value] : labels.items()) {
      if (ours.at(key) == value && key != kShardLabel && key != kShardUidLabel) continue;
      out.push_back(
          fmt::format("spec.{}.pod.labels: {} has no effect, because the operator sets it: "
                      "remove it",
                      section, key));
    }
  }
  return out;
}

Json ContainerBase(const Owner& owner, const char* section, const std::string& name,
                   const std::string& program) {
  Json out = {
      {"name", name},
      {"image", ImageOf(owner, section, program)},
      {"env",
       {{{"name", "POD_NAME"},
         {"valueFrom", {{"fieldRef", {{"apiVersion", "v1"}, {"fieldPath", "metadata.name"}}}}}}}},
      // How it ended is read from the end of its log.
      {"terminationMessagePolicy", "FallbackToLogsOnError"},
      {"securityContext",
       {{"allowPrivilegeEscalation", false},
        {"capabilities", {{"drop", {"ALL"}}}},
        {"readOnlyRootFilesystem", true}}}};
  for (const Json& one : UserPod(owner, section).value("env", Json::array()))
    out["env"].push_back(one);
  const Json resources = Setting(owner, section, "resources", Json::object());
  if (!resources.empty()) out["resources"] = resources;
  return out;
}

std::string ZoneKey(const Owner& owner) {
  return Setting(owner, "zones", "topologyKey", "topology.kubernetes.io/zone").get<std::string>();
}

Json Probe(const std::string& service, int period_seconds, int failures) {
  return {{"grpc", {{"port", kHealthPort}, {"service", service}}},
          {"periodSeconds", period_seconds},
          {"timeoutSeconds", 5},
          {"failureThreshold", failures}};
}

}  // namespace etalon::controller
