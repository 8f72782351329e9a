// Reports the replicas whose node is down.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/repairs.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Returns `repairs` with its waits and problems added. Tolerates unknown observations.
Repairs PlanLostReplicas(const CollectionSpec& spec, const Observed& seen, const View& view,
                         Repairs repairs);

}  // namespace etalon::controller
