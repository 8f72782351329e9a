#include "sidecar/storage_families.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <set>
#include <string>
#include <string_view>

#include "proto/move_limit.h"

namespace etalon::sidecar {

namespace {

void AddHealth(const v1::InfoResponse& info, metrics::Samples* out) {
  out->Add("etalon_status", info.status());
  std::set<std::string_view> raised;
  for (const v1::Alert& alert : info.alerts()) raised.insert(alert.code());
  for (const std::string& code : info.alert_codes())
    out->Add("etalon_alert", {code}, raised.contains(code));
  out->Add("etalon_build_info", {info.version()}, 1);
  if (!info.has_integrity()) return;
  const v1::Integrity& integrity = info.integrity();
  out->Add("etalon_store_damaged", integrity.state() != v1::Integrity::INTACT);
  out->Add("etalon_scrub_age_seconds", static_cast<double>(integrity.scrub_age_millis()) / 1000);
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

// The bucket is a value and not a label, so that the set of series never changes.
void AddTopBuckets(const v1::TopBuckets& top, metrics::FamilyName amount,
                   metrics::FamilyName number, metrics::Samples* out) {
  constexpr int kRanks = 3;
  constexpr double kNone = std::numeric_limits<double>::quiet_NaN();
  for (int i = 0; i < kRanks; ++i) {
    const std::string rank = std::to_string(i + 1);
    const bool listed = i < top.buckets_size();
    out->Add(amount, {rank}, listed ? top.buckets(i).amount() : 0);
    out->Add(number, {rank}, listed ? top.buckets(i).bucket() : kNone);
  }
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
  if (info.has_largest_buckets()) {
    AddTopBuckets(info.largest_buckets(), "etalon_largest_bucket_bytes",
                  "etalon_largest_bucket_number", out);
  }
  if (info.has_busiest_buckets()) {
    AddTopBuckets(info.busiest_buckets(), "etalon_busiest_bucket_calls_per_second",
                  "etalon_busiest_bucket_number", out);
  }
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
  out->Add("etalon_transfer_tables_total", {"out"}, count("transfers_out_tables"));
  out->Add("etalon_transfer_tables_total", {"in"}, count("transfers_in_tables"));
  out->Add("etalon_gc_bytes_total", count("gc_bytes"));
  out->AddHistogram("etalon_transfer_freeze_seconds", info.freeze_seconds());
}

void AddTransferProgress(const v1::InfoResponse& info, metrics::Samples* out) {
  std::uint64_t copied = 0;
  std::uint64_t remaining = 0;
  std::uint64_t millis = 0;
  for (const v1::TransferInfo& transfer : info.transfers()) {
    if (!info.leader() || !transfer.outgoing()) continue;
    copied += transfer.bytes();
    remaining += transfer.bytes_left();
    millis = std::max<std::uint64_t>(millis, transfer.eta_millis());
  }
  out->Add("etalon_transfer_copied_bytes", copied);
  out->Add("etalon_transfer_remaining_bytes", remaining);
  out->Add("etalon_transfer_remaining_seconds", static_cast<double>(millis) / 1000);
  if (info.leader() && info.has_moves()) {
    out->Add("etalon_transfer_limit", {MoveLimitName(info.moves().limit()), info.moves().name()},
             1);
  }
}

void AddJournal(const v1::JournalInfo& journal, metrics::Samples* out) {
  out->Add("etalon_journal_bytes", journal.bytes());
  out->Add("etalon_journal_span_seconds", static_cast<double>(journal.span_millis()) / 1000);
  for (const v1::ConsumerInfo& consumer : journal.consumers()) {
    out->Add("etalon_journal_consumer_lag_seconds", {consumer.name()},
             static_cast<double>(consumer.lag_millis()) / 1000);
  }
}

// The memory store, followers and older storages lack some of these.
void AddGauges(const v1::InfoResponse& info, metrics::Samples* out) {
  const auto add = [&](metrics::FamilyName family, metrics::Samples::Values labels,
                       const char* gauge) {
    const auto found = info.gauges().find(gauge);
    if (found != info.gauges().end()) out->Add(family, labels, found->second);
  };
  add("etalon_store_tables", {}, "tables");
  add("etalon_store_table_bytes", {}, "table_bytes");
  add("etalon_store_level0_files", {}, "level0_files");
  add("etalon_store_compaction_debt_bytes", {}, "compaction_debt_bytes");
  add("etalon_store_garbage_bytes", {}, "garbage_bytes");
  add("etalon_store_pressure_ratio", {}, "pressure");
  add("etalon_store_cache_lookups_total", {"hit"}, "cache_hits");
  add("etalon_store_cache_lookups_total", {"miss"}, "cache_misses");
  add("etalon_store_memory_bytes", {"cache"}, "cache_bytes");
  add("etalon_store_memory_bytes", {"changes"}, "change_bytes");
  add("etalon_store_memory_bytes", {"pinned"}, "pinned_change_bytes");
  add("etalon_store_memory_limit_bytes", {"cache"}, "cache_limit_bytes");
  add("etalon_store_memory_limit_bytes", {"changes"}, "change_limit_bytes");
  add("etalon_request_result_bytes", {}, "request_result_bytes");
  add("etalon_request_result_limit_bytes", {}, "request_result_limit_bytes");
  add("etalon_background_budget_bytes_per_second", {}, "background_budget");
  add("etalon_background_bytes_total", {}, "background_bytes");
  add("etalon_clock_offset_seconds", {}, "clock_offset_seconds");
  add("etalon_unconfirmed_time_seconds", {}, "unconfirmed_time_seconds");
  add("etalon_byte_disbalance_threshold_ratio", {}, "byte_threshold");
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
  out->Add("etalon_request_ids_expired_total", CounterOf(info, "request_ids_expired"));
  out->Add("etalon_cold_reads_total", CounterOf(info, "cold_reads"));
  out->Add("etalon_apply_prefetches_total", CounterOf(info, "apply_prefetches"));
  out->Add("etalon_write_pauses_total", CounterOf(info, "write_pauses"));
  out->Add("etalon_functions_version", info.functions_version());
  out->Add("etalon_function_reruns_total", CounterOf(info, "function_reruns"));
  out->Add("etalon_expired_records_removed_total", CounterOf(info, "expired_records_removed"));
  out->AddHistogram("etalon_loop_lag_seconds", info.loop_lag_seconds());
}

}  // namespace

metrics::Labels LabelsOf(const Identity& identity) {
  return {{"collection", identity.collection},
          {"shard", identity.shard},
          {"replica", identity.replica}};
}

metrics::Families StorageFamilies(const v1::InfoResponse* info, const Identity& identity) {
  metrics::Samples out(LabelsOf(identity));
  out.Add("etalon_up", info != nullptr);
  if (info == nullptr) return out.Take();
  AddHealth(*info, &out);
  AddReplication(*info, &out);
  if (info->formed()) {  // a blank disk has nothing else to tell
    AddBuckets(*info, &out);
    AddTransfers(*info, &out);
    AddTransferProgress(*info, &out);
    if (info->has_journal()) AddJournal(info->journal(), &out);
    AddGauges(*info, &out);
    AddCalls(*info, &out);
  }
  return out.Take();
}

}  // namespace etalon::sidecar
