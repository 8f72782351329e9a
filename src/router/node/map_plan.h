// Validates a MapCall and decides on which buckets it starts.
#pragma once

#include <cstdint>
#include <vector>

#include "common/status.h"
#include "etalon/v1/router.pb.h"
#include "router/table/bucket_table.h"

namespace etalon::router {

struct MapPlan {
  std::vector<std::uint32_t> buckets;  // Sorted and distinct.
  std::uint8_t level = 0;              // The level of `buckets`, which is at most the table's.
};

// A call that names no bucket runs on all of them.
Result<MapPlan> PlanMap(const v1::MapCallRequest& call, const BucketTable& table);

}  // namespace etalon::router
