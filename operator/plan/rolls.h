// Storages that run with another image or other resources than they should are restarted one at a
// time in the whole collection: followers first, each caught up before the next; then the leader
// hands over and goes last. The first that does not come back well stops the roll. A replica
// that is down for another reason holds back only its own shard.
#pragma once

#include <map>
#include <string>

#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// As Report::down_by_update. Tolerates unknown observations.
std::map<std::string, bool> FindDownByUpdate(const Observed& seen, const View& view);

// Plans at most one action: a restart, or the leadership transfer that precedes one.
Steps RollStorages(const Observed& seen, const View& view);

}  // namespace etalon::controller
