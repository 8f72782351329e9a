// Decides the settings: weights, locks, the rebalancer's shard and limits, closed splits and stored
// functions. They are versioned like the topology (topology.h).
#pragma once

#include "common/time.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/functions.h"
#include "operator/plan/observed.h"
#include "operator/plan/splits.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Plans CreateSettings if the stored settings differ from the desired ones, or a storage has newer
// ones.
Steps PlanSettings(const CollectionSpec& spec, const Observed& seen, const View& view,
                   const FunctionsPlan& functions, const Splits& splits, SteadyTime now);

// Applies the newest stored settings to each shard whose leader has older ones.
Steps SpreadSettings(const View& view);

}  // namespace etalon::controller
