#include "operator/security/drafts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "operator/security/secret_names.h"

namespace etalon::controller {
namespace {

security::User PolicyUser(const UserRecord& record) {
  const UserSpec& spec = record.spec;
  security::User user{.grants = {spec.admin,
                                 {spec.read.begin(), spec.read.end()},
                                 {spec.write.begin(), spec.write.end()},
                                 {spec.function.begin(), spec.function.end()},
                                 {spec.watch.begin(), spec.watch.end()}}};
  const auto accept = [&user](const UserCredential& credential) {
    if (!credential.exists()) return;
    const bool password = credential.kind == Authentication::kPassword;
    (password ? user.password_digests : user.key_digests).push_back(credential.digest);
  };
  accept(record.next);
  accept(record.current);
  std::ranges::for_each(record.retired, accept);
  // Sorted, so that publishing a credential does not change the policy.
  std::ranges::sort(user.password_digests);
  std::ranges::sort(user.key_digests);
  user.certificate = !user.key_digests.empty();
  return user;
}

std::string PolicyText(const SecurityRecord& record, security::Role role) {
  const bool router = role == security::Role::kRouter;
  security::Policy policy{
      .accept_plaintext = record.level < TlsLevel::kRequire,
      .accept_plaintext_clients = router && record.settings.allow_plaintext_clients,
      .dial_tls = record.level >= TlsLevel::kDial};
  for (const auto& [name, user] : record.users) {
    if (router || user.spec.admin) policy.users[name] = PolicyUser(user);
  }
  return security::SerializePolicy(policy);
}

class Drafter {
 public:
  Drafter(const SecurityRecord& record, const SecurityFacts& facts, LeafCache& cache)
      : record_(record), facts_(facts), signer_(*record.Signer()), cache_(cache) {
    for (const TrustedCa& ca : record.authorities) trust_ += ca.pair.certificate;
  }

  SecretDrafts Run() && {
    const std::string& collection = facts_.wish.collection;
    const std::string& realm = facts_.wish.realm;
    Add(OperatorSecretName(collection), security::Role::kOperator, {},
        {{"tls", {.identity = {realm, security::Role::kOperator}, .validity = NewValidity()}}});
    Add(RouterSecretName(collection), security::Role::kRouter,
        {{security::kPolicyFile, PolicyText(record_, security::Role::kRouter)}},
        {{"tls",
          {.identity = {realm, security::Role::kRouter},
           .validity = NewValidity(),
           .dns_names = facts_.wish.router_dns_names}}});
    const std::string storage_policy = PolicyText(record_, security::Role::kStorage);
    for (const auto& [shard, replicas] : record_.replicas) {
      Leaves leaves;
      for (const std::string& replica : replicas) {
        leaves[replica] = {.identity = {realm, security::Role::kStorage, replica},
                           .validity = NewValidity()};
      }
      Add(ShardSecretName(collection, shard), security::Role::kStorage,
          {{security::kPolicyFile, storage_policy}}, std::move(leaves));
    }
    for (const auto& [name, user] : record_.users) {
      // At lower levels some processes may not accept TLS, so a client could not use the Secret.
      if (user.current.exists() && record_.level >= TlsLevel::kDial) AddUser(name, user.current);
    }
    return std::move(drafts_);
  }

 private:
  using Leaves = std::map<std::string, security::LeafRequest>;

  security::Validity NewValidity() const {
    return {facts_.now - kBackdateSeconds,
            facts_.now + record_.settings.certificate_lifetime_seconds};
  }

  void AddUser(const std::string& name, const UserCredential& credential) {
    const SecurityWish& wish = facts_.wish;
    security::Files files = {
        {security::kServerNameFile, security::ServerNameOf(wish.realm, security::Role::kRouter)},
        {security::kUsernameFile, name}};
    if (!wish.address.empty()) files[security::kAddressFile] = wish.address;
    if (!wish.service_address.empty()) files[security::kServiceAddressFile] = wish.service_address;
    Leaves leaves;
    if (credential.kind == Authentication::kPassword) {
      files[security::kPasswordFile] = credential.secret;
    } else {
      leaves["tls"] = {.identity = {wish.realm, security::Role::kUser, name},
                       .validity = NewValidity(),
                       .key = credential.secret};
    }
    Add(UserSecretName(wish.collection, name), security::Role::kUser, std::move(files),
        std::move(leaves));
  }

