// Issuing certificates. Everything is PEM, keys are ECDSA P-256, and times are in Unix seconds.
// Keys and serial numbers come from OpenSSL's random generator.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/status.h"
#include "security/identity.h"

namespace etalon::security {

struct KeyPair {
  std::string certificate;
  std::string key;

  bool operator==(const KeyPair&) const = default;
};

struct Validity {
  std::int64_t not_before = 0;
  std::int64_t not_after = 0;
};

// A self-signed CA with a new key and a subject of its own, so that two can share a trust bundle.
Result<KeyPair> NewAuthority(const std::string& realm, Validity validity);

struct LeafRequest {
  Identity identity;
  Validity validity;  // The end is cut to that of the CA.
  // Storages and routers get their ServerNameOf in addition to these.
  std::vector<std::string> dns_names = {};
  std::vector<std::string> ip_addresses = {};
  std::string key = {};  // The private key to keep. Empty makes a new one.
};

// Storages and routers may use their certificate as server and as client, others only as client.
Result<KeyPair> Issue(const KeyPair& authority, const LeafRequest& request);

}  // namespace etalon::security
