// Which processes run. Storages: every one that a topology or a log names, and those of shards to
// be made.
#pragma once

#include "common/time.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Starts each needed storage once it has its certificate and its restart backoff has passed.
Steps StartStorages(const CollectionSpec& spec, const Observed& seen, const View& view,
                    SteadyTime now);

// Stops the empty storages of shards that no topology names, and reports those that hold data.
Steps StopStrays(const View& view);

// Repairs the platform's other objects, such as Services.
Steps PlanDeclarations(const Observed& seen);

}  // namespace etalon::controller
