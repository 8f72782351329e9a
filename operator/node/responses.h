// A round holds the responses of all processes at once. These functions free the parts that the
// planner does not read, which are most of them.
#pragma once

#include "etalon/v1/admin.pb.h"
#include "etalon/v1/router.pb.h"

namespace etalon::controller {

// Drops the metrics and the list of possible alerts.
v1::InfoResponse ForPlanner(v1::InfoResponse info);
// Drops the metrics. Of the shards, only the names of replicas that are not connected remain.
v1::RouterInfoResponse ForPlanner(v1::RouterInfoResponse info);

}  // namespace etalon::controller
