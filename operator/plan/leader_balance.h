// Evens out the leaders of a collection over the nodes that have its replicas.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Only for a round without other actions or waits. It plans nothing once no chain of transfers can
// bring a leader from some node to one that has at least two fewer. A leader in the leader zone
// stays in it.
Steps BalanceLeaders(const CollectionSpec& spec, const Observed& seen, const View& view,
                     SteadyTime now);

// Report::asked_to_lead after these actions. A replica with a slow disk gives its leadership up
// again, so BalanceLeaders does not return to one of these.
std::map<std::string, SteadyTime> AskedToLead(const Observed& seen,
                                              const std::vector<Action>& actions, SteadyTime now);

}  // namespace etalon::controller
