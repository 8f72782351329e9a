#include "operator/security/trust_steps.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace etalon::controller {
namespace {

constexpr std::int64_t kRotateInLast = 3;  // A rotation starts in the last third of a lifetime.
constexpr std::int64_t kHurryInLast = 12;  // In the last twelfth, it waits for nobody.

// True in the last of `parts` parts of the lifetime, and outside it. Backdating does not count.
bool IsInLast(std::int64_t parts, security::Validity validity, std::int64_t now) {
  const std::int64_t lifetime =
      std::max<std::int64_t>(0, validity.not_after - validity.not_before - kBackdateSeconds);
  return now < validity.not_before || validity.not_after - now <= lifetime / parts;
}

TrustedCa* NewestOwn(SecurityRecord* record) {
  TrustedCa* newest = nullptr;
  for (TrustedCa& ca : record->authorities) {
    if (!ca.pair.key.empty()) newest = &ca;
  }
  return newest;
}

std::set<std::string> AuthoritiesInUse(const SecurityRecord& record) {
  std::set<std::string> used;
  if (const TrustedCa* signer = record.Signer()) used.insert(signer->fingerprint);
  for (const auto& [role, leaf] : record.supplied) {
    used.insert(leaf.authorities.begin(), leaf.authorities.end());
  }
  return used;
}

void NoteSpread(const Spread& spread, std::int64_t now, SecurityRecord* record) {
  const std::set<std::string> used = AuthoritiesInUse(*record);
  for (TrustedCa& ca : record->authorities) {
    if (ca.trusted_since == 0 && spread.Loaded() && spread.user_secret.empty()) {
      ca.trusted_since = now;
    }
    if (ca.usable && ca.unused_since == 0 && !used.contains(ca.fingerprint) && spread.Complete()) {
      ca.unused_since = now;
    }
    if (ca.trusted_since != 0 &&
        now >= ca.trusted_since + record->settings.rotation_grace_seconds) {
      ca.usable = true;
    }
  }
}

Status RotateOwn(const SecurityFacts& facts, SecurityRecord* record) {
  const SecuritySpec& settings = record->settings;
  const TrustedCa* newest = NewestOwn(record);
  const bool requested = record->ca_rotation != settings.ca_rotation;
  if (newest == nullptr || requested ||
      IsInLast(newest->usable ? kRotateInLast : kHurryInLast, newest->validity, facts.now)) {
    ETALON_ASSIGN_OR_RETURN(
        security::KeyPair pair,
        security::NewAuthority(facts.wish.realm, {facts.now - kBackdateSeconds,
                                                  facts.now + settings.ca_lifetime_seconds}));
    ETALON_ASSIGN_OR_RETURN(const auto parsed, security::ParseCertificates(pair.certificate));
    Trust(parsed.front(), record).pair.key = std::move(pair.key);
    record->ca_rotation = settings.ca_rotation;
  }
  const TrustedCa* signer = record->Signer();
  if (signer == nullptr || IsInLast(kHurryInLast, signer->validity, facts.now)) {
    NewestOwn(record)->usable = true;
  }
  // A CA that has been succeeded never signs again.
  for (TrustedCa& ca : record->authorities) {
    if (&ca == record->Signer()) break;
    ca.pair.key.clear();
  }
  return OkStatus();
}

void AdoptSupplied(const SuppliedOffers& offers, bool first, std::int64_t now,
                   SecurityRecord* record) {
  std::set<std::string, std::less<>> roles;
  for (const auto& [role, name] : SuppliedNames(record->settings)) {
    roles.emplace(security::RoleName(role));
  }
  std::erase_if(record->supplied, [&](const auto& one) { return !roles.contains(one.first); });
  for (const auto& [role, offer] : offers.valid) {
    const auto in_use = record->supplied.find(role);
    bool adopt = first || (in_use != record->supplied.end() &&
                           IsInLast(kHurryInLast, in_use->second.validity, now));
    for (const TrustedCa& ca : record->authorities) {
      // Others' certificates can outlive their CA.
      adopt = adopt || (in_use != record->supplied.end() && ca.validity.not_after < now &&
                        in_use->second.authorities.contains(ca.fingerprint));
    }
    for (const security::Certificate& certificate : offer.authorities) {
      TrustedCa& ca = Trust(certificate, record);
      if (ca.fingerprint != offer.issuer) continue;
      ca.usable = ca.usable || adopt;
      if (ca.usable) record->supplied[role] = offer.leaf;
    }
  }
}

void DropUnused(const SuppliedOffers& offers, std::int64_t now, SecurityRecord* record) {
  std::set<std::string> wanted = AuthoritiesInUse(*record);
  wanted.insert(NewestOwn(record)->fingerprint);
  for (const auto& [role, offer] : offers.valid) {
    wanted.insert(offer.leaf.authorities.begin(), offer.leaf.authorities.end());
  }
  for (TrustedCa& ca : record->authorities) {
    if (wanted.contains(ca.fingerprint)) ca.unused_since = 0;
  }
  const std::int64_t grace = record->settings.rotation_grace_seconds;
  std::erase_if(record->authorities, [&](const TrustedCa& ca) {
    return !wanted.contains(ca.fingerprint) &&
           (!ca.usable || ca.validity.not_after < now ||
            (ca.unused_since != 0 && now >= ca.unused_since + grace));
  });
}

}  // namespace

TrustedCa& Trust(const security::Certificate& ca, SecurityRecord* record) {
  const auto known =
      std::ranges::find(record->authorities, ca.fingerprint, &TrustedCa::fingerprint);
  if (known != record->authorities.end()) return *known;
  return record->authorities.emplace_back(
      TrustedCa{{ca.pem, ""}, ca.fingerprint, {ca.not_before, ca.not_after}});
}

Status AdvanceTrust(const SecurityFacts& facts, const Spread& spread, const SuppliedOffers& offers,
                    SecurityRecord* record) {
  const bool first = record->Signer() == nullptr;
  if (!first) NoteSpread(spread, facts.now, record);
  ETALON_RETURN_IF_ERROR(RotateOwn(facts, record));
  AdoptSupplied(offers, first, facts.now, record);
  DropUnused(offers, facts.now, record);
  return OkStatus();
}

}  // namespace etalon::controller
