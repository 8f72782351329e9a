// Continues the logs of offline replicas with the entries of the others, so that damage in one log
// costs nothing if another has those entries (docs/internals/damage.md).
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "backup/salvage/salvage_plan.h"
#include "common/status.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::backup {

// Sends a request to the replica at this position. A failure means that it does not respond, and a
// response with `unreadable` that it cannot serve the request.
using SalvageCall =
    std::function<Result<v1::SalvageResponse>(std::size_t replica, const v1::SalvageRequest&)>;

// If the replica at position `target` is offline and pinned, and has lost the end of its log, this
// extends that log as far as the others can, and updates its `pin`. The others need no pin. Returns
// whether the log has grown.
Result<bool> RepairLog(std::vector<SalvageReplica>& replicas, std::size_t target,
                       const SalvageCall& call);

}  // namespace etalon::backup
