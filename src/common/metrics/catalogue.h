// Every metric that our programs export. Code can name no other (FamilyName does not compile then),
// and docs/reference/metrics.md is made of this list. Names and labels are contracts: dashboards,
// rules and people's own queries rest on them.
#pragma once

#include <prometheus/metric_type.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace etalon::metrics {

// Whose state a metric tells, and which labels all of that kind have.
enum class Subject : std::uint8_t {
  kProgram,     // sidecar, router, operator: no labels
  kVersion,     // of a storage, a router, the operator: their labels
  kStorage,     // collection, shard, replica
  kRouter,      // collection, router
  kOperator,    // no labels
  kCollection,  // namespace, collection
};

struct Family {
  Subject subject;
  std::string_view name;
  prometheus::MetricType type;
  std::array<std::string_view, 3> labels;  // besides those of the subject
  std::string_view help;                   // one line

  constexpr std::size_t label_count() const {
    std::size_t n = 0;
    while (n < labels.size() && !labels[n].empty()) ++n;
    return n;
  }
};

namespace internal {

using Name = std::string_view;
using LabelNames = std::array<std::string_view, 3>;

constexpr Family Gauge(Subject subject, Name name, LabelNames labels, std::string_view help) {
  return {subject, name, prometheus::MetricType::Gauge, labels, help};
}
constexpr Family Counter(Subject subject, Name name, LabelNames labels, std::string_view help) {
  return {subject, name, prometheus::MetricType::Counter, labels, help};
}
constexpr Family Histogram(Subject subject, Name name, std::string_view help) {
  return {subject, name, prometheus::MetricType::Histogram, {}, help};
}

}  // namespace internal

