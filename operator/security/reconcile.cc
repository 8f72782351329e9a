#include "operator/security/reconcile.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/security/drafts.h"
#include "operator/security/secret_names.h"
#include "operator/security/secure_condition.h"
#include "operator/security/spread.h"
#include "operator/security/supplied.h"
#include "operator/security/trust_steps.h"
#include "operator/security/user_steps.h"

namespace etalon::controller {
namespace {

// The derived Secrets that `record` has, or will have without another change of the spec.
std::set<std::string> DerivedNames(const std::string& collection, const SecurityRecord& record) {
  std::set<std::string> names = {OperatorSecretName(collection), RouterSecretName(collection)};
  for (const auto& [shard, replicas] : record.replicas) {
    names.insert(ShardSecretName(collection, shard));
  }
  for (const auto& [name, user] : record.users) names.insert(UserSecretName(collection, name));
  return names;
}

// What a record that replaces a lost one is recovered from.
std::set<std::string> RecoveryNames(const SecurityWish& wish) {
  std::set<std::string> names = {RouterSecretName(wish.collection)};
  for (const UserSpec& user : EffectiveUsers(wish)) {
    names.insert(UserSecretName(wish.collection, user.name));
  }
  return names;
}

// Processes that run in plaintext stay managed. No other is started or restarted.
SecurityDecision WithoutRecord(const SecurityFacts& facts, Condition condition) {
  SecurityDecision out;
  out.status.mounted = facts.AnyStorage(&ProcessFacts::secured);
  const bool is_new = !facts.AnyStorage([](const ProcessFacts&) { return true; });
  if (out.status.mounted || (facts.wish.security && is_new)) {
    out.status.blocker = condition.message;
  }
  out.status.users_pending = facts.wish.security.has_value();
  out.status.condition = std::move(condition);
  return out;
}

SecurityDecision Failed(const SecurityFacts& facts, std::string reason, std::string message) {
  return WithoutRecord(facts,
                       MakeSecure(ConditionStatus::kFalse, std::move(reason), std::move(message)));
}

SecurityDecision Unreadable(const SecurityFacts& facts, const std::string& name) {
  return WithoutRecord(
      facts, MakeSecure(ConditionStatus::kUnknown, "SecretsUnavailable", facts.WhyUnknown(name)));
}

TlsLevel NextLevel(const SecurityFacts& facts, const Spread& spread, const SecurityRecord& record) {
  const TlsLevel level = record.level;
  if (!facts.processes_known) return level;
  const bool wanted = facts.wish.security.has_value();
  // If no process has the files, the level is in force nowhere and can be left at once.
  if (!facts.AnySecured() &&
      (!wanted || (facts.AnyStorage(&ProcessFacts::running) && level >= TlsLevel::kDial))) {
    return TlsLevel::kUnmounted;
  }
  const bool stored = spread.server_secret.empty();
  if (!wanted) {
    // The way back must not wait for what may have stopped the way forward, such as a rollout.
    const bool confirmed = spread.secured_process.empty();
    if (level == TlsLevel::kRequire) return TlsLevel::kDial;
    if (level == TlsLevel::kDial) return confirmed && stored ? TlsLevel::kAccept : level;
    return confirmed ? TlsLevel::kUnmounted : level;
  }
  if (level == TlsLevel::kUnmounted) {
    // A restarted replica could not start without its certificate.
    return stored && facts.replicas == record.replicas ? TlsLevel::kAccept : level;
  }
  if (!spread.Loaded() || facts.routers_changing) return level;
  if (level == TlsLevel::kAccept) return TlsLevel::kDial;
  return spread.stream.empty() ? TlsLevel::kRequire : level;
}

// The steps that were confirmed come before the changes of the spec, which nobody has seen yet.
Result<SecurityRecord> Advance(const SecurityFacts& facts, const SecretDrafts& drafts,
                               const Spread& spread, const SuppliedOffers& offers,
                               SecurityRecord record) {
  const SecurityWish& wish = facts.wish;
  if (record.level == TlsLevel::kRequire && spread.Loaded()) record.enforced = true;
  // A record that is being created has no drafts, and its level is already chosen.
  if (!drafts.empty()) record.level = NextLevel(facts, spread, record);
  if (record.level != TlsLevel::kRequire) record.enforced = false;
  if (wish.security) {
    if (wish.security->allow_plaintext_clients != record.settings.allow_plaintext_clients) {
      record.enforced = false;
    }
    record.settings = *wish.security;
  }
  PublishCredentials(facts, drafts, spread, &record);
  ETALON_RETURN_IF_ERROR(AdvanceTrust(facts, spread, offers, &record));
  if (wish.security) ETALON_RETURN_IF_ERROR(ApplyUsers(facts, &record));
  if (facts.replicas) record.replicas = *facts.replicas;
  std::erase_if(record.secrets, [&](const std::string& name) {
    const StoredSecret* stored = facts.Secret(name);
    return stored != nullptr && stored->owner != StoredSecret::kOurs;
  });
  record.secrets.merge(DerivedNames(wish.collection, record));
  return record;
}

// If the state Secret was deleted, the routers' Secret still has the level and the trusted CAs.
void RecoverFromRouters(const SecurityFacts& facts, SecurityRecord* record) {
  const StoredSecret& stored = *facts.Secret(RouterSecretName(facts.wish.collection));
  if (stored.owner != StoredSecret::kOurs) return;
  const auto config = security::ParseServerConfig(stored.files, security::Role::kRouter, "");
  if (!config.ok()) return;
  record->level = !config->policy.accept_plaintext ? TlsLevel::kRequire
                  : config->policy.dial_tls        ? TlsLevel::kDial
                                                   : TlsLevel::kAccept;
  for (const security::Certificate& ca : config->trusted) Trust(ca, record).usable = true;
}

SecurityDecision CreateRecord(const SecurityFacts& facts) {
  const SecurityWish& wish = facts.wish;
  if (!facts.NeedsRecord()) {
    SecurityDecision out;
    out.status.condition = PlaintextCondition();
    out.settled = true;
    return out;
  }
  if (!facts.processes_known) return Failed(facts, "Enabling", "waiting for the list of processes");
  for (const std::string& name : RecoveryNames(wish)) {
    if (facts.Secret(name) == nullptr) return Unreadable(facts, name);
  }
  const SuppliedOffers offers = CheckSupplied(facts);
  if (!offers.problem.empty()) return Failed(facts, "InvalidSecret", offers.problem);

  SecurityRecord record;
  if (!facts.AnyStorage([](const ProcessFacts& storage) { return !storage.secured; })) {
    record.level = TlsLevel::kRequire;
  }
  RecoverFromRouters(facts, &record);
  RecoverUsers(facts, &record);
  const auto created = Advance(facts, {}, {.server_secret = "all"}, offers, std::move(record));
  if (!created.ok()) return Failed(facts, "IssuingFailed", created.status().message());
  SecurityDecision out = Failed(facts, "Enabling", "waiting for the CA to be stored");
  out.writes.push_back({StateSecretName(wish.collection), SerializeRecord(*created), ""});
  return out;
}

// Deletes the Secrets of `record` that are not among `kept`. Returns whether all are gone.
bool DeleteSurplus(const SecurityFacts& facts, const SecurityRecord& record,
                   const SecretDrafts& kept, std::vector<SecretWrite>* writes) {
  bool gone = true;
  for (const std::string& name : record.secrets) {
    const StoredSecret* stored = facts.Secret(name);
    if (kept.contains(name) || (stored != nullptr && stored->owner != StoredSecret::kOurs))
      continue;
    gone = false;
    if (stored != nullptr && writes->size() < kMaxSecretWrites) {
      writes->push_back({name, std::nullopt, stored->version});
    }
  }
  return gone;
}

// The routers' Secret goes first, because it is what withdraws a user.
Status WriteDrafts(const SecurityFacts& facts, const SecurityRecord& record,
                   const SecretDrafts& drafts, std::vector<SecretWrite>* writes) {
  for (const security::Role role : {security::Role::kRouter, security::Role::kOperator,
                                    security::Role::kStorage, security::Role::kUser}) {
    for (const auto& [name, draft] : drafts) {
      if (draft.role != role || (draft.current && draft.to_issue.empty())) continue;
      const StoredSecret* stored = facts.Secret(name);
      if (stored == nullptr || stored->owner == StoredSecret::kForeign) continue;
      if (writes->size() >= kMaxSecretWrites) return OkStatus();
      ETALON_ASSIGN_OR_RETURN(security::Files files, CompleteDraft(draft, *record.Signer()));
      writes->push_back({name, std::move(files), stored->version});
    }
  }
  return OkStatus();
}

// Whether a process that looks for STEM.crt can start with the Secret.
bool HasCertificate(const StoredSecret* stored, const std::string& stem) {
  return stored != nullptr && stored->owner == StoredSecret::kOurs &&
         (stored->files.contains(stem + ".crt") ||
          stored->files.contains(security::kCertificateFile));
}

CertificateExpiry EarliestExpiry(const SecurityRecord& record, const SecretDrafts& drafts) {
  CertificateExpiry expiry{.ca = record.Signer()->validity.not_after};
  for (const auto& [name, draft] : drafts) {
    if (draft.expiry == 0) continue;
    expiry.leaf = expiry.leaf == 0 ? draft.expiry : std::min(expiry.leaf, draft.expiry);
  }
  for (const TrustedCa& ca : record.authorities) {
    for (const auto& [role, leaf] : record.supplied) {
      if (!leaf.authorities.contains(ca.fingerprint)) continue;
      expiry.ca = std::min(expiry.ca, ca.validity.not_after);
    }
  }
  return expiry;
}

SecurityStatus StatusOfRecord(const SecurityFacts& facts, const SecurityRecord& record,
                              const SecretDrafts& drafts) {
  const std::string& collection = facts.wish.collection;
  SecurityStatus status;
  status.mounted = record.level != TlsLevel::kUnmounted;
  for (const auto& [shard, replicas] : record.replicas) {
    const StoredSecret* stored = facts.Secret(ShardSecretName(collection, shard));
    for (const std::string& replica : replicas) {
      if (HasCertificate(stored, replica)) status.ready_storages.insert(replica);
    }
  }
  status.ready_routers = HasCertificate(facts.Secret(RouterSecretName(collection)), "tls");
  const std::string own = OperatorSecretName(collection);
  if (record.level >= TlsLevel::kDial && !HasCertificate(facts.Secret(own), "tls")) {
    status.blocker = fmt::format("the operator has no certificate in the Secret {}", own);
  }
  for (const auto& [name, user] : record.users) {
    const auto draft = drafts.find(UserSecretName(collection, name));
    if (draft == drafts.end() || !draft->second.current) status.users_pending = true;
  }
  status.users_pending = status.users_pending && facts.wish.security;
  status.expiry = EarliestExpiry(record, drafts);
  return status;
}

SecurityDecision FollowRecord(const SecurityFacts& facts, const StoredSecret& state,
                              const SecurityRecord& record, LeafCache& cache) {
  const std::string state_name = StateSecretName(facts.wish.collection);
  SecurityDecision out;
  if (!facts.wish.security && record.level == TlsLevel::kUnmounted && facts.processes_known &&
      !facts.AnySecured() && !facts.routers_changing) {
    out.status.condition =
        MakeSecure(ConditionStatus::kFalse, "Disabling", "waiting for the Secrets to be deleted");
    // The state goes last, because it has the names of the others.
    if (DeleteSurplus(facts, record, {}, &out.writes)) {
      out.writes.push_back({state_name, std::nullopt, state.version});
    }
    return out;
  }
  const SecretDrafts drafts = DraftSecrets(record, facts, cache);
  const Spread spread = MeasureSpread(record, drafts, facts);
  const SuppliedOffers offers = CheckSupplied(facts);
  out.status = StatusOfRecord(facts, record, drafts);
  out.status.condition = DescribeSecurity(facts, record, drafts, spread, offers.problem);
  out.dial_tls = record.level >= TlsLevel::kDial;
  out.settled = record.enforced && spread.Complete();

  const Result<SecurityRecord> next = Advance(facts, drafts, spread, offers, record);
  Status issued = next.status();
  if (next.ok()) {
    if (security::Files files = SerializeRecord(*next); files != SerializeRecord(record)) {
      out.writes.push_back({state_name, std::move(files), state.version});
      return out;
    }
    issued = WriteDrafts(facts, record, drafts, &out.writes);
    DeleteSurplus(facts, record, drafts, &out.writes);
  }
  if (!issued.ok()) {
    out.status.condition = MakeSecure(ConditionStatus::kFalse, "IssuingFailed", issued.message());
  }
  return out;
}

SecurityDecision Decide(const SecurityFacts& facts, LeafCache& cache) {
  const std::string name = StateSecretName(facts.wish.collection);
  const StoredSecret* state = facts.Secret(name);
  const bool needed = facts.NeedsRecord();
  if (state == nullptr) return needed ? Unreadable(facts, name) : CreateRecord(facts);
  if (state->owner == StoredSecret::kAbsent ||
      (state->owner == StoredSecret::kForeign && !needed)) {
    return CreateRecord(facts);
  }
  if (state->owner == StoredSecret::kForeign) {
    return Failed(facts, "Conflict",
                  fmt::format("the Secret {} does not belong to this collection: delete it or give "
                              "it another name",
                              name));
  }
  const Result<SecurityRecord> record = ParseRecord(state->files);
  if (!record.ok()) {
    return Failed(facts, "StateDamaged",
                  fmt::format("the Secret {} cannot be used: {}; restore it, or delete it to get a "
                              "new CA",
                              name, record.status().message()));
  }
  return FollowRecord(facts, *state, *record, cache);
}

}  // namespace

std::set<std::string> SecretsToRead(const SecurityFacts& facts) {
  const SecurityWish& wish = facts.wish;
  std::set<std::string> names = {StateSecretName(wish.collection)};
  if (facts.NeedsRecord()) names.merge(RecoveryNames(wish));
  for (const auto& [role, name] : SuppliedNames(wish.security.value_or(SecuritySpec()))) {
    names.insert(name);
  }
  const StoredSecret* state = facts.Secret(StateSecretName(wish.collection));
  if (state == nullptr || state->owner != StoredSecret::kOurs) return names;
  if (Result<SecurityRecord> record = ParseRecord(state->files); record.ok()) {
    names.merge(record->secrets);
  }
  return names;
}

SecurityDecision ReconcileSecurity(const SecurityFacts& facts, LeafCache& cache) {
  SecurityDecision out = Decide(facts, cache);
  cache.Sweep();
  if (facts.wish.paused && !out.writes.empty()) {
    out.writes.clear();
    out.status.condition =
        MakeSecure(ConditionStatus::kUnknown, "Paused",
                   "a Secret needs to be renewed or changed, but spec.paused is true");
  }
  // A blocker is reported as Stalled already.
  out.status.stalled = out.status.blocker.empty() && NeedsTheUser(out.status.condition);
  return out;
}

}  // namespace etalon::controller
