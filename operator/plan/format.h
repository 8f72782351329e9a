// Decides the data format of a collection. The format only rises, in two steps: the operator first
// records it, which rules out a rollback, and then raises each shard through its log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/actions.h"
#include "operator/plan/conditions.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct FormatPlan {
  std::uint32_t in_force = 0;        // the lowest of any shard; 0: no shard is bootstrapped yet
  std::uint32_t supported = 0;       // by every program that responds; 0: none has responded yet
  std::uint32_t for_new_shards = 0;  // the format to bootstrap a shard in
  // The highest format that the spec and the selected versions allow, and what sets that limit.
  std::uint32_t selectable = 0;
  std::string limited_by;
  // Not empty: the selected programs cannot run this collection, so no process may be started or
  // changed. `actions` are still safe.
  std::string rejection;
  bool stalled = false;  // `condition` describes a problem that only the user can resolve
  std::vector<Action> actions;
  std::optional<Wait> wait;
  Condition condition;  // FormatUpToDate
};

// Tolerates unknown observations, but `actions` and `wait` are valid only if all lists are known.
FormatPlan PlanFormat(const CollectionSpec& spec, const Observed& seen, const View& view);

// Whether every shard of the stored topology is known to have that format.
bool IsInForce(const View& view, std::uint32_t format);

// Reports a setting that waits for a format. `what` ends with the subject of "needs".
void ReportFormatWait(const std::string& what, std::uint32_t needed, const View& view,
                      const FormatPlan& format, std::vector<Problem>* problems);

}  // namespace etalon::controller
