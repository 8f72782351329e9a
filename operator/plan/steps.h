// The result of one part of the planner. Each part returns its own, and Plan() joins them. Unless
// its header says otherwise, a part may be called only if CheckPreconditions refused nothing.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/time.h"
#include "operator/plan/actions.h"
#include "operator/plan/conditions.h"

namespace etalon::controller {

struct Steps {
  std::vector<Action> actions;
  std::map<std::string, Wait> waits;       // By key. MakeReport sets `since`.
  SteadyTime wake_at = SteadyTime::max();  // As in PlanOutput.
  bool resharding = false;                 // shards come, go, or are born by a split

  void Do(Action action);
  // Of several waits with the same key, the first is kept.
  void WaitFor(const Wait& wait);
  void WaitFor(std::string key, std::string what, std::string left, std::string next);
  // The earliest time is kept.
  void WakeAt(SteadyTime time);
  // Adds the result of a later part, by the rules above.
  void Append(Steps later);
};

}  // namespace etalon::controller
