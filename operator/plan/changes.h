// The change feed: its entry in the topology, the retired shards that it keeps, and its status.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <vector>

#include "etalon/v1/topology.pb.h"
#include "operator/manifest/collection_spec.h"
#include "operator/plan/conditions.h"
#include "operator/plan/format.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Copies spec.changes into the topology, and keeps blank_removals. The feed is turned on only if
// `may_start`, because a shard below format 7 would reject the whole topology.
void DescribeChanges(const CollectionSpec& spec, bool may_start, v1::Topology* topology);

// Whether the retired shard with that leader must stay in the stored topology.
bool IsKeptForReaders(const CollectionSpec& spec, const View& view, const v1::InfoResponse& leader);

// Returns nothing while the feed is off. Adds a problem if it waits for the format, and a notice
// for each shard that it keeps.
std::optional<ChangesReport> ReportChanges(const CollectionSpec& spec, const View& view,
                                           const FormatPlan& format,
                                           std::vector<Problem>* problems);

// status.changes on both platforms.
nlohmann::json ChangesJson(const ChangesReport& report);

}  // namespace etalon::controller
