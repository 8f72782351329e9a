#include "operator/platform/kubernetes/cluster.h"

#include "operator/resources/labels.h"

namespace etalon::controller {
namespace {

std::string GroupOfChild(const kube::Meta& meta) {
  return Cluster::GroupOf(meta.ns, meta.Label(kCollectionLabel));
}
// A StatefulSet mounts the claim that has the right name, whatever its labels say.
std::string GroupOfClaim(const kube::Meta& meta) {
  const auto place = ParseClaimName(meta.name);
  return Cluster::GroupOf(meta.ns, place ? place->collection : "");
}
std::string GroupOfCollection(const kube::Meta& meta) {
  return Cluster::GroupOf(meta.ns, meta.name);
}

// An API server that is back is heard again soon: collections wait for nothing else.
constexpr Duration kLongestRetry = std::chrono::seconds(5);

kube::ReflectorOptions All(const kube::Resource& resource, const std::string& ns, Logger& log) {
  kube::ReflectorOptions out;
  out.resource = resource;
  out.ns = ns;
  out.last_retry = kLongestRetry;
  out.on_failure = [&log, kind = std::string(resource.plural)](const std::string& why) {
    log.Error("watch_failed", {{"resource", kind}, {"why", why}});
  };
  return out;
}

kube::ReflectorOptions Labelled(const kube::Resource& resource, const std::string& ns,
                                Logger& log) {
  kube::ReflectorOptions out = All(resource, ns, log);
  out.label_selector = std::string(kManagedBy) + "=" + kOperatorName;
  return out;
}

template <class T>
const kube::Meta* MetaIn(const kube::Informer<T>& informer, const std::string& group,
                         const std::string& name) {
  const auto& objects = informer.In(group);
  const auto found = objects.find(name);
  return found == objects.end() ? nullptr : &found->second.meta;
}

}  // namespace

kube::ReflectorOptions BackupWatch(const kube::Resource& resource, const std::string& ns,
                                   Logger& log) {
  const bool made_by_users = resource.kind == kube::kBackups.kind;
  kube::ReflectorOptions out = made_by_users ? All(resource, ns, log) : Labelled(resource, ns, log);
  out.last_retry = std::chrono::seconds(15);
  out.on_failure = [&log, kind = std::string(resource.plural)](const std::string& why) {
    log.Warning(
        "backups_unavailable",
        {{"resource", kind},
         {"why", why},
         {"advice", "if this lasts, install the CRDs and RBAC permissions of this version"}});
  };
  return out;
}

Cluster::Cluster(kube::Client& api, const Clock& clock, Executor& executor, Random random,
                 Logger& log, const std::string& ns, OnChange on_change)
    : client(api),
      random_(random),
      collections(api, clock, executor, random_.Fork(), All(kube::kCollections, ns, log),
                  GroupOfCollection, on_change),
      pods(api, clock, executor, random_.Fork(), Labelled(kube::kPods, ns, log), GroupOfChild,
           on_change),
      sets(api, clock, executor, random_.Fork(), Labelled(kube::kStatefulSets, ns, log),
           GroupOfChild, on_change),
      deployments(api, clock, executor, random_.Fork(), Labelled(kube::kDeployments, ns, log),
                  GroupOfChild, on_change),
      records(api, clock, executor, random_.Fork(), Labelled(kube::kConfigMaps, ns, log),
              GroupOfChild, on_change),
      claims(api, clock, executor, random_.Fork(), All(kube::kClaims, ns, log), GroupOfClaim,
             on_change),
      services(api, clock, executor, random_.Fork(), Labelled(kube::kServices, ns, log),
               GroupOfChild, on_change),
      accounts(api, clock, executor, random_.Fork(), Labelled(kube::kServiceAccounts, ns, log),
               GroupOfChild, on_change),
      budgets(api, clock, executor, random_.Fork(), Labelled(kube::kDisruptionBudgets, ns, log),
              GroupOfChild, on_change),
      nodes(
          api, clock, executor, random_.Fork(), All(kube::kNodes, "", log),
          [](const kube::Meta&) { return std::string(); }, [](const std::string&) {}),
      jobs(api, clock, executor, random_.Fork(), BackupWatch(kube::kJobs, ns, log), GroupOfChild,
           on_change),
      cron_jobs(api, clock, executor, random_.Fork(), BackupWatch(kube::kCronJobs, ns, log),
                GroupOfChild, on_change) {}

void Cluster::Start() {
  collections.Start();
  pods.Start();
  sets.Start();
  deployments.Start();
  records.Start();
  claims.Start();
  services.Start();
  accounts.Start();
  budgets.Start();
  nodes.Start();
  jobs.Start();
  cron_jobs.Start();
}

bool Cluster::synced() const {
  return collections.synced() && pods.synced() && sets.synced() && deployments.synced() &&
         records.synced() && claims.synced() && services.synced() && accounts.synced() &&
         budgets.synced() && nodes.synced();
}

bool Cluster::stale() const {
  return pods.stale() || sets.stale() || deployments.stale() || records.stale() || claims.stale();
}

std::string Cluster::failure() const {
  for (const std::string& why :
       {collections.failure(), pods.failure(), sets.failure(), deployments.failure(),
        records.failure(), claims.failure(), services.failure(), accounts.failure(),
        budgets.failure(), nodes.failure()}) {
    if (!why.empty()) return why;
  }
  return "";
}

std::string Cluster::JobsFailure() const {
  if (!jobs.failure().empty()) return "the operator cannot watch Jobs: " + jobs.failure();
  if (cron_jobs.failure().empty()) return "";
  return "the operator cannot watch CronJobs: " + cron_jobs.failure();
}

const kube::Meta* Cluster::Find(const kube::Resource& resource, const std::string& group,
                                const std::string& name) const {
  if (resource.kind == kube::kStatefulSets.kind) return MetaIn(sets, group, name);
  if (resource.kind == kube::kDeployments.kind) return MetaIn(deployments, group, name);
  if (resource.kind == kube::kConfigMaps.kind) return MetaIn(records, group, name);
  if (resource.kind == kube::kClaims.kind) return MetaIn(claims, group, name);
  if (resource.kind == kube::kServices.kind) return MetaIn(services, group, name);
  if (resource.kind == kube::kServiceAccounts.kind) return MetaIn(accounts, group, name);
  if (resource.kind == kube::kDisruptionBudgets.kind) return MetaIn(budgets, group, name);
  if (resource.kind == kube::kJobs.kind) return MetaIn(jobs, group, name);
  if (resource.kind == kube::kCronJobs.kind) return MetaIn(cron_jobs, group, name);
  return nullptr;
}

void Cluster::TakeOver(const nlohmann::json& object) {
  const std::string kind = object.value("kind", "");
  if (kind == kube::kCollections.kind) collections.TakeOver(object);
  if (kind == kube::kPods.kind) pods.TakeOver(object);
  if (kind == kube::kStatefulSets.kind) sets.TakeOver(object);
  if (kind == kube::kDeployments.kind) deployments.TakeOver(object);
  if (kind == kube::kConfigMaps.kind) records.TakeOver(object);
  if (kind == kube::kClaims.kind) claims.TakeOver(object);
  if (kind == kube::kServices.kind) services.TakeOver(object);
  if (kind == kube::kServiceAccounts.kind) accounts.TakeOver(object);
  if (kind == kube::kDisruptionBudgets.kind) budgets.TakeOver(object);
  if (kind == kube::kJobs.kind) jobs.TakeOver(object);
  if (kind == kube::kCronJobs.kind) cron_jobs.TakeOver(object);
}

}  // namespace etalon::controller
