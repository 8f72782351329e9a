// The Secrets of one collection, on the API server. It only gets, creates, patches and deletes
// them by name. Each change first checks that the Secret is ours, and names the UID and the
// resource version that were checked.
//
// Threads: everything on the executor. Callbacks that are open when this is destroyed never run.
#pragma once

#include <functional>
#include <string>

#include "env/task_scope.h"
#include "kube/api/client.h"
#include "operator/resources/resources.h"
#include "operator/security/secret_store.h"

namespace etalon::controller {

class KubeSecretStore final : public SecretStore {
 public:
  using OnChanged = std::function<void(const std::string& name)>;

  // `client` and `owner` outlive this. `on_changed` runs after each successful Put.
  KubeSecretStore(kube::Client& client, const OwnerRef& owner, OnChanged on_changed);

  // Until this or Put is called, Get reports every Secret as absent without a request. Collections
  // that never had security therefore work with an operator that has no access to Secrets.
  void Open() { open_ = true; }

  // Also restores the owner reference of a Secret that the collection has adopted.
  void Get(const std::string& name, UniqueFunction<void(Result<StoredSecret>)> done) override;
  void Put(const std::string& name, const security::Files& files, const std::string& version,
           UniqueFunction<void(Result<std::string>)> done) override;
  void Delete(const std::string& name, const std::string& version,
              UniqueFunction<void(Status)> done) override;

 private:
  using Got = UniqueFunction<void(Result<StoredSecret>)>;

  // Drops `done` after destruction, and replaces messages that could quote the Secret.
  kube::Client::Done Guarded(kube::Client::Done done);
  // An absent Secret is null.
  void Read(const std::string& name, kube::Client::Done done);
  // The same, but fails unless an existing Secret is ours and has this version.
  void ReadForChange(const std::string& name, const std::string& version, kube::Client::Done done);
  Result<StoredSecret> Decode(const Json& live) const;
  void Reclaim(const Json& live, Got done);

  kube::Client& client_;
  const OwnerRef& owner_;
  const OnChanged on_changed_;
  bool open_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::controller
