// Decides whether the operator may change the collection at all. Its records must be readable, up
// to date, and compatible with the spec and the selected versions.
#pragma once

#include <string>
#include <vector>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/format.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct Preconditions {
  std::vector<std::string> refused;  // what keeps the planner from doing anything at all
  // These are safe despite a refusal: the steps for the data format, an adoption, or recording a
  // lost topology. There are no actions while the collection is paused.
  Steps steps;
};

// Tolerates unknown observations. If `refused` is empty, all lists in `seen` are known.
Preconditions CheckPreconditions(const CollectionSpec& spec, const Observed& seen, const View& view,
                                 const FormatPlan& format);

}  // namespace etalon::controller
