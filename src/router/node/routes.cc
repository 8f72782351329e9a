#include "router/node/routes.h"

#include <algorithm>
#include <string>

#include "proto/wire.h"
#include "router/call/target.h"

namespace etalon::router {

namespace {

constexpr std::uint32_t kDefaultPage = 1000;

std::string WhyUnfit(Fitness fitness) {
  switch (fitness) {
    case Fitness::kHealthy:
      return "";
    case Fitness::kUntried:
      return "not probed yet";
    case Fitness::kLagging:
      return "too far behind";
    case Fitness::kDown:
      return "unresponsive or unable to serve";
  }
  return "";
}

}  // namespace

Status BucketIdOf(const RoutingView& view, const v1::Target& target, v1::BucketIdResponse* out) {
  const BucketTable& table = view.table;
  ETALON_ASSIGN_OR_RETURN(const RoutingValue value,
                          RoutingValueOf(target, view.directory, table.modulus()));
  out->set_routing_value(value.value());
  *out->mutable_bucket() = ToProto(BucketId{table.level(), table.NumberOf(value)});
  out->set_modulus(table.modulus());
  return OkStatus();
}

Status RouteOf(const RoutingView& view, const v1::Target& target, v1::RouteResponse* out) {
  v1::BucketIdResponse bucket;
  ETALON_RETURN_IF_ERROR(BucketIdOf(view, target, &bucket));
  const auto owner = view.table.At(bucket.bucket().number());
  if (!owner) {
    return Unavailable(Reason::kNoRouteToBucket, "the owner of the bucket is unknown: retry");
  }
  out->set_routing_value(bucket.routing_value());
  *out->mutable_bucket() = bucket.bucket();
  out->set_shard(owner->shard.value());
  out->set_epoch(owner->epoch.value());
  if (const Shard* shard = view.directory.Find(owner->shard)) out->set_shard_name(shard->name);
  out->set_leader(view.health.LeaderOf(owner->shard).name);
  return OkStatus();
}

Availability AvailabilityOf(const RoutingView& view, ShardUid shard) {
  if (view.health.UsableLeader(shard)) return Availability::kRw;
  const auto& candidates = view.health.Candidates(shard);
  const bool any = std::any_of(candidates.begin(), candidates.end(), [](const Candidate& c) {
    return c.fitness == Fitness::kHealthy || c.fitness == Fitness::kLagging;
  });
  return any ? Availability::kRo : Availability::kUnreachable;
}

void ListBuckets(const RoutingView& view, const v1::RouterBucketsRequest& request,
                 v1::RouterBucketsResponse* out) {
  const BucketTable& table = view.table;
  out->set_level(table.level());
  const std::uint64_t limit = request.limit() == 0 ? kDefaultPage : request.limit();
  const std::uint64_t end = std::min<std::uint64_t>(table.modulus(), request.offset() + limit);
  for (std::uint64_t n = request.offset(); n < end; ++n) {
    v1::RouterBucket& bucket = *out->add_buckets();
    bucket.set_bucket(static_cast<std::uint32_t>(n));
    const auto owner = table.At(static_cast<std::uint32_t>(n));
    if (!owner) {
      bucket.set_availability("unknown");
      continue;
    }
    bucket.set_shard(owner->shard.value());
    bucket.set_epoch(owner->epoch.value());
    switch (AvailabilityOf(view, owner->shard)) {
      case Availability::kRw:
        bucket.set_availability("available_rw");
        break;
      case Availability::kRo:
        bucket.set_availability("available_ro");
        break;
      case Availability::kUnreachable:
        bucket.set_availability("unreachable");
        break;
    }
  }
}

void FillShards(const RoutingView& view, google::protobuf::RepeatedPtrField<v1::ShardRoute>* out) {
  for (const auto& [uid, shard] : view.directory.shards()) {
    v1::ShardRoute& route = *out->Add();
    route.set_uid(uid.value());
    route.set_name(shard.name);
    route.set_leader(view.health.LeaderOf(uid).name);
    route.set_buckets(view.table.CountOf(uid));
    for (const Replica& replica : shard.replicas) {
      const ReplicaState& state = view.health.State(replica.name);
      v1::ReplicaHealth& health = *route.add_replicas();
      health.set_name(replica.name);
      health.set_address(replica.address);
      health.set_zone(replica.zone);
      health.set_distance(replica.distance);
      health.set_connected(state.answers);
      health.set_healthy(state.fitness() == Fitness::kHealthy);
      health.set_lag_millis(static_cast<std::uint64_t>(
          std::chrono::duration_cast<std::chrono::milliseconds>(state.lag).count()));
      health.set_why(WhyUnfit(state.fitness()));
    }
  }
}

}  // namespace etalon::router
