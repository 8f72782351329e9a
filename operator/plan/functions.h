// Decides which stored functions the settings carry. The operator does not run Lua, so a storage
// checks new modules first. Until it has accepted them, the previous version stays in force.
#pragma once

#include <cstdint>
#include <optional>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/actions.h"
#include "operator/plan/conditions.h"
#include "operator/plan/format.h"
#include "operator/plan/observed.h"
#include "operator/plan/restore.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct FunctionsPlan {
  // For the next settings, where they differ from those of the newest settings on record.
  std::optional<v1::FunctionSet> next;
  // Storages have functions that the records lack, so new settings would undo them.
  bool holds_settings = false;
  // A restore must not finish yet, because the first calls would not find their functions.
  bool holds_restore = false;
  std::optional<Action> action;
  std::optional<Wait> wait;
  std::optional<Condition> condition;  // FunctionsReady; absent if the collection has no functions.
  bool blocked = false;        // `condition` describes a problem that the user must resolve.
  std::uint64_t in_force = 0;  // The lowest version on any shard.
};

// Tolerates unknown observations, but `next`, `action` and `wait` are valid only if all lists are
// known.
FunctionsPlan PlanFunctions(const CollectionSpec& spec, const Observed& seen, const View& view,
                            const FormatPlan& format, const RestorePlan& restore);

}  // namespace etalon::controller
