#include "sidecar/storage_families.h"

#include <cstdint>
#include <set>
#include <string_view>

namespace etalon::sidecar {

namespace {

void AddHealth(const v1::InfoResponse& info, metrics::Samples* out) {
  out->Add("etalon_status", info.status());
  std::set<std::string_view> raised;
  for (const v1::Alert& alert : info.alerts()) raised.insert(alert.code());
  for (const std::string& code : info.alert_codes())
    out->Add("etalon_alert", {code}, raised.contains(code));
  out->Add("etalon_build_info", {info.version()}, 1);
}

void AddReplication(const v1::InfoResponse& info, metrics::Samples* out) {
  out->Add("etalon_leader", info.leader());
  out->Add("etalon_term", info.term());
  out->Add("etalon_log_last_index", info.last_index());
  out->Add("etalon_log_commit_index", info.commit_index());
  if (!info.formed()) return;
  out->Add("etalon_log_applied_index", info.applied_index());
  out->Add("etalon_replication_lag_seconds", static_cast<double>(info.lag_millis()) / 1000);
  out->Add("etalon_replication_lag_entries", info.lag_entries());
}

void AddBuckets(const v1::InfoResponse& info, metrics::Samples* out) {
  const v1::BucketCounts& n = info.buckets();
  out->Add("etalon_buckets", {"active"}, n.active());
  out->Add("etalon_buckets", {"pinned"}, n.pinned());
  out->Add("etalon_buckets", {"sending"}, n.sending());
  out->Add("etalon_buckets", {"sent"}, n.sent());
  out->Add("etalon_buckets", {"receiving"}, n.receiving());
  out->Add("etalon_buckets", {"garbage"}, n.garbage());
  out->Add("etalon_buckets", {"quarantined"}, n.quarantined());
  if (info.has_etalon()) out->Add("etalon_buckets_etalon", info.etalon());
  if (info.has_disbalance()) out->Add("etalon_disbalance_ratio", info.disbalance());
  out->Add("etalon_modulus", info.modulus());
  out->Add("etalon_topology_version", info.topology_version());
  out->Add("etalon_data_format", info.state_version());
}

std::uint64_t CounterOf(const v1::InfoResponse& info, const char* name) {
  const auto found = info.counters().find(name);
  return found == info.counters().end() ? 0 : found->second;
}

void AddTransfers(const v1::InfoResponse& info, metrics::Samples* out) {
  const auto count = [&info](const char* name) { return CounterOf(info, name); };
  out->Add("etalon_transfers_total", {"out", "done"}, count("transfers_out_done"));
  out->Add("etalon_transfers_total", {"out", "aborted"}, count("transfers_out_aborted"));
  out->Add("etalon_transfers_total", {"in", "done"}, count("transfers_in_done"));
  out->Add("etalon_transfers_total", {"in", "aborted"}, count("transfers_in_aborted"));
  out->Add("etalon_transfer_bytes_total", {"out"}, count("transfers_out_bytes"));
  out->Add("etalon_transfer_bytes_total", {"in"}, count("transfers_in_bytes"));
  out->Add("etalon_gc_bytes_total", count("gc_bytes"));
  out->AddHistogram("etalon_transfer_freeze_seconds", info.freeze_seconds());
}

void AddCalls(const v1::InfoResponse& info, metrics::Samples* out) {
  for (const v1::CallCounter& calls : info.calls())
    out->Add("etalon_calls_total", {calls.mode(), calls.function(), calls.code()}, calls.count());
  out->AddHistogram("etalon_call_duration_seconds", info.call_seconds());
  out->AddHistogram("etalon_wal_fsync_duration_seconds", info.fsync_seconds());
  out->Add("etalon_store_bytes", info.store_bytes());
  out->Add("etalon_refs", {"ro"}, info.refs_ro());
  out->Add("etalon_refs", {"rw"}, info.refs_rw());
  out->Add("etalon_request_ids", info.request_ids());
  out->Add("etalon_request_ids_limit", info.max_request_ids());
  out->Add("etalon_request_ids_rejected_total", CounterOf(info, "request_ids_rejected"));
}

}  // namespace

metrics::Families StorageFamilies(const v1::InfoResponse* info, const Identity& identity) {
  metrics::Samples out({{"collection", identity.collection},
                        {"shard", identity.shard},
                        {"replica", identity.replica}});
  out.Add("etalon_up", info != nullptr);
  if (info == nullptr) return out.Take();
  AddHealth(*info, &out);
  AddReplication(*info, &out);
  if (info->formed()) {  // a blank disk has nothing else to tell
    AddBuckets(*info, &out);
    AddTransfers(*info, &out);
    AddCalls(*info, &out);
  }
  return out.Take();
}

}  // namespace etalon::sidecar
