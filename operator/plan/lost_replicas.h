// Reports the replicas whose node is down, and replaces them if spec.storage.replaceLostReplicas is
// set. It keeps no state: each step checks all rules again, because the last copy may be at stake.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/repairs.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Returns `repairs` with its steps and problems added. Tolerates unknown observations.
Repairs PlanLostReplicas(const CollectionSpec& spec, const Observed& seen, const View& view,
                         Repairs repairs);

}  // namespace etalon::controller
