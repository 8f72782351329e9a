// Addresses of replicas. A topology reaches a shard through its log, which needs a leader, and an
// election needs the addresses of the peers. So new addresses are also sent to each replica.
#pragma once

#include <optional>

#include "operator/plan/actions.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct AddressPlan {
  bool holds_starts = false;  // No storage or router may start in this round.
  std::optional<Action> action = {};
};

// Runs after all steps that start processes, whose actions it may postpone.
// `recording` says whether this round creates a topology.
AddressPlan SpreadAddresses(const Observed& seen, const View& view, bool recording);

}  // namespace etalon::controller
