// The Secrets that follow from a record, compared with those that are stored.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "operator/security/facts.h"
#include "operator/security/leaf_cache.h"
#include "operator/security/record.h"

namespace etalon::controller {

// A certificate is valid from this long before it is issued, for clocks that are behind.
inline constexpr std::int64_t kBackdateSeconds = 300;

struct SecretDraft {
  security::Role role = security::Role::kUser;
  // The files that are known already. They include the stored certificates that can stay.
  security::Files files = {};
  std::map<std::string, security::LeafRequest> to_issue = {};  // By file name without its suffix.
  // The stored Secret is as it should be, except perhaps for a renewal.
  bool current = false;
  std::int64_t expiry = 0;  // Of the first stored certificate to expire; 0: none is known.
};

using SecretDrafts = std::map<std::string, SecretDraft>;  // By name.

// `record` must have a Signer. A user has a draft only while every process accepts TLS, and not
// before its first credential may be published.
SecretDrafts DraftSecrets(const SecurityRecord& record, const SecurityFacts& facts,
                          LeafCache& cache);

// Issues the missing certificates, and returns all files.
Result<security::Files> CompleteDraft(const SecretDraft& draft, const TrustedCa& signer);

}  // namespace etalon::controller
