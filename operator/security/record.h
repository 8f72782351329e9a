// The contents of the state Secret. Every other Secret is derived from this record, and it is
// always written first, so the operator may crash between any two writes. Times are Unix seconds.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/status.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/security_status.h"
#include "security/authority.h"
#include "security/credentials.h"

namespace etalon::controller {

// Processes at adjacent levels can talk to each other. The numbers are stored.
enum class TlsLevel : std::uint8_t {
  kUnmounted = 0,  // The Secrets exist, but processes run without them.
  kAccept = 1,     // Processes accept TLS and plaintext, and dial plaintext.
  kDial = 2,       // They accept both, and dial TLS.
  kRequire = 3,
};

// A CA in the trust bundle.
struct TrustedCa {
  security::KeyPair pair = {};  // The key is empty unless the operator can issue with it.
  std::string fingerprint = {};
  security::Validity validity = {};
  std::int64_t trusted_since = 0;  // Every Secret and process has it since then; 0: not yet.
  bool usable = false;             // Certificates of this CA may be put to use.
  std::int64_t unused_since = 0;   // No Secret or process uses it since then; 0: some may.
};

// The last good contents of a supplied Secret.
struct SuppliedLeaf {
  security::KeyPair pair = {};
  security::Validity validity = {};
  std::set<std::string> authorities = {};  // The fingerprints of its ca.crt.
};

struct UserCredential {
  Authentication kind = Authentication::kPassword;
  std::string secret = {};  // The password or the private key. It is erased on retirement.
  std::string digest = {};  // As the policy has it. Empty: there is no credential.
  // When its successor was first seen in the user's Secret; 0: not yet.
  std::int64_t replaced_at = 0;

  bool exists() const { return !digest.empty(); }
};

// The policy accepts all of these credentials.
struct UserRecord {
  UserSpec spec = {};
  UserCredential next = {};     // Waits until the routers accept it.
  UserCredential current = {};  // Belongs in the user's Secret.
  std::vector<UserCredential> retired = {};
};

struct SecurityRecord {
  TlsLevel level = TlsLevel::kUnmounted;
  bool enforced = false;  // Every process has confirmed kRequire with these settings.
  // The last spec.security. Like the users, it stays in force while security is turned off.
  SecuritySpec settings = {};
  std::uint64_t ca_rotation = 0;                      // The last one that was acted on.
  std::vector<TrustedCa> authorities = {};            // Oldest first.
  std::map<std::string, SuppliedLeaf> supplied = {};  // By RoleName.
  std::map<std::string, UserRecord> users = {};
  ReplicasByShard replicas = {};
  std::set<std::string> secrets = {};  // Derived Secrets that may exist, since none can be listed.

  // The newest usable CA of the operator. Null if there is none.
  const TrustedCa* Signer() const;
};

// Equal records give equal files.
security::Files SerializeRecord(const SecurityRecord& record);
// The error quotes nothing of the files.
Result<SecurityRecord> ParseRecord(const security::Files& files);

}  // namespace etalon::controller
