// Decides whether a collection starts from a backup, and leads it through the restore. The spec
// matters only until the first topology exists. From then on the records and the storages decide,
// so no edit can make the collection serve without its data, or load data into an existing one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/time.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/actions.h"
#include "operator/plan/conditions.h"
#include "operator/plan/format.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct RestorePlan {
  bool restored = false;         // The collection starts, or once started, from a backup.
  bool unfinished = false;       // It is also incomplete, so its shards bootstrap for a restore.
  bool unrecorded = false;       // RecordRestore must precede the first topology.
  bool holds_bootstrap = false;  // No topology or form may be created for the first shards.
  bool holds_completion = false;
  // What the backup needs, while the restore is unfinished.
  std::vector<std::string> spaces;
  std::map<std::string, std::uint64_t> ttl_millis;  // As in CollectionSpec.
  bool with_functions = false;

  std::vector<Action> actions;
  std::optional<Wait> wait;
  std::optional<Problem> problem;
  std::optional<Condition> condition;  // Restored
  std::optional<RestoreReport> report;
  SteadyTime wake_at = SteadyTime::max();
};

// Tolerates unknown observations, but then sets only `condition` and `report`.
RestorePlan PlanRestore(const CollectionSpec& spec, const Observed& seen, const View& view,
                        const FormatPlan& format, SteadyTime now);

}  // namespace etalon::controller
