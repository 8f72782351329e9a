#include "operator/security/user_steps.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "operator/security/secret_names.h"
#include "security/crypto.h"

namespace etalon::controller {
namespace {

// Rotating more often than this within one grace period withdraws the oldest credential early.
constexpr std::size_t kMaxRetired = 4;

UserCredential PasswordCredential(const std::string& password) {
  return {Authentication::kPassword, password, security::Sha256Hex(password)};
}

Result<UserCredential> KeyCredential(const security::KeyPair& pair) {
  ETALON_ASSIGN_OR_RETURN(const auto chain, security::ParseCertificates(pair.certificate));
  return UserCredential{Authentication::kCertificate, pair.key, chain.front().key_digest};
}

Result<UserCredential> NewCredential(const UserSpec& user, const std::string& realm,
                                     const TrustedCa& signer) {
  if (user.authentication == Authentication::kPassword) {
    return PasswordCredential(security::NewPassword());
  }
  // Only the key is kept. The certificate is issued when the user's Secret is written.
  ETALON_ASSIGN_OR_RETURN(
      const security::KeyPair pair,
      security::Issue(signer.pair, {{realm, security::Role::kUser, user.name}, signer.validity}));
  return KeyCredential(pair);
}

}  // namespace

std::vector<UserSpec> EffectiveUsers(const SecurityWish& wish) {
  std::vector<UserSpec> users = wish.users;
  if (std::ranges::find(users, kAdminUser, &UserSpec::name) == users.end()) {
    users.push_back({.name = kAdminUser, .admin = true});
  }
  return users;
}

void PublishCredentials(const SecurityFacts& facts, const SecretDrafts& drafts,
                        const Spread& spread, SecurityRecord* record) {
  for (auto& [name, user] : record->users) {
    const auto draft = drafts.find(UserSecretName(facts.wish.collection, name));
    const bool published = draft != drafts.end() && draft->second.current;
    for (UserCredential& old : user.retired) {
      if (old.replaced_at == 0 && published) old.replaced_at = facts.now;
    }
    std::erase_if(user.retired, [&](const UserCredential& old) {
      return old.replaced_at != 0 &&
             facts.now >= old.replaced_at + record->settings.rotation_grace_seconds;
    });
    // An admin also logs in at storages.
    const bool accepted =
        spread.routers_have_policy && (!user.spec.admin || spread.storages_have_policy);
    if (!user.next.exists() || !accepted) continue;
    if (user.current.exists()) user.retired.push_back({user.current.kind, "", user.current.digest});
    if (user.retired.size() > kMaxRetired) user.retired.erase(user.retired.begin());
    user.current = std::exchange(user.next, {});
  }
}

Status ApplyUsers(const SecurityFacts& facts, SecurityRecord* record) {
  std::map<std::string, UserRecord> users;
  for (const UserSpec& spec : EffectiveUsers(facts.wish)) {
    UserRecord& user = users[spec.name] = record->users[spec.name];
    // The built-in admin must not promote the credentials of a removed user with its name.
    const bool built_in = std::ranges::count(facts.wish.users, spec.name, &UserSpec::name) == 0;
    if (built_in && !user.spec.admin) user = {};
    const UserCredential& newest = user.next.exists() ? user.next : user.current;
    if (!newest.exists() || newest.kind != spec.authentication ||
        user.spec.rotation != spec.rotation) {
      ETALON_ASSIGN_OR_RETURN(user.next, NewCredential(spec, facts.wish.realm, *record->Signer()));
    }
    user.spec = spec;
  }
  record->users = std::move(users);
  return OkStatus();
}

void RecoverUsers(const SecurityFacts& facts, SecurityRecord* record) {
  for (const UserSpec& spec : EffectiveUsers(facts.wish)) {
    const StoredSecret* stored = facts.Secret(UserSecretName(facts.wish.collection, spec.name));
    if (stored == nullptr || stored->owner != StoredSecret::kOurs) continue;
    const auto found = security::ParseClientCredentials(stored->files);
    if (!found.ok()) continue;
    const Result<UserCredential> credential = found->password.empty()
                                                  ? KeyCredential({found->certificate, found->key})
                                                  : PasswordCredential(found->password);
    if (credential.ok()) record->users[spec.name] = {.spec = spec, .current = *credential};
  }
}

}  // namespace etalon::controller
