// Reports where buckets are and whether they are available. These are pure functions.
#pragma once

#include <cstdint>

#include "common/status.h"
#include "etalon/v1/router.pb.h"
#include "router/node/health.h"
#include "router/table/bucket_table.h"
#include "router/table/directory.h"

namespace etalon::router {

// All three belong to the same topology.
struct RoutingView {
  const Directory& directory;
  const BucketTable& table;
  const Health& health;
};

Status BucketIdOf(const RoutingView& view, const v1::Target& target, v1::BucketIdResponse* out);
// Fails with NO_ROUTE_TO_BUCKET if the owner is unknown.
Status RouteOf(const RoutingView& view, const v1::Target& target, v1::RouteResponse* out);
void ListBuckets(const RoutingView& view, const v1::RouterBucketsRequest& request,
                 v1::RouterBucketsResponse* out);
void FillShards(const RoutingView& view, google::protobuf::RepeatedPtrField<v1::ShardRoute>* out);

enum class Availability : std::uint8_t { kRw, kRo, kUnreachable };
Availability AvailabilityOf(const RoutingView& view, ShardUid shard);

}  // namespace etalon::router
