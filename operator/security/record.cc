#include "operator/security/record.h"

#include <nlohmann/json.hpp>

// These names are a stored format. A field that is added later needs a default when it is read.
namespace etalon::security {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(KeyPair, certificate, key)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Validity, not_before, not_after)
}  // namespace etalon::security

namespace etalon::controller {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SuppliedSecrets, storage, router, operator_client)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SecuritySpec, allow_plaintext_clients,
                                   certificate_lifetime_seconds, ca_lifetime_seconds, ca_rotation,
                                   rotation_grace_seconds, secrets)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(UserSpec, name, authentication, admin, rotation, read, write,
                                   function, watch)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(TrustedCa, pair, fingerprint, validity, trusted_since, usable,
                                   unused_since)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SuppliedLeaf, pair, validity, authorities)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(UserCredential, kind, secret, digest, replaced_at)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(UserRecord, spec, next, current, retired)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SecurityRecord, level, enforced, settings, ca_rotation,
                                   authorities, supplied, users, replicas, secrets)

namespace {

constexpr char kRecordFile[] = "state.json";
constexpr int kRecordFormat = 1;

}  // namespace

const TrustedCa* SecurityRecord::Signer() const {
  const TrustedCa* newest = nullptr;
  for (const TrustedCa& ca : authorities) {
    if (ca.usable && !ca.pair.key.empty()) newest = &ca;
  }
  return newest;
}

security::Files SerializeRecord(const SecurityRecord& record) {
  nlohmann::json json = record;
  json["format"] = kRecordFormat;
  for (auto& user : json["users"]) {
    if (user["spec"]["watch"].empty()) user["spec"].erase("watch");
  }
  return {{kRecordFile, json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)}};
}

Result<SecurityRecord> ParseRecord(const security::Files& files) {
  const auto file = files.find(kRecordFile);
  if (file == files.end()) return InvalidArgument("the file state.json is missing");
  try {
    nlohmann::json json = nlohmann::json::parse(file->second);
    if (json.at("format") != kRecordFormat) {
      return InvalidArgument("state.json was written by a newer operator");
    }
    for (auto& user : json.at("users")) user.at("spec").emplace("watch", nlohmann::json::array());
    auto record = json.get<SecurityRecord>();
    if (record.level <= TlsLevel::kRequire && record.Signer() != nullptr) return record;
  } catch (const nlohmann::json::exception&) {
    // The library's message may quote a key.
    return InvalidArgument("state.json is damaged");
  }
  return InvalidArgument("state.json has no CA or an unknown level");
}

}  // namespace etalon::controller
