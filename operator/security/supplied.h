// Checks the Secrets that spec.security.secrets names.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operator/security/facts.h"
#include "operator/security/record.h"
#include "security/certificate.h"

namespace etalon::controller {

// A supplied Secret that processes would accept now.
struct SuppliedOffer {
  SuppliedLeaf leaf;
  std::string issuer;  // The fingerprint of the one of `authorities` that `leaf` chains to.
  std::vector<security::Certificate> authorities;
};

struct SuppliedOffers {
  std::map<std::string, SuppliedOffer> valid;  // By RoleName.
  std::string problem;  // Why the first of the others cannot be used. Empty: there are no others.
};

// The names of the supplied Secrets by role, without the roles that have none.
std::map<security::Role, std::string> SuppliedNames(const SecuritySpec& spec);

SuppliedOffers CheckSupplied(const SecurityFacts& facts);

}  // namespace etalon::controller
