#include "operator/platform/kubernetes/kube_secret_store.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <utility>

#include "kube/api/json.h"
#include "operator/platform/kubernetes/children.h"
#include "operator/platform/kubernetes/inventory.h"

namespace etalon::controller {
namespace {

// The API server and admission webhooks may quote the request when they reject it.
Status WithoutContent(const Status& status) {
  const std::string& message = status.message();
  std::string safe = "the API server did not respond";
  switch (status.code()) {
    case Code::kPermissionDenied:
      // Authorization and quotas use this form, and name only the object.
      safe = message.starts_with("secrets ") && message.find(" is forbidden: ") != std::string::npos
                 ? message
                 : "an admission webhook or policy denied the request";
      if (safe.find(" cannot ") != std::string::npos)
        safe += "; upgrade the operator's RBAC roles, with the chart value rbac.secrets=true";
      break;
    case Code::kInvalidArgument:
      safe = "the API server rejected it: it is immutable, too large, or denied by a policy";
      break;
    case Code::kUnauthenticated:
      safe = "the API server rejected the operator's credentials";
      break;
    case Code::kAlreadyExists:
    case Code::kAborted:
    case Code::kNotFound:
      safe = "it was created, changed or deleted in the meantime";
      break;
    default:
      break;
  }
  return {status.code(), Reason::kNone, std::move(safe)};
}

kube::Preconditions PreconditionsOf(const Json& live) {
  return {kube::TextAt(live, {"metadata", "uid"}),
          kube::TextAt(live, {"metadata", "resourceVersion"})};
}

std::string SecretVersion(const Json& live) {
  const kube::Preconditions both = PreconditionsOf(live);
  return both.uid + "/" + both.resource_version;
}

Json EncodedFiles(const security::Files& files) {
  Json out = Json::object();
  for (const auto& [name, content] : files) out[name] = absl::Base64Escape(content);
  return out;
}

// The annotations tie it to the collection if the owner reference is removed.
Json EmptySecret(const OwnerRef& owner, const std::string& name) {
  Json out = Stamped(owner, Secret(owner, name));
  out["metadata"]["annotations"].erase(kContentAnnotation);
  return out;
}

}  // namespace

KubeSecretStore::KubeSecretStore(kube::Client& client, const OwnerRef& owner, OnChanged on_changed)
    : client_(client), owner_(owner), on_changed_(std::move(on_changed)) {}

kube::Client::Done KubeSecretStore::Guarded(kube::Client::Done done) {
  return tasks_.Bind([done = std::move(done)](Result<Json> result) mutable {
    if (!result.ok()) return done(WithoutContent(result.status()));
    done(std::move(result));
  });
}

void KubeSecretStore::Read(const std::string& name, kube::Client::Done done) {
  client_.Get(kube::kSecrets, {owner_.ns, name},
              Guarded([done = std::move(done)](Result<Json> live) mutable {
                if (live.status().code() == Code::kNotFound) return done(Json());
                done(std::move(live));
              }));
}

Result<StoredSecret> KubeSecretStore::Decode(const Json& live) const {
  const Result<kube::Other> object = kube::Decode<kube::Other>(live);
  if (!object.ok()) return object.status();
  const kube::Meta& meta = object->meta;
  const bool ours = IsChildOf(owner_, meta);
  // The garbage collector is about to delete what a deleted predecessor still controls.
  const bool of_predecessor = !ours && !meta.owner_uid.empty() &&
                              meta.Label(kCollectionLabel) == owner_.name &&
                              !meta.Annotation(kIntentAnnotation).empty();
  if (of_predecessor) {
    return Unavailable(Reason::kNone,
                       fmt::format("the previous Secret {} is still being deleted", meta.name));
  }
  StoredSecret out{ours ? StoredSecret::kOurs : StoredSecret::kForeign, {}, SecretVersion(live)};
  const Json data = live.value("data", Json::object());
  for (const auto& [name, value] : data.items()) {
    if (!value.is_string() || !absl::Base64Unescape(value.get<std::string>(), &out.files[name]))
      return InvalidArgument(fmt::format("{} of the Secret {} is not base64", name, meta.name));
  }
  return out;
}

void KubeSecretStore::Get(const std::string& name, Got done) {
  if (!open_) return done(StoredSecret());
  Read(name, [this, done = std::move(done)](const Result<Json>& live) mutable {
    if (!live.ok()) return done(live.status());
    if (live->is_null()) return done(StoredSecret());
    Result<StoredSecret> secret = Decode(*live);
    if (secret.ok() && secret->owner == StoredSecret::kOurs &&
        kube::Decode<kube::Other>(*live)->meta.owner_uid.empty()) {
      return Reclaim(*live, std::move(done));
    }
    done(std::move(secret));
  });
}

// `kubectl delete --cascade=orphan` removes owner references on purpose, so the collection is read
// first.
void KubeSecretStore::Reclaim(const Json& live, Got done) {
  auto on_owner = [this, live, done = std::move(done)](const Result<Json>& owner) mutable {
    if (!owner.ok()) return done(owner.status());
    if (kube::TextAt(*owner, {"metadata", "uid"}) != owner_.uid ||
        !kube::TextAt(*owner, {"metadata", "deletionTimestamp"}).empty()) {
      return done(Unavailable(Reason::kNone, "the collection is being deleted"));
    }
    const kube::ObjectKey key = kube::KeyOf(live);
    Json metadata = EmptySecret(owner_, key.name).at("metadata");
    for (const Json& other : live.at("metadata").value("ownerReferences", Json::array())) {
      if (kube::TextAt(other, {"uid"}) != owner_.uid) metadata["ownerReferences"].push_back(other);
    }
    client_.Patch(kube::kSecrets, key, {{"metadata", metadata}}, PreconditionsOf(live), "",
                  Guarded([this, done = std::move(done)](const Result<Json>& patched) mutable {
                    if (!patched.ok()) return done(patched.status());
                    done(Decode(*patched));
                  }));
  };
  client_.Get(kube::kCollections, {owner_.ns, owner_.name}, Guarded(std::move(on_owner)));
}

void KubeSecretStore::ReadForChange(const std::string& name, const std::string& version,
                                    kube::Client::Done done) {
  Read(name, [this, version, done = std::move(done)](Result<Json> live) mutable {
    if (!live.ok() || live->is_null()) return done(std::move(live));
    const Result<kube::Other> object = kube::Decode<kube::Other>(*live);
    if (!object.ok()) return done(object.status());
    if (!IsChildOf(owner_, object->meta))
      return done(NameConflict(kube::kSecrets, object->meta, owner_));
    if (SecretVersion(*live) != version)
      return done(Aborted(Reason::kNone, "it was changed in the meantime"));
    done(std::move(live));
  });
}

void KubeSecretStore::Put(const std::string& name, const security::Files& files,
                          const std::string& version,
                          UniqueFunction<void(Result<std::string>)> done) {
  open_ = true;  // Get must not report a Secret as absent that this may have created.
  kube::Client::Done finish = [this, name,
                               done = std::move(done)](const Result<Json>& written) mutable {
    if (!written.ok()) return done(written.status());
    // A Secret that was deleted by hand is created again while pods still mount it.
    on_changed_(name);
    done(SecretVersion(*written));
  };
  if (version.empty()) {
    Json secret = EmptySecret(owner_, name);
    secret["data"] = EncodedFiles(files);
    return client_.Create(kube::kSecrets, secret, Guarded(std::move(finish)));
  }
  ReadForChange(name, version,
                [this, data = EncodedFiles(files),
                 finish = std::move(finish)](const Result<Json>& live) mutable {
                  if (!live.ok()) return finish(live.status());
                  if (live->is_null())
                    return finish(Aborted(Reason::kNone, "it was deleted in the meantime"));
                  const Json old = live->value("data", Json::object());
                  for (const auto& [file, content] : old.items()) data.emplace(file, nullptr);
                  client_.Patch(kube::kSecrets, kube::KeyOf(*live), {{"data", data}},
                                PreconditionsOf(*live), "", Guarded(std::move(finish)));
                });
}

void KubeSecretStore::Delete(const std::string& name, const std::string& version,
                             UniqueFunction<void(Status)> done) {
  ReadForChange(name, version, [this, done = std::move(done)](const Result<Json>& live) mutable {
    if (!live.ok() || live->is_null()) return done(live.status());
    client_.Delete(kube::kSecrets, kube::KeyOf(*live), PreconditionsOf(*live),
                   kube::Client::Dependents::kBackground,
                   Guarded([done = std::move(done)](const Result<Json>& result) mutable {
                     done(result.status());
                   }));
  });
}

}  // namespace etalon::controller
