// Evens out the leaders of a collection over the nodes that have its replicas.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Only for a round without other actions or waits. It plans nothing once no chain of transfers can
// bring a leader from some node to one that has at least two fewer. A leader in the leader zone
// stays in it.
Steps BalanceLeaders(const CollectionSpec& spec, const Observed& seen, const View& view);

}  // namespace etalon::controller
