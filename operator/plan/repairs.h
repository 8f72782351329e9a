// Replaces flawed volumes, one voter of a shard at a time. A volume may have the only good copy of
// a block, so it stays until the leader has read all of its own files after the flaw was seen.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/time.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct Repairs {
  Steps steps;  // All but the removals, which must take turns with other membership changes.
  std::map<ShardUid, ChangeMember> removals;
  // As in Report::flawed_since. These replicas do not join their shard.
  std::map<std::string, SteadyTime> flawed_since;
  std::set<std::string> released;  // Those of them that are surplus, and may now be discarded.
  // These keep their surplus voters, because some replica is flawed or has yet to be verified.
  std::set<ShardUid> troubled;
  std::vector<Problem> problems;
  Condition condition;  // Damaged
};

// Tolerates unknown observations.
Repairs PlanRepairs(const CollectionSpec& spec, const Observed& seen, const View& view,
                    SteadyTime now);

}  // namespace etalon::controller
