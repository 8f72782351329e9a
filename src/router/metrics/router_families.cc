#include "router/metrics/router_families.h"

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "router/node/alerts.h"

namespace etalon::router {

namespace {

void AddCalls(const v1::RouterInfoResponse& info, metrics::Samples* out) {
  std::map<std::pair<std::string_view, std::string_view>, std::uint64_t> calls;  // mode, code
  for (const v1::CallCounter& one : info.calls()) calls[{one.mode(), one.code()}] += one.count();
  for (const auto& [key, count] : calls)
    out->Add("etalon_router_calls_total", {key.first, key.second}, count);
  out->AddHistogram("etalon_router_call_duration_seconds", info.call_seconds());
  // Protobuf's map has no order.
  const std::map<std::string_view, std::uint64_t> retries(info.retries().begin(),
                                                          info.retries().end());
  for (const auto& [reason, count] : retries)
    out->Add("etalon_router_retries_total", {reason}, count);
}

}  // namespace

metrics::Families RouterFamilies(const v1::RouterInfoResponse& info) {
  metrics::Samples out({{"collection", info.collection_name()}, {"router", info.name()}});
  out.Add("etalon_build_info", {info.version()}, 1);
  out.Add("etalon_router_status", info.status());
  std::set<std::string_view> raised;
  for (const v1::Alert& alert : info.alerts()) raised.insert(alert.code());
  for (const std::string& code : RouterAlertCodes())
    out.Add("etalon_router_alert", {code}, raised.contains(code));
  AddCalls(info, &out);
  if (info.topology_version() == 0) return out.Take();  // nothing is known of the collection
  out.Add("etalon_router_buckets", {"available_rw"}, info.available_rw());
  out.Add("etalon_router_buckets", {"available_ro"}, info.available_ro());
  out.Add("etalon_router_buckets", {"unreachable"}, info.unreachable());
  out.Add("etalon_router_buckets", {"unknown"}, info.unknown());
  for (const v1::ShardRoute& shard : info.shards()) {
    for (const v1::ReplicaHealth& replica : shard.replicas())
      out.Add("etalon_router_replica_healthy", {shard.name(), replica.name()}, replica.healthy());
  }
  return out.Take();
}

}  // namespace etalon::router
