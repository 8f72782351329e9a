#include "operator/plan/steps.h"

#include <algorithm>
#include <string>
#include <utility>

namespace etalon::controller {

void Steps::Do(Action action) { actions.push_back(std::move(action)); }

void Steps::WaitFor(const Wait& wait) { waits.try_emplace(wait.key, wait); }

void Steps::WaitFor(std::string key, std::string what, std::string left, std::string next) {
  WaitFor({std::move(key), std::move(what), std::move(left), std::move(next), {}});
}

void Steps::WakeAt(SteadyTime time) { wake_at = std::min(wake_at, time); }

void Steps::Append(Steps later) {
  for (Action& action : later.actions) Do(std::move(action));
  waits.merge(later.waits);
  WakeAt(later.wake_at);
  resharding = resharding || later.resharding;
}

}  // namespace etalon::controller