inline constexpr auto kFamilies = [] {
  using enum Subject;
  using namespace internal;  // NOLINT: what makes the list a table
  return std::to_array<Family>({
      Counter(kProgram, "process_cpu_seconds_total", {}, "CPU time used by the process"),
      Gauge(kProgram, "process_resident_memory_bytes", {}, "Resident memory size"),
      Gauge(kProgram, "process_virtual_memory_bytes", {}, "Virtual memory size"),
      Gauge(kProgram, "process_open_fds", {}, "Open file descriptors"),
      Gauge(kProgram, "process_max_fds", {}, "Limit on open file descriptors"),
      Gauge(kProgram, "process_start_time_seconds", {}, "Process start time, in Unix time"),
      Gauge(kVersion, "etalon_build_info", {"version"}, "Always 1; the version is in the label"),

      Gauge(
          kStorage, "etalon_up", {},
          "1 if the storage responds to its sidecar; otherwise 0, and its other series are absent"),
      Gauge(kStorage, "etalon_status", {},
            "Highest alert level: 0 green, 1 yellow, 2 orange, 3 red"),
      Gauge(kStorage, "etalon_alert", {"code"},
            "1 while the alert is raised; one series for each known code"),
      Gauge(kStorage, "etalon_leader", {}, "1 on the replica that leads its shard"),
      Gauge(kStorage, "etalon_buckets", {"status"},
            "Buckets by status; reported by every replica of a shard"),
      Gauge(kStorage, "etalon_buckets_etalon", {},
            "Target bucket count of the shard, as last computed by the rebalancer"),
      Gauge(kStorage, "etalon_disbalance_ratio", {},
            "|etalon - real| / etalon; +Inf if it should hold none and has some"),
      Gauge(kStorage, "etalon_byte_disbalance_threshold_ratio", {},
            "Disbalance that balancing by bytes tolerates; 0 when balancing by bucket counts"),
      Gauge(kStorage, "etalon_largest_bucket_bytes", {"rank"},
            "Estimated size of the shard's largest buckets (rank: 1 to 3); reported by the leader"),
      Gauge(kStorage, "etalon_largest_bucket_number", {"rank"}, "Their numbers; NaN if none"),
      Gauge(kStorage, "etalon_busiest_bucket_calls_per_second", {"rank"},
            "Sampled call rate of this replica's busiest buckets (rank: 1 to 3)"),
      Gauge(kStorage, "etalon_busiest_bucket_number", {"rank"}, "Their numbers; NaN if none"),
      Gauge(kStorage, "etalon_modulus", {},
            "Total bucket count of the collection at this shard's split level"),
      Gauge(kStorage, "etalon_topology_version", {}, "Topology version in use by the shard"),
      Gauge(kStorage, "etalon_data_format", {}, "Data format in force on this replica"),
      Gauge(kStorage, "etalon_request_ids", {},
            "Request IDs held in memory; a stored result adds one for each 80 bytes"),
      Gauge(kStorage, "etalon_request_ids_limit", {},
            "Number of request IDs at which writes with a new ID are rejected"),
      Counter(kStorage, "etalon_request_ids_rejected_total", {},
              "Writes rejected with OVERLOADED because of that limit"),
      Gauge(kStorage, "etalon_request_result_bytes", {},
            "Memory of the function results over 256 bytes that are kept for request IDs"),
      Gauge(kStorage, "etalon_request_result_limit_bytes", {},
            "Memory of such results at which calls that return one are rejected"),
      Counter(kStorage, "etalon_request_ids_expired_total", {},
              "Writes rejected because their request ID had expired"),
      Gauge(kStorage, "etalon_clock_offset_seconds", {},
            "How far the leader's wall clock is ahead of the shard's collection time"),
      Gauge(kStorage, "etalon_unconfirmed_time_seconds", {},
            "The part of the collection time that recent jumps added, which can still be undone"),
      Gauge(kStorage, "etalon_journal_bytes", {},
            "Size of the shard's journal of changes before compression; reported by the leader"),
      Gauge(kStorage, "etalon_journal_span_seconds", {},
            "Time of which the journal has all changes; reported by the leader"),
      Gauge(kStorage, "etalon_journal_consumer_lag_seconds", {"consumer"},
            "Age of the oldest change that the consumer has not confirmed; reported by the leader"),
      Gauge(kStorage, "etalon_term", {}, "Current Raft term"),
      Gauge(kStorage, "etalon_log_last_index", {}, "Index of the last Raft log entry"),
      Gauge(kStorage, "etalon_log_commit_index", {},
            "Index of the last entry known to be committed"),
      Gauge(kStorage, "etalon_log_applied_index", {}, "Index of the last applied entry"),
      Gauge(kStorage, "etalon_replication_lag_seconds", {},
            "Time since the replica was last caught up with its leader's commit index"),
      Gauge(kStorage, "etalon_replication_lag_entries", {},
            "Committed entries that the replica has not applied"),
      Counter(kStorage, "etalon_transfers_total", {"direction", "result"},
              "Finished bucket transfers (direction: in, out; result: done, aborted); counted on "
              "the leader"),
      Counter(kStorage, "etalon_transfer_bytes_total", {"direction"},
              "Bytes of bucket transfers, including retransmissions; counted on the leader"),
      Counter(kStorage, "etalon_transfer_tables_total", {"direction"},
              "Table files that bucket transfers have sent or received"),
      Gauge(kStorage, "etalon_transfer_copied_bytes", {},
            "Bytes that the outgoing transfers in progress have copied; reported by the leader"),
      Gauge(kStorage, "etalon_transfer_remaining_bytes", {},
            "Estimated bytes that these transfers have yet to copy"),
      Gauge(kStorage, "etalon_transfer_remaining_seconds", {},
            "Estimated time until the last of these transfers ends; 0 if idle or unknown"),
      Gauge(kStorage, "etalon_transfer_limit", {"limit", "name"},
            "1 for what limits the shard's outgoing transfers (Calls, RateLimit, Replica, Target "
            "or Nothing), with the name of that replica or shard; absent if idle"),
      Histogram(kStorage, "etalon_transfer_freeze_seconds",
                "Time for which a transfer blocked writes to its bucket"),
      Gauge(kStorage, "etalon_background_budget_bytes_per_second", {},
            "Rate of background work that the shard's calls allow; 0 if it is unlimited"),
      Counter(kStorage, "etalon_background_bytes_total", {},
              "Bytes of background work that count against that budget, with the fixed cost of "
              "records; those of a backup count three times"),
      Counter(kStorage, "etalon_gc_bytes_total", {},
              "Bytes garbage-collected from transferred or discarded buckets"),
      Counter(kStorage, "etalon_calls_total", {"mode", "function", "code"}, "Finished calls"),
      Histogram(kStorage, "etalon_call_duration_seconds", "Call latency from arrival to response"),
      Histogram(kStorage, "etalon_wal_fsync_duration_seconds",
                "Time to write and sync one batch of log entries"),
      Gauge(kStorage, "etalon_store_bytes", {}, "Approximate size of the records in the store"),
      Gauge(kStorage, "etalon_store_tables", {}, "Table files of the store"),
      Gauge(kStorage, "etalon_store_table_bytes", {}, "Size of the table files"),
      Gauge(kStorage, "etalon_store_level0_files", {},
            "Tables in level 0; writes are slowed above 20"),
      Gauge(kStorage, "etalon_store_compaction_debt_bytes", {},
            "Estimated bytes that compactions have yet to rewrite"),
      Gauge(kStorage, "etalon_store_garbage_bytes", {},
            "Estimated bytes of moved or discarded buckets that are still on the disk"),
      Gauge(kStorage, "etalon_store_pressure_ratio", {},
            "Write backpressure: 0 while the store keeps up, 1 when it rejects writes"),
      Counter(kStorage, "etalon_store_cache_lookups_total", {"result"},
              "Lookups in the block cache (result: hit, miss); restarts at 0 after a snapshot"),
      Gauge(kStorage, "etalon_store_memory_bytes", {"part"},
            "Memory of the store (part: cache; changes, not yet in a checkpoint; pinned, older "
            "changes that snapshots hold)"),
      Gauge(kStorage, "etalon_store_memory_limit_bytes", {"part"},
            "Limit from the memory budget (part: cache, changes)"),
      Gauge(kStorage, "etalon_store_damaged", {},
            "1 from a failed read of the store until a verification has read all of its files"),
      Gauge(kStorage, "etalon_scrub_age_seconds", {},
            "Time since the replica last finished reading all of its tables and its log"),
      Counter(
          kStorage, "etalon_cold_reads_total", {},
          "Gets and scan pages that ran in the read pool after an actual or predicted cache miss"),
      Counter(kStorage, "etalon_apply_prefetches_total", {},
              "Times that applying the log waited for the read pool"),
      Counter(kStorage, "etalon_write_pauses_total", {}, "Times that backpressure delayed writes"),
      Gauge(kStorage, "etalon_functions_version", {},
            "Version of the stored functions in force on this replica"),
      Counter(kStorage, "etalon_function_reruns_total", {},
              "Runs of stored functions that were repeated with disk reads or the full limits"),
      Counter(kStorage, "etalon_expired_records_removed_total", {},
              "Expired records whose removal this replica logged as the leader"),
      Histogram(kStorage, "etalon_loop_lag_seconds", "How late the event loop ran its timers"),
      Gauge(kStorage, "etalon_refs", {"kind"},
            "Bucket references (kind: ro, open scans and read-only functions; rw, writes and "
            "read-write functions in flight)"),
      Gauge(kStorage, "etalon_certificate_expiry_seconds", {"certificate"},
            "Time until the certificate in use expires (certificate: leaf, ca)"),
      Gauge(kStorage, "etalon_security_files_invalid", {},
            "1 while the security files cannot be loaded and the previous ones stay in force"),
      Counter(kStorage, "etalon_plaintext_calls_total", {},
              "Calls and streams accepted without TLS while security is on"),
      Counter(kStorage, "etalon_rejected_calls_total", {"reason"},
              "Calls and streams rejected (reason: unauthenticated, permission_denied)"),
      Counter(kStorage, "etalon_rejected_connections_total", {"reason"},
              "Connections closed at a limit (reason: total_limit, peer_limit, handshake_timeout, "
              "byte_limit)"),

      Gauge(kRouter, "etalon_router_status", {},
            "Highest alert level: 0 green, 1 yellow, 2 orange, 3 red"),
      Gauge(kRouter, "etalon_router_alert", {"code"},
            "1 while the alert is raised; one series for each known code"),
      Gauge(kRouter, "etalon_router_buckets", {"availability"},
            "Buckets by availability, as seen by the router"),
      Gauge(kRouter, "etalon_router_replica_healthy", {"shard", "replica"},
            "1 if calls are sent to the replica"),
      Counter(kRouter, "etalon_router_calls_total", {"mode", "code"}, "Finished calls"),
      Histogram(kRouter, "etalon_router_call_duration_seconds",
                "Call latency from arrival to response, including retries"),
      Counter(kRouter, "etalon_router_retries_total", {"reason"},
              "Retries, by the reason of the failed attempt"),
      Gauge(kRouter, "etalon_router_certificate_expiry_seconds", {"certificate"},
            "Time until the certificate in use expires (certificate: leaf, ca)"),
      Gauge(kRouter, "etalon_router_security_files_invalid", {},
            "1 while the security files cannot be loaded and the previous ones stay in force"),
      Counter(kRouter, "etalon_router_plaintext_calls_total", {},
              "Calls and streams accepted without TLS while security is on"),
      Counter(kRouter, "etalon_router_rejected_calls_total", {"reason"},
              "Calls and streams rejected (reason: unauthenticated, permission_denied)"),
      Counter(kRouter, "etalon_router_rejected_connections_total", {"reason"},
              "Connections closed at a limit (reason: total_limit, peer_limit, handshake_timeout, "
              "byte_limit)"),

      Gauge(kOperator, "etalon_operator_leader", {},
            "1 on the operator that holds the lease; the others are on standby"),
      Gauge(kOperator, "etalon_operator_queue_length", {}, "Collections waiting to be reconciled"),
      Counter(kOperator, "etalon_operator_reconciles_total", {"result"},
              "Reconciliations of a collection (result: ok, failed)"),
      Histogram(kOperator, "etalon_operator_reconcile_duration_seconds",
                "Duration of a reconciliation, including its requests"),
      Counter(kOperator, "etalon_operator_applies_total", {"result"},
              "Objects applied (result: changed, unchanged)"),
      Counter(kOperator, "etalon_operator_api_requests_total", {},
              "Requests to the API server, including retries"),
      Counter(kOperator, "etalon_operator_api_failures_total", {},
              "API requests that got no response, or status 429 or 5xx"),
      Counter(kOperator, "etalon_operator_api_throttled_total", {},
              "Requests that waited for the operator's own rate limit"),
      Counter(kOperator, "etalon_operator_lists_total", {"resource"},
              "Full list requests; more than one means that a watch could not be resumed"),
      Counter(kOperator, "etalon_operator_watches_total", {"resource"}, "Watches that were opened"),
      Counter(kOperator, "etalon_operator_watch_events_total", {"resource"},
              "Watch events received"),
      Counter(kOperator, "etalon_operator_undecodable_objects_total", {"resource"},
              "Objects that could not be decoded and were left unchanged"),

      Gauge(kCollection, "etalon_collection_condition", {"type", "status"},
            "Always 1; one series for each condition, with its current status (True, False, "
            "Unknown)"),
      Gauge(kCollection, "etalon_collection_buckets_expected", {},
            "Buckets that all shards together must own"),
      Gauge(kCollection, "etalon_collection_format", {}, "Data format in force on every shard"),
      Gauge(kCollection, "etalon_collection_supported_format", {},
            "Highest data format that all running storages and routers support"),
      Gauge(kCollection, "etalon_reshard_remaining_buckets", {},
            "Planned bucket transfers that have not finished; 0 when idle"),
      Gauge(kCollection, "etalon_reshard_remaining_seconds", {},
            "Estimated time until the moves and splits in progress end; absent if idle or unknown"),
      Gauge(kCollection, "etalon_reshard_last_progress_timestamp_seconds", {},
            "When resharding started or last made progress, in Unix time"),
      Gauge(kCollection, "etalon_scale_down_blocked", {"reason"},
            "1 while a shard cannot be removed, otherwise 0"),
      Gauge(kCollection, "etalon_collection_certificate_expiry_seconds", {"certificate"},
            "Time until the earliest issued certificate expires (certificate: leaf, ca)"),
      Gauge(kCollection, "etalon_backup_schedule_start_timestamp_seconds", {},
            "When the backup schedule was set or resumed, in Unix time; absent without a schedule "
            "and while it is suspended"),
      Gauge(kCollection, "etalon_backup_last_success_timestamp_seconds", {},
            "When the last successful backup finished, in Unix time"),
      Gauge(kCollection, "etalon_backup_last_failure_timestamp_seconds", {},
            "When a backup last failed, in Unix time"),
      Gauge(kCollection, "etalon_backup_last_duration_seconds", {},
            "Duration of the last successful backup"),
      Gauge(kCollection, "etalon_backup_last_size_bytes", {"size"},
            "Size of the last successful backup (size: uncompressed, stored, uploaded)"),
      Gauge(kCollection, "etalon_backup_verification_failed", {},
            "1 from when a backup Job finds a damaged file until a verified backup finds none"),
      Gauge(kCollection, "etalon_backup_retention_failed", {},
            "1 if the last scheduled backup could not delete the expired ones"),
      Gauge(kCollection, "etalon_archive_start_timestamp_seconds", {},
            "Since when the running operator expects reports from the archiver, in Unix time"),
      Gauge(kCollection, "etalon_archive_interval_seconds", {},
            "The value of spec.backup.continuous.intervalSeconds"),
      Gauge(kCollection, "etalon_archive_timestamp_seconds", {},
            "The Unix time up to which all shards are archived; absent until the archiver reports"),
      Gauge(kCollection, "etalon_archive_base_missing", {},
            "1 while no backup serves as the base of the changes that are being archived"),
      Gauge(kCollection, "etalon_restore_progress_ratio", {},
            "Share of the backup that a restore has loaded, from 0 to 1"),
  });
}();

// A name of the list, checked by the compiler.
class FamilyName {
 public:
  consteval FamilyName(const char* name) : index_(Find(name)) {}  // NOLINT: implicit
  constexpr std::size_t index() const { return index_; }

 private:
  static consteval std::size_t Find(std::string_view name) {
    for (std::size_t i = 0; i < kFamilies.size(); ++i) {
      if (kFamilies[i].name == name) return i;
    }
    throw "common/metrics/catalogue.h has no such metric";
  }
  std::size_t index_;
};

}  // namespace etalon::metrics
