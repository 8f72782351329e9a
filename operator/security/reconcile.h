// Decides which Secrets of a collection to write. It does no I/O and reads no clock; only new keys
// and passwords are random. The caller makes the writes, updates the facts, and calls it again.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "operator/plan/security_status.h"
#include "operator/security/facts.h"
#include "operator/security/leaf_cache.h"

namespace etalon::controller {

// Issuing blocks the executor, so a large collection takes several passes.
inline constexpr std::size_t kMaxSecretWrites = 16;

struct SecurityDecision {
  // Either the state Secret alone, or others in any order, of which any subset may succeed.
  std::vector<SecretWrite> writes;
  SecurityStatus status;  // As it is before the writes.
  // From this, the operator dials processes that have their security directory.
  bool dial_tls = false;
  bool settled = false;  // No step waits for a process.
};

// The Secrets that ReconcileSecurity needs to know. There may be more once the state is known.
std::set<std::string> SecretsToRead(const SecurityFacts& facts);

// `cache` only saves time.
SecurityDecision ReconcileSecurity(const SecurityFacts& facts, LeafCache& cache);

}  // namespace etalon::controller
