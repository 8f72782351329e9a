// The life of a password or a user's key: it joins the policy, is published in the user's Secret
// once the routers accept it, and stays valid for the grace period after its successor is.
// Removing a user waits for nothing.
#pragma once

#include <vector>

#include "common/status.h"
#include "operator/security/drafts.h"
#include "operator/security/facts.h"
#include "operator/security/record.h"
#include "operator/security/spread.h"

namespace etalon::controller {

// The users of the spec and the implicit admin.
std::vector<UserSpec> EffectiveUsers(const SecurityWish& wish);

// Takes the steps that `spread` and `drafts`, which describe `record`, allow.
void PublishCredentials(const SecurityFacts& facts, const SecretDrafts& drafts,
                        const Spread& spread, SecurityRecord* record);

// Adds, changes and removes users as the spec says. `record` must have a Signer.
Status ApplyUsers(const SecurityFacts& facts, SecurityRecord* record);

// Takes over the credentials in the users' Secrets, for a record that replaces a lost one.
void RecoverUsers(const SecurityFacts& facts, SecurityRecord* record);

}  // namespace etalon::controller
