#include <fmt/format.h>

#include "kube/objects/config_data.h"
#include "operator/resources/build.h"
#include "operator/security/secret_names.h"

namespace etalon::controller {
namespace {

constexpr int kRouterGraceSeconds = 60;
// For so long after its end was decided a router still takes new connections: services learn late
// that it goes.
constexpr int kLeaveSeconds = 5;

// A ConfigMap holds at most 1 MiB, and JSON escapes add to that on the wire. Programs of version
// 0.1.0 read only plain text, so smaller texts stay plain.
constexpr std::size_t kLargestPlainText = std::size_t{768} << 10;

void SetData(const char* key, const std::string& text, std::size_t plain_bytes, Json* map) {
  if (plain_bytes > kLargestPlainText) {
    (*map)["binaryData"][key] = kube::CompressedValue(text);
  } else {
    (*map)["data"][key] = text;
  }
}

}  // namespace

bool IsAutoscaled(const Owner& owner) {
  return Setting(owner, "router", "autoscaled", false) == true;
}

Json RouterService(const Owner& owner) {
  Json out = Child(owner, "v1", "Service", RouterServiceName(owner.name), kRouterComponent);
  const Json service = Setting(owner, "router", "service", Json::object());
  const Json annotations = service.value("annotations", Json::object());
  if (!annotations.empty()) out["metadata"]["annotations"] = annotations;
  out["spec"] = {
      {"type", service.value("type", "ClusterIP")},
      {"selector", RouterSelector(owner)},
      {"ports",
       {{{"name", "grpc"}, {"port", kGrpcPort}, {"protocol", "TCP"}, {"targetPort", "grpc"}}}}};
  return Sealed(std::move(out));
}

Json HeadlessRouterService(const Owner& owner) {
  Json out = Child(owner, "v1", "Service", HeadlessRouterServiceName(owner.name), kRouterComponent);
  out["spec"] = {
      {"clusterIP", "None"},
      {"selector", RouterSelector(owner)},
      {"ports",
       {{{"name", "grpc"}, {"port", kGrpcPort}, {"protocol", "TCP"}, {"targetPort", "grpc"}}}}};
  return Sealed(std::move(out));
}

Json RouterBudget(const Owner& owner) {
  Json out =
      Child(owner, "policy/v1", "PodDisruptionBudget", RoutersName(owner.name), kRouterComponent);
  out["spec"] = {{"maxUnavailable", 1},
                 {"unhealthyPodEvictionPolicy", "AlwaysAllow"},
                 {"selector", {{"matchLabels", RouterSelector(owner)}}}};
  return Sealed(std::move(out));
}

Json RouterDeployment(const Owner& owner, const RouterFleet& fleet) {
  Json container = ContainerBase(owner, "router", kRouterContainer, "etalon-router");
  container["args"] = {"--name=$(POD_NAME)",
                       "--collection=" + ToHex(owner.collection.value()),
                       fmt::format("--listen=0.0.0.0:{}", kGrpcPort),
                       fmt::format("--health-listen=0.0.0.0:{}", kHealthPort),
                       fmt::format("--metrics-listen=0.0.0.0:{}", kRouterMetricsPort),
                       fmt::format("--topology=/etc/etalon/{}", kRecordKey),
                       fmt::format("--grace-seconds={}", kRouterGraceSeconds - kLeaveSeconds - 10)};
  container["ports"] = {
      {{"name", "grpc"}, {"containerPort", kGrpcPort}, {"protocol", "TCP"}},
      {{"name", "health"}, {"containerPort", kHealthPort}, {"protocol", "TCP"}},
      {{"name", "metrics"}, {"containerPort", kRouterMetricsPort}, {"protocol", "TCP"}}};
  container["readinessProbe"] = Probe("", 2, 2);
  container["livenessProbe"] = Probe("live", 10, 6);
  container["lifecycle"]["preStop"]["sleep"]["seconds"] = kLeaveSeconds;
  container["volumeMounts"] = {
      {{"name", "topology"}, {"mountPath", "/etc/etalon"}, {"readOnly", true}}};
  if (!HasOldDefaults(owner)) SetDefaultResources("50m", "64Mi", "2", "1Gi", &container);

  Json pod = PodSpec(owner, "router");
  pod["terminationGracePeriodSeconds"] = kRouterGraceSeconds;
  pod["containers"] = Json::array({container});
  // The name holds the version: another topology is another template, and rolls the pods.
  pod["volumes"] = {{{"name", "topology"},
                     {"configMap", {{"name", RecordName(owner.name, "topology", fleet.version)}}}}};
  for (const std::string& key : {ZoneKey(owner), std::string("kubernetes.io/hostname")}) {
    pod["topologySpreadConstraints"].push_back(
        {{"maxSkew", 1},
         {"topologyKey", key},
         {"whenUnsatisfiable", "ScheduleAnyway"},
         {"labelSelector", {{"matchLabels", RouterSelector(owner)}}}});
  }
  MountSecurity(owner, RouterSecretName(owner.name), &pod);
  AddUserSettings(owner, "router", RouterSelector(owner), &pod);

  // An autoscaler's count stays out of the digest, so that scaling causes no write.
  const Json replicas =
      IsAutoscaled(owner) ? Setting(owner, "router", "replicas", 2) : Json(fleet.replicas);
  Json out = Child(owner, "apps/v1", "Deployment", RoutersName(owner.name), kRouterComponent);
  out["metadata"]["annotations"][kTopologyAnnotation] = std::to_string(fleet.version);
  out["spec"] = {
      {"replicas", replicas},
      {"revisionHistoryLimit", 2},
      {"strategy",
       {{"type", "RollingUpdate"}, {"rollingUpdate", {{"maxSurge", 1}, {"maxUnavailable", 0}}}}},
      {"selector", {{"matchLabels", RouterSelector(owner)}}},
      {"template",
       {{"metadata",
         {{"labels", PodLabels(owner, "router", RouterSelector(owner))},
          {"annotations", PodAnnotations(owner, "router")}}},
        {"spec", pod}}}};
  return SealedWorkload(owner, std::move(out));
}

Json Record(const OwnerRef& owner, const std::string& name, const std::string& what,
            const std::string& text) {
  Json out = Child(owner, "v1", "ConfigMap", name, kRecordComponent);
  out["metadata"]["labels"][kRecordLabel] = what;
  if (what != "identity") out["immutable"] = true;
  SetData(kRecordKey, text, text.size(), &out);
  return Sealed(std::move(out));
}

Json Newest(const Owner& owner, const std::string& topology) {
  const std::string routers = RouterServiceName(owner.name);
  Json endpoints = {{"routers",
                     {{{"name", routers},
                       {"address", fmt::format("{}.{}.svc.{}:{}", routers, owner.ns,
                                               owner.options.cluster_domain, kGrpcPort)}}}},
                    {"storages", Json::array()}};
  for (const Json& shard : Json::parse(topology).value("shards", Json::array())) {
    for (const Json& replica : shard.value("replicas", Json::array())) {
      endpoints["storages"].push_back({{"name", replica.value("name", "")},
                                       {"shard", shard.value("name", "")},
                                       {"address", replica.value("address", "")}});
    }
  }
  Json out = Child(owner, "v1", "ConfigMap", NewestName(owner.name), kRecordComponent);
  out["metadata"]["labels"][kRecordLabel] = "newest";
  const std::string listed = endpoints.dump(2);
  SetData(kRecordKey, topology, topology.size(), &out);
  SetData("endpoints.json", listed, topology.size() + listed.size(), &out);
  return Sealed(std::move(out));
}

}  // namespace etalon::controller
