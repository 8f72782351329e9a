// Any bytes as security.json, as a certificate's identity and as a call's authorization. What is
// accepted survives a round trip, and nothing grants access that the text does not spell out.

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/check.h"
#include "security/caller.h"
#include "security/crypto.h"
#include "security/identity.h"
#include "security/policy.h"

namespace etalon::security {
namespace {

void CheckPolicy(const std::string& text) {
  const Result<Policy> policy = ParsePolicy(text);
  if (!policy.ok()) {
    ETALON_CHECK(policy.status().code() == Code::kInvalidArgument, policy.status().ToString());
    return;
  }
  ETALON_CHECK(ParsePolicy(SerializePolicy(*policy)).value() == *policy, "the policy changed");
  bool permissive = policy->accept_plaintext || policy->accept_plaintext_clients;
  for (const auto& [name, user] : policy->users) {
    permissive = permissive || user.grants.admin || user.certificate;
  }
  ETALON_CHECK(!permissive || text.find("true") != std::string::npos, "access without a grant");
  ETALON_CHECK(policy->dial_tls || text.find("false") != std::string::npos, "TLS was turned off");
}

void CheckNames(const std::string& text) {
  if (const Result<Identity> identity = ParseIdentity(text); identity.ok()) {
    ETALON_CHECK(UriOf(*identity) == text, "an identity has two spellings");
  }
  if (const Result<std::string> realm = RealmOfServerName(text); realm.ok()) {
    ETALON_CHECK(ServerNameOf(*realm, Role::kRouter) == text, "a realm has two server names");
  }
}

void CheckLogin(const std::string& text) {
  const std::string encoded = Base64Encode(text);
  ETALON_CHECK(Base64Decode(encoded).value() == text, "Base64 changed the bytes");
  ServerConfig config;
  config.policy.users["app"].password_digests = {Sha256Hex("a:b")};
  for (const std::string& header : {text, "Basic " + encoded}) {
    const Result<Caller> caller = Authenticate(config, {.tls = true, .authorization = header});
    const bool logged_in = caller.ok() && caller->kind != Caller::Kind::kAnonymous;
    ETALON_CHECK(logged_in == (header == "Basic " + Base64Encode("app:a:b")), header);
  }
}

}  // namespace
}  // namespace etalon::security

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  etalon::security::CheckPolicy(text);
  etalon::security::CheckNames(text);
  etalon::security::CheckLogin(text);
  return 0;
}
