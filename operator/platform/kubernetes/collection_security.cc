#include "operator/platform/kubernetes/collection_security.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "kube/api/json.h"
#include "operator/security/secret_names.h"

namespace etalon::controller {
namespace {

KeeperOptions KeeperOptionsOf(const OwnerRef& owner) {
  const std::string& domain = owner.options.cluster_domain;
  const std::string headless = HeadlessRouterServiceName(owner.name);
  KeeperOptions out;
  out.kubernetes_namespace = owner.ns;
  out.address = fmt::format("{}.{}.svc.{}:{}", headless, owner.ns, domain, kGrpcPort);
  // A rollout can replace every router while DNS servers still cache the headless Service.
  out.service_address =
      fmt::format("{}.{}.svc.{}:{}", RouterServiceName(owner.name), owner.ns, domain, kGrpcPort);
  for (const std::string& service : {RouterServiceName(owner.name), headless}) {
    const std::string name = service + "." + owner.ns;
    out.router_dns_names.insert(
        out.router_dns_names.end(),
        {service, name, name + ".svc", fmt::format("{}.svc.{}", name, domain)});
  }
  return out;
}

bool ReportsSecurity(const Json& status) {
  const Json conditions = status.value("conditions", Json::array());
  return std::any_of(conditions.begin(), conditions.end(), [](const Json& condition) {
    return kube::TextAt(condition, {"type"}) == "Secure" &&
           kube::TextAt(condition, {"reason"}) != "Plaintext";
  });
}

}  // namespace

CollectionSecurity::CollectionSecurity(Cluster& cluster, const OwnerRef& owner, const Clock& clock,
                                       Executor& executor, Logger& log, SecurityPort& port,
                                       const kube::WallTime& wall, std::function<void()> on_change)
    : owner_(owner),
      inventory_(cluster, owner),
      refresher_(cluster, owner, clock, executor, wall),
      store_(cluster.client, owner,
             [this](const std::string& secret) { refresher_.OnChanged(secret); }),
      keeper_(
          clock, executor, log, store_, port,
          [wall] { return std::chrono::duration_cast<std::chrono::seconds>(wall()).count(); },
          KeeperOptionsOf(owner), std::move(on_change)) {}

void CollectionSecurity::Follow(const kube::Collection& object) {
  const kube::Deployment* routers = inventory_.Routers();
  bool mounted = routers != nullptr && routers->secrets.contains(RouterSecretName(owner_.name));
  for (const auto& [name, shard] : inventory_.Shards()) {
    mounted = mounted || (shard.set != nullptr &&
                          shard.set->secrets.contains(ShardSecretName(owner_.name, shard.name)));
  }
  if (mounted || Json::parse(object.spec.Text()).contains("security") ||
      ReportsSecurity(Json::parse(object.status.Text()))) {
    store_.Open();
  }
}

}  // namespace etalon::controller
