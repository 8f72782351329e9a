// Takes a space from `state: Dropped` to its end (docs/internals/dropping-spaces.md).
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "common/time.h"
#include "etalon/v1/topology.pb.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/conditions.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct DropPlan {
  std::set<std::uint32_t> due;  // The numbers of the spaces whose grace period has ended.
  bool applied = false;         // Every shard has applied the newest topology.
  bool purged = false;          // No bucket has a record of the spaces that it lists as PURGING.
  std::vector<SpaceReport> report;
  std::vector<Problem> notices;
  SteadyTime wake_at = SteadyTime::max();
};

DropPlan PlanDrops(const CollectionSpec& spec, const Observed& seen, const View& view,
                   SteadyTime now);

// Advances each drop of `topology`, a copy of the newest one, by at most one step.
void AdvanceDrops(const DropPlan& plan, v1::Topology* topology);

}  // namespace etalon::controller
