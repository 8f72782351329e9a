#include "security/caller.h"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "security/certificate.h"
#include "security/crypto.h"

namespace etalon::security {
namespace {

using Kind = Caller::Kind;

Status Unauthenticated(std::string message) {
  return {Code::kUnauthenticated, Reason::kNone, std::move(message)};
}

struct Login {
  std::string user;
  std::string password;
};

std::optional<Login> ParseLogin(std::string_view authorization) {
  constexpr std::string_view kBasic = "Basic ";
  if (!authorization.starts_with(kBasic)) return std::nullopt;
  const Result<std::string> pair = Base64Decode(authorization.substr(kBasic.size()));
  const std::size_t colon = pair.ok() ? pair->find(':') : std::string::npos;
  if (colon == std::string::npos) return std::nullopt;
  return Login{pair->substr(0, colon), pair->substr(colon + 1)};
}

// Compares with every digest, so that the time does not depend on which one matches.
bool IsAmong(const std::string& digest, const std::vector<std::string>& valid) {
  bool found = false;
  for (const std::string& candidate : valid) found |= ConstantTimeEquals(digest, candidate);
  return found;
}

Result<Caller> ByPassword(const Policy& policy, std::string_view authorization) {
  const std::optional<Login> login = ParseLogin(authorization);
  if (!login) {
    return Unauthenticated(
        "the authorization metadata must be 'Basic ' followed by user:password in Base64");
  }
  const std::string digest = Sha256Hex(login->password);
  const auto user = policy.users.find(login->user);
  if (user == policy.users.end() || !IsAmong(digest, user->second.password_digests)) {
    return Unauthenticated("the user name or the password is wrong");
  }
  return Caller{Kind::kUser, login->user, user->second.grants};
}

Result<Caller> UserOfCertificate(const Policy& policy, const std::string& name,
                                 const std::string& key_digest) {
  const auto found = policy.users.find(name);
  if (found == policy.users.end() || !found->second.certificate ||
      (!found->second.key_digests.empty() && !IsAmong(key_digest, found->second.key_digests))) {
    return Unauthenticated("the client certificate or its user has been withdrawn");
  }
  return Caller{Kind::kUser, name, found->second.grants};
}

Result<Caller> ByCertificate(const ServerConfig& config, const std::string& chain) {
  // The connection may be older than the trust bundle.
  const Result<std::vector<Certificate>> parsed = ParseCertificates(chain);
  if (!parsed.ok() || !VerifyChain(chain, config.credentials.trust, std::nullopt).ok()) {
    return Unauthenticated("the client certificate is not from a trusted CA");
  }
  const std::optional<Identity>& identity = parsed->front().identity;
  if (!identity || identity->realm != config.identity.realm) {
    return Unauthenticated("the client certificate is not for this collection");
  }
  switch (identity->role) {
    case Role::kStorage:
      return Caller{Kind::kStorage, identity->name};
    case Role::kRouter:
      return Caller{Kind::kRouter};
    case Role::kOperator:
      return Caller{Kind::kOperator};
    case Role::kUser:
      break;
  }
  return UserOfCertificate(config.policy, identity->name, parsed->front().key_digest);
}

}  // namespace

std::string Describe(const Caller& caller) {
  switch (caller.kind) {
    case Kind::kUnrestricted:
    case Kind::kPlaintextClient:
      return "plaintext client";
    case Kind::kStorage:
      return caller.name.empty() ? "storage" : "storage " + caller.name;
    case Kind::kRouter:
      return "router";
    case Kind::kOperator:
      return "operator";
    case Kind::kUser:
      return "user " + caller.name;
    case Kind::kAnonymous:
      break;
  }
  return "anonymous client";
}

Result<Caller> Authenticate(const ServerConfig& config, const Evidence& evidence) {
  if (!evidence.tls) {
    if (config.policy.accept_plaintext) return Caller{Kind::kUnrestricted};
    return Caller{config.policy.accept_plaintext_clients ? Kind::kPlaintextClient
                                                         : Kind::kAnonymous};
  }
  if (!evidence.authorization.empty()) return ByPassword(config.policy, evidence.authorization);
  if (!evidence.certificate_chain.empty()) return ByCertificate(config, evidence.certificate_chain);
  return Caller{};
}

std::string ClaimedIdentity(const ServerConfig& config, const Evidence& evidence) {
  if (!evidence.tls) return "plaintext client";
  if (!evidence.authorization.empty()) {
    const std::optional<Login> login = ParseLogin(evidence.authorization);
    return login && config.policy.users.contains(login->user) ? "user " + login->user
                                                              : "unknown user";
  }
  const Result<std::vector<Certificate>> parsed = ParseCertificates(evidence.certificate_chain);
  if (!parsed.ok()) return Describe(Caller{});
  const std::optional<Identity>& identity = parsed->front().identity;
  return identity ? UriOf(*identity) : "certificate without an identity";
}

}  // namespace etalon::security
