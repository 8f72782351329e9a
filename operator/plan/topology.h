// The two declarations: the topology, which routers must know, and the settings, which concern
// storages alone. A new version is made when what should be declared differs from the newest
// version, whatever its number.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/plan/format.h"
#include "operator/plan/functions.h"
#include "operator/plan/observed.h"
#include "operator/plan/restore.h"
#include "operator/plan/space_drops.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Plans at most one action: CreateTopology, or the RecordRestore that precedes the first topology.
Steps PlanTopology(const CollectionSpec& spec, const Observed& seen, const View& view,
                   const FormatPlan& format, const RestorePlan& restore,
                   const FunctionsPlan& functions, const DropPlan& drops);

// Applies the newest stored topology to the shards, once every running router has it.
Steps SpreadTopology(const View& view);

}  // namespace etalon::controller
