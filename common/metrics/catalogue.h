// Every metric that our programs export. Code can name no other (FamilyName does not compile then),
// and docs/metrics.md is made of this list. Names and labels are contracts: dashboards, rules and
// people's own queries rest on them.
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
      Counter(kProgram, "process_cpu_seconds_total", {}, "Processor time of this program"),
      Gauge(kProgram, "process_resident_memory_bytes", {}, "Memory it has in RAM"),
      Gauge(kProgram, "process_virtual_memory_bytes", {}, "Address space it has mapped"),
      Gauge(kProgram, "process_open_fds", {}, "File descriptors it has open"),
      Gauge(kProgram, "process_max_fds", {}, "File descriptors it may have open"),
      Gauge(kProgram, "process_start_time_seconds", {}, "When it started, in Unix time"),
      Gauge(kVersion, "etalon_build_info", {"version"}, "1; the version is in the label"),

      Gauge(kStorage, "etalon_up", {},
            "1 if the storage answers its sidecar; else 0, and no other series"),
      Gauge(kStorage, "etalon_status", {}, "Worst alert: 0 green, 1 yellow, 2 orange, 3 red"),
      Gauge(kStorage, "etalon_alert", {"code"},
            "1 while the alert is raised; one series for each known code"),
      Gauge(kStorage, "etalon_leader", {}, "1 on the replica that leads its shard"),
      Gauge(kStorage, "etalon_buckets", {"status"},
            "Buckets by status; every replica of a shard tells them"),
      Gauge(kStorage, "etalon_buckets_etalon", {},
            "Buckets that the shard should hold, as the rebalancer last said"),
      Gauge(kStorage, "etalon_disbalance_ratio", {},
            "|etalon - real| / etalon; +Inf if it should hold none and has some"),
      Gauge(kStorage, "etalon_modulus", {},
            "Buckets of the whole collection, as this shard counts them"),
      Gauge(kStorage, "etalon_topology_version", {},
            "Version of the topology that the shard works by"),
      Gauge(kStorage, "etalon_data_format", {}, "Data format in force on this replica"),
      Gauge(kStorage, "etalon_request_ids", {}, "Request IDs whose results are held in memory"),
      Gauge(kStorage, "etalon_request_ids_limit", {},
            "Number of request IDs at which writes with a new ID are rejected"),
      Counter(kStorage, "etalon_request_ids_rejected_total", {},
              "Writes rejected with OVERLOADED because of that limit"),
      Gauge(kStorage, "etalon_term", {}, "Term of the shard's leader"),
      Gauge(kStorage, "etalon_log_last_index", {}, "Last entry of the log"),
      Gauge(kStorage, "etalon_log_commit_index", {},
            "Last entry that is known to be on a majority of disks"),
      Gauge(kStorage, "etalon_log_applied_index", {}, "Last entry that is applied"),
      Gauge(kStorage, "etalon_replication_lag_seconds", {},
            "Time since the replica had everything that its leader had committed"),
      Gauge(kStorage, "etalon_replication_lag_entries", {},
            "Committed entries that it has not applied"),
      Counter(kStorage, "etalon_transfers_total", {"direction", "result"},
              "Moves of buckets that ended here (direction: in, out; result: done, aborted); the "
              "leader counts"),
      Counter(kStorage, "etalon_transfer_bytes_total", {"direction"},
              "Bytes of moving buckets, as often as they were sent; the leader counts"),
      Histogram(kStorage, "etalon_transfer_freeze_seconds",
                "How long a moving bucket took no writes"),
      Counter(kStorage, "etalon_gc_bytes_total", {},
              "Bytes deleted after their bucket left, or was given up"),
      Counter(kStorage, "etalon_calls_total", {"mode", "function", "code"}, "Finished calls"),
      Histogram(kStorage, "etalon_call_duration_seconds",
                "From the arrival of a call to its answer"),
      Histogram(kStorage, "etalon_wal_fsync_duration_seconds",
                "Time of the disk for each group of log entries, with its sync"),
      Gauge(kStorage, "etalon_store_bytes", {}, "Bytes of records in the store, about"),
      Gauge(kStorage, "etalon_refs", {"kind"},
            "What keeps buckets in use (kind: ro, open scans; rw, writes without an answer yet)"),

      Gauge(kRouter, "etalon_router_status", {}, "Worst alert: 0 green, 1 yellow, 2 orange, 3 red"),
      Gauge(kRouter, "etalon_router_alert", {"code"},
            "1 while the alert is raised; one series for each known code"),
      Gauge(kRouter, "etalon_router_buckets", {"availability"},
            "Buckets of the collection by what the router can do with them now"),
      Gauge(kRouter, "etalon_router_replica_healthy", {"shard", "replica"},
            "1 if calls are sent to the replica"),
      Counter(kRouter, "etalon_router_calls_total", {"mode", "code"}, "Finished calls"),
      Histogram(kRouter, "etalon_router_call_duration_seconds",
                "From the arrival of a call to its answer, with all tries"),
      Counter(kRouter, "etalon_router_retries_total", {"reason"},
              "Calls that were tried again, by the reason of the failed try"),

      Gauge(kOperator, "etalon_operator_leader", {},
            "1 on the operator that holds the lease: the others only watch"),
      Gauge(kOperator, "etalon_operator_queue_length", {}, "Collections that wait to be looked at"),
      Counter(kOperator, "etalon_operator_reconciles_total", {"result"},
              "Rounds over one collection (result: ok, failed)"),
      Histogram(kOperator, "etalon_operator_reconcile_duration_seconds",
                "Time of a round, with what it asked and changed"),
      Counter(kOperator, "etalon_operator_applies_total", {"result"},
              "Objects applied (result: changed, unchanged)"),
      Counter(kOperator, "etalon_operator_api_requests_total", {},
              "Requests to the API server, every try"),
      Counter(kOperator, "etalon_operator_api_failures_total", {},
              "Tries without an answer, or refused with 429 or 5xx"),
      Counter(kOperator, "etalon_operator_api_throttled_total", {},
              "Requests that waited for the operator's own rate limit"),
      Counter(kOperator, "etalon_operator_lists_total", {"resource"},
              "Full lists of a kind of objects; more than one: a watch could not go on"),
      Counter(kOperator, "etalon_operator_watches_total", {"resource"}, "Watches that were opened"),
      Counter(kOperator, "etalon_operator_watch_events_total", {"resource"},
              "Changes that were heard"),
      Counter(kOperator, "etalon_operator_undecodable_objects_total", {"resource"},
              "Objects that could not be understood and were left as they were"),

      Gauge(kCollection, "etalon_collection_condition", {"type", "status"},
            "1; one series for each condition, with its present status (True, False, Unknown)"),
      Gauge(kCollection, "etalon_collection_buckets_expected", {},
            "Buckets that all shards together must own"),
      Gauge(kCollection, "etalon_collection_format", {}, "Data format in force on every shard"),
      Gauge(kCollection, "etalon_collection_supported_format", {},
            "Highest data format that all running storages and routers support"),
      Gauge(kCollection, "etalon_reshard_remaining_buckets", {},
            "Planned moves of buckets that are not done; 0 at rest"),
      Gauge(kCollection, "etalon_reshard_last_progress_timestamp_seconds", {},
            "When resharding began or last got on, in Unix time"),
      Gauge(kCollection, "etalon_scale_down_blocked", {"reason"},
            "1 while a shard cannot be taken away, 0 else"),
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
