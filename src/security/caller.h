// Authentication: who is making a call.
#pragma once

#include <cstdint>
#include <string>

#include "common/status.h"
#include "security/credentials.h"
#include "security/policy.h"

namespace etalon::security {

struct Caller {
  enum class Kind : std::uint8_t {
    kAnonymous,        // No credentials, or plaintext that the policy does not accept.
    kUnrestricted,     // Security is off, or the call is plaintext under accept_plaintext.
    kPlaintextClient,  // The call is plaintext under accept_plaintext_clients.
    kStorage,
    kRouter,
    kOperator,
    kUser,
  };

  Kind kind = Kind::kAnonymous;
  std::string name = {};  // Of a user, or of a storage whose certificate has one.
  Grants grants = {};     // Of a user.

  bool operator==(const Caller&) const = default;
};

// For logs and errors: "user alice", "storage orders-shard-0-1", "operator".
std::string Describe(const Caller& caller);

// What a call presents.
struct Evidence {
  bool tls = false;
  std::string certificate_chain = {};  // PEM. TLS has proved possession of its key.
  std::string authorization = {};      // The metadata of that name: "Basic " and user:password.

  auto operator<=>(const Evidence&) const = default;
};

// A password takes precedence over a certificate, and is ignored without TLS. Validity periods are
// the handshake's concern. Credentials that are present but not accepted are UNAUTHENTICATED; the
// message does not reveal whether a user exists.
Result<Caller> Authenticate(const ServerConfig& config, const Evidence& evidence);

// The user or identity that `evidence` claims, for the log of a rejection. It is never a secret:
// a user name that the policy lacks may be a mistyped password, and is reported as "unknown user".
std::string ClaimedIdentity(const ServerConfig& config, const Evidence& evidence);

}  // namespace etalon::security
