// Gets an intact leader for a damaged shard, so that the other replicas have a source to copy.
#pragma once

#include <string>

#include "common/time.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct SourcePlan {
  Steps steps;
  std::string remedy;    // What is being done, or what the user must do.
  bool stalled = false;  // The user must act.
};

// For a shard that has a damaged, running replica and no intact leader. It transfers leadership if
// an intact voter can take it, and otherwise rebuilds one voter at a time. It deletes nothing.
SourcePlan PlanSource(const Observed& seen, const View& view, const ShardView& shard,
                      SteadyTime now);

}  // namespace etalon::controller
