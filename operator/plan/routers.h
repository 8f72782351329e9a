// Routers: as many as asked for, rolled over to each new topology one at a time.
#pragma once

#include "common/time.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Plans nothing until the collection is complete.
Steps PlanRouters(const CollectionSpec& spec, const Observed& seen, const View& view,
                  SteadyTime now);

}  // namespace etalon::controller
