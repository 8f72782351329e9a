// Problems that the planner finds by itself, in addition to those of the platform.
#pragma once

#include <string>
#include <vector>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// The platform's problems, followed by conflicts, processes that only the operator cannot reach,
// and settings that have no effect. Pure.
std::vector<Problem> FindProblems(const CollectionSpec& spec, const Observed& seen,
                                  const View& view);

// The first few messages of the problems that are `wanted`. Empty if there is none.
std::string Summary(const std::vector<Problem>& problems, bool (*wanted)(const Problem&));

}  // namespace etalon::controller
