// spec.backup.continuous: keeps the archiver running, starts a backup when its window lacks a base,
// and reports the state of the archive. That state comes only from the leaders' JournalInfo.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>

#include "common/time.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/conditions.h"
#include "operator/plan/observed.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

struct ArchivePlan {
  Steps steps;                         // It has no waits.
  std::optional<Condition> condition;  // Archiving
  std::optional<ArchiveState> state;
};

// Tolerates unknown observations.
ArchivePlan PlanArchive(const CollectionSpec& spec, const Observed& seen, const View& view,
                        SteadyTime now);

// status.archive on both platforms. It stays the same for as long as the archive keeps up.
nlohmann::json ArchiveJson(const ArchiveState& state);

}  // namespace etalon::controller
