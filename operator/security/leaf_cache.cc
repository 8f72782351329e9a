#include "operator/security/leaf_cache.h"

#include <utility>

#include "security/crypto.h"

namespace etalon::controller {

const security::Certificate* LeafCache::Check(const security::KeyPair& pair, const TrustedCa& ca) {
  const auto [position, is_new] = entries_.try_emplace(
      security::Sha256Hex(ca.fingerprint + pair.certificate + '\0' + pair.key));
  Entry& entry = position->second;
  entry.used = true;
  if (is_new && security::CheckKeyPair(pair.certificate, pair.key).ok() &&
      security::VerifyChain(pair.certificate, ca.pair.certificate, std::nullopt).ok()) {
    if (auto chain = security::ParseCertificates(pair.certificate); chain.ok()) {
      chain->front().pem = std::string();
      entry.certificate = std::move(chain->front());
    }
  }
  return entry.certificate ? &*entry.certificate : nullptr;
}

void LeafCache::Sweep() {
  std::erase_if(entries_, [](const auto& entry) { return !entry.second.used; });
  for (auto& [digest, entry] : entries_) entry.used = false;
}

}  // namespace etalon::controller
