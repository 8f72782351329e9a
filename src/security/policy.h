// The file security.json: which connections a storage or a router accepts, and the users. It holds
// digests of credentials, never the credentials.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace etalon::security {

inline constexpr char kAllSpaces[] = "*";

using Spaces = std::set<std::string, std::less<>>;  // Names of spaces, or kAllSpaces.

// No grant implies another, except `admin`, which implies all.
struct Grants {
  bool admin = false;
  Spaces read = {};
  Spaces write = {};
  Spaces function = {};  // The spaces that a stored function may use when this user calls it.
  Spaces watch = {};

  bool operator==(const Grants&) const = default;
};

struct User {
  Grants grants = {};
  std::vector<std::string> password_digests = {};  // Sha256Hex of each valid password.
  bool certificate = false;                        // The user may log in with a certificate.
  // Certificate::key_digest of each valid key. Empty accepts any certificate of this user.
  std::vector<std::string> key_digests = {};

  bool operator==(const User&) const = default;
};

struct Policy {
  bool accept_plaintext = false;  // Plaintext callers may do everything, as without security.
  bool accept_plaintext_clients = false;  // Plaintext callers may do what applications do.
  bool dial_tls = true;                   // Connections to other processes use TLS.
  std::map<std::string, User, std::less<>> users = {};

  bool operator==(const Policy&) const = default;
};

// Equal policies give equal text.
std::string SerializePolicy(const Policy& policy);
// Unknown keys are ignored, so that a newer operator can serve an older process.
Result<Policy> ParsePolicy(std::string_view json);

}  // namespace etalon::security
