// What the operator watches of a Kubernetes cluster: one informer a kind, shared by all
// collections.
//
// Threads: everything on the executor.
#pragma once

#include <functional>
#include <string>

#include "common/logger.h"
#include "kube/informer/informer.h"

namespace etalon::controller {

// How to watch a kind that only backups need. Its CRD or permission may be missing for good.
kube::ReflectorOptions BackupWatch(const kube::Resource& resource, const std::string& ns,
                                   Logger& log);

class Cluster {
 public:
  // Hears the group of whatever changed; see GroupOf.
  using OnChange = std::function<void(const std::string& group)>;

  // `ns`: the only namespace that is looked at; empty: all.
  Cluster(kube::Client& client, const Clock& clock, Executor& executor, Random random, Logger& log,
          const std::string& ns, OnChange on_change);

  void Start();
  // Everything has been listed once.
  bool synced() const;
  // The API server is not heard any more: what is here may be old.
  bool stale() const;
  // Why some list or watch is failing. Empty if all work.
  std::string failure() const;
  // The same for `jobs` and `cron_jobs`. The three functions above ignore them, so that collections
  // are managed without the permissions for backups.
  std::string JobsFailure() const;

  // "shop/orders": what belongs to one collection.
  static std::string GroupOf(const std::string& ns, const std::string& collection) {
    return ns + "/" + collection;
  }

  // Metadata of a child; null: there is none.
  const kube::Meta* Find(const kube::Resource& resource, const std::string& group,
                         const std::string& name) const;
  // An object as the server returned it from a call of ours.
  void TakeOver(const nlohmann::json& object);

  kube::Client& client;
  std::uint64_t applies_changed = 0;    // objects that the API server has changed
  std::uint64_t applies_unchanged = 0;  // those that were as they should be

 private:
  Random random_;

 public:
  kube::Informer<kube::Collection> collections;
  kube::Informer<kube::Pod> pods;
  kube::Informer<kube::StatefulSet> sets;
  kube::Informer<kube::Deployment> deployments;
  kube::Informer<kube::ConfigMap> records;
  kube::Informer<kube::Claim> claims;  // also those of others, grouped by their names
  kube::Informer<kube::Other> services;
  kube::Informer<kube::Other> accounts;
  kube::Informer<kube::Other> budgets;
  kube::Informer<kube::Node> nodes;  // in the group ""
  kube::Informer<kube::Job> jobs;
  kube::Informer<kube::Other> cron_jobs;
};

}  // namespace etalon::controller
