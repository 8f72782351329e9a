// Remembers which stored certificates are sound. Checking one takes milliseconds, and a pass looks
// at every replica's.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "operator/security/record.h"
#include "security/certificate.h"

namespace etalon::controller {

class LeafCache {
 public:
  // The certificate of `pair` without its PEM, or null unless it matches its key and `ca` has
  // signed it. The result is valid until Sweep.
  const security::Certificate* Check(const security::KeyPair& pair, const TrustedCa& ca);
  // Forgets what was not asked for since the last call.
  void Sweep();

 private:
  struct Entry {
    std::optional<security::Certificate> certificate;
    bool used = false;
  };
  std::map<std::string, Entry> entries_;
};

}  // namespace etalon::controller
