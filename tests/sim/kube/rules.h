// What a write of an object may not change.
#pragma once

#include <string>

#include "sim/kube/kinds.h"
#include "sim/kube/store.h"

namespace etalon::sim {

// Why the server refuses to replace `before` by `after`, beginning with the field; empty if it does
// not.
std::string WhyInvalid(const Kind& kind, const Json& before, const Json& after);

// Why a ResourceQuota of `most` pods rejects one more. Empty if it does not.
std::string WhyOverQuota(const Json& pod, const Objects& pods, std::size_t most);

}  // namespace etalon::sim
