#include "operator/node/responses.h"

#include <string>

namespace etalon::controller {
namespace {

// Clear() would keep the elements for reuse.
template <class Element>
google::protobuf::RepeatedPtrField<Element> TakeAll(
    google::protobuf::RepeatedPtrField<Element>* field) {
  google::protobuf::RepeatedPtrField<Element> out;
  out.Swap(field);
  return out;
}

}  // namespace

v1::InfoResponse ForPlanner(v1::InfoResponse info) {
  TakeAll(info.mutable_calls());
  TakeAll(info.mutable_alert_codes());
  info.clear_counters();
  info.clear_call_seconds();
  info.clear_fsync_seconds();
  info.clear_freeze_seconds();
  google::protobuf::Map<std::string, double> gauges;
  gauges.swap(*info.mutable_gauges());
  // The first two tell what a volume can hold, and Ready needs the connections.
  for (const char* name : {"garbage_bytes", "snapshot_needed_bytes", "unconnected_members"}) {
    const auto gauge = gauges.find(name);
    if (gauge != gauges.end() && gauge->second > 0) (*info.mutable_gauges())[name] = gauge->second;
  }
  info.clear_largest_buckets();
  info.clear_busiest_buckets();
  info.clear_loop_lag_seconds();
  return info;
}

v1::RouterInfoResponse ForPlanner(v1::RouterInfoResponse info) {
  TakeAll(info.mutable_calls());
  info.clear_retries();
  info.clear_call_seconds();
  for (const v1::ShardRoute& shard : TakeAll(info.mutable_shards())) {
    v1::ShardRoute* kept = nullptr;
    for (const v1::ReplicaHealth& replica : shard.replicas()) {
      if (replica.connected()) continue;
      if (kept == nullptr) kept = info.add_shards();
      kept->add_replicas()->set_name(replica.name());
    }
  }
  return info;
}

}  // namespace etalon::controller
