#pragma once

#include "common/metrics/samples.h"
#include "etalon/v1/router.pb.h"

namespace etalon::router {

// What Prometheus is told of a router, from its own Info.
metrics::Families RouterFamilies(const v1::RouterInfoResponse& info);

}  // namespace etalon::router
