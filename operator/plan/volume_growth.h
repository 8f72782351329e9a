// Decides when the volumes grow, under spec.storage.autoGrow. It waits for no leader, rollout or
// move, because a full volume may be what holds those up.
#pragma once

#include <optional>

#include "common/time.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct Growth {
  Steps steps = {};
  std::optional<Problem> problem = {};
  std::optional<SteadyTime> filling_since = {};  // As in Report.
};

// Tolerates unknown observations.
Growth PlanGrowth(const CollectionSpec& spec, const Observed& seen, const View& view,
                  SteadyTime now);

}  // namespace etalon::controller