  void Add(const std::string& name, security::Role role, security::Files files, Leaves leaves) {
    SecretDraft& draft = drafts_[name] = {role, std::move(files)};
    draft.files[security::kTrustFile] = trust_;
    if (const auto supplied = record_.supplied.find(std::string(security::RoleName(role)));
        supplied != record_.supplied.end()) {
      leaves.clear();
      draft.files[security::kCertificateFile] = supplied->second.pair.certificate;
      draft.files[security::kKeyFile] = supplied->second.pair.key;
      draft.expiry = supplied->second.validity.not_after;
    }
    const StoredSecret* stored = facts_.Secret(name);
    const bool ours = stored != nullptr && stored->owner == StoredSecret::kOurs;
    bool complete = ours;
    for (auto& [stem, request] : leaves) {
      const security::Certificate* leaf =
          ours ? Keep(stored->files, stem, request, &draft) : nullptr;
      complete = complete && leaf != nullptr;
      if (leaf == nullptr || IsDue(*leaf)) draft.to_issue[stem] = std::move(request);
    }
    draft.current = complete && draft.files == stored->files;
  }

  // Copies the stored certificate and key into `draft` if they are what `request` asks for.
  const security::Certificate* Keep(const security::Files& stored, const std::string& stem,
                                    const security::LeafRequest& request, SecretDraft* draft) {
    const auto certificate = stored.find(stem + ".crt");
    const auto key = stored.find(stem + ".key");
    if (certificate == stored.end() || key == stored.end()) return nullptr;
    if (!request.key.empty() && key->second != request.key) return nullptr;
    const security::Certificate* leaf = cache_.Check({certificate->second, key->second}, signer_);
    if (leaf == nullptr || leaf->identity != request.identity) return nullptr;
    for (const std::string& dns_name : request.dns_names) {
      if (std::ranges::count(leaf->dns_names, dns_name) == 0) return nullptr;
    }
    draft->files.insert({*certificate, *key});
    draft->expiry = draft->expiry == 0 ? leaf->not_after : std::min(draft->expiry, leaf->not_after);
    return leaf;
  }

  bool IsDue(const security::Certificate& leaf) const {
    const std::int64_t now = facts_.now;
    const std::int64_t lifetime = record_.settings.certificate_lifetime_seconds;
    // The clock was set back, or the spec now asks for a shorter lifetime.
    if (now < leaf.not_before || leaf.not_after > now + lifetime + kBackdateSeconds) return true;
    // A new certificate would not last longer than this one.
    if (leaf.not_after >= signer_.validity.not_after) return false;
    const std::int64_t issued = leaf.not_before + kBackdateSeconds;
    return now >= issued + std::min(lifetime, leaf.not_after - issued) / 3;
  }

  const SecurityRecord& record_;
  const SecurityFacts& facts_;
  const TrustedCa& signer_;
  LeafCache& cache_;
  std::string trust_;
  SecretDrafts drafts_;
};

}  // namespace

SecretDrafts DraftSecrets(const SecurityRecord& record, const SecurityFacts& facts,
                          LeafCache& cache) {
  return Drafter(record, facts, cache).Run();
}

Result<security::Files> CompleteDraft(const SecretDraft& draft, const TrustedCa& signer) {
  security::Files files = draft.files;
  for (const auto& [stem, request] : draft.to_issue) {
    ETALON_ASSIGN_OR_RETURN(security::KeyPair pair, security::Issue(signer.pair, request));
    files[stem + ".crt"] = std::move(pair.certificate);
    files[stem + ".key"] = request.key.empty() ? pair.key : request.key;
  }
  return files;
}

}  // namespace etalon::controller
