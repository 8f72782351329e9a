// The life of a CA, whether it is the operator's or supplied:
//   1. It joins the trust bundle.
//   2. Once every Secret and process has it, and the grace period has passed, it is put to use.
//   3. Once nothing uses it any more, and the grace period has passed, it leaves the bundle.
// Step 2 is taken without waiting when the certificates in use have expired or are about to,
// because processes may be unreachable for that very reason.
#pragma once

#include "common/status.h"
#include "operator/security/facts.h"
#include "operator/security/record.h"
#include "operator/security/spread.h"
#include "operator/security/supplied.h"

namespace etalon::controller {

// Takes the steps that `spread`, which describes `record`, allows. Afterwards there is a Signer.
Status AdvanceTrust(const SecurityFacts& facts, const Spread& spread, const SuppliedOffers& offers,
                    SecurityRecord* record);

// Adds `ca` to the bundle, without a key, unless it is there.
TrustedCa& Trust(const security::Certificate& ca, SecurityRecord* record);

}  // namespace etalon::controller
