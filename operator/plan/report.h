// What is told: conditions, waits, and a line for each shard.
#pragma once

#include <string>
#include <vector>

#include "common/time.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/archive.h"
#include "operator/plan/conditions.h"
#include "operator/plan/format.h"
#include "operator/plan/functions.h"
#include "operator/plan/observed.h"
#include "operator/plan/repairs.h"
#include "operator/plan/restore.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// The results of the other parts, which the report describes.
struct Decisions {
  const FormatPlan& format;
  const RestorePlan& restore;
  const FunctionsPlan& functions;
  const Repairs& repairs;
  const std::vector<std::string>& refused;
  const std::string& down_blocked;
  const std::vector<Problem>& problems;
  const Steps& steps;
  const ArchivePlan& archive;
};

// Tolerates unknown observations.
Report MakeReport(const CollectionSpec& spec, const Observed& seen, const View& view,
                  const Decisions& decided, SteadyTime now);

}  // namespace etalon::controller
