// The Secure condition. docs/operate/security.md lists its reasons.
#pragma once

#include <string>

#include "operator/plan/conditions.h"
#include "operator/security/drafts.h"
#include "operator/security/facts.h"
#include "operator/security/record.h"
#include "operator/security/spread.h"

namespace etalon::controller {

Condition MakeSecure(ConditionStatus status, std::string reason, std::string message);

// For a collection that has no security.
Condition PlaintextCondition();

// Whether the condition names a problem that waiting does not solve.
bool NeedsTheUser(const Condition& secure);

// Names the first problem, else the step in progress. `supplied_problem` may be empty.
Condition DescribeSecurity(const SecurityFacts& facts, const SecurityRecord& record,
                           const SecretDrafts& drafts, const Spread& spread,
                           const std::string& supplied_problem);

}  // namespace etalon::controller
