#include "sidecar/storage_families.h"

#include <gtest/gtest.h>
#include <prometheus/text_serializer.h>

#include <chrono>
#include <limits>
#include <sstream>

#include "proto/latency_histogram.h"

namespace etalon::sidecar {
namespace {

// Without HELP and TYPE lines, which stand in docs/reference/metrics.md.
std::string Text(const v1::InfoResponse* info) {
  std::istringstream all(
      prometheus::TextSerializer().Serialize(StorageFamilies(info, {"c", "s", "r"})));
  const std::string labels = R"({collection="c",shard="s",replica="r")";
  std::string out;
  for (std::string line; std::getline(all, line);) {
    if (line.starts_with('#')) continue;
    const std::size_t at = line.find(labels);
    EXPECT_NE(at, line.npos) << line;
    // What follows is another label, or the end of the list.
    line.erase(at + 1, labels.size() - 1 + (line[at + labels.size()] == ','));
    out += line + "\n";
  }
  return out;
}

TEST(StorageFamilies, OneThatIsAwayIsDownAndNothingElse) {
  EXPECT_EQ(Text(nullptr), "etalon_up{} 0\n");
}

TEST(StorageFamilies, ABlankDiskHasItsAlertsAndItsLog) {
  v1::InfoResponse info;
  info.set_version("1.2.3");
  info.set_status(1);
  info.add_alerts()->set_code("UNFORMED");
  info.add_alert_codes("DISK_FULL");
  info.add_alert_codes("UNFORMED");
  EXPECT_EQ(Text(&info), R"(etalon_build_info{version="1.2.3"} 1
etalon_up{} 1
etalon_status{} 1
etalon_alert{code="DISK_FULL"} 0
etalon_alert{code="UNFORMED"} 1
etalon_leader{} 0
etalon_term{} 0
etalon_log_last_index{} 0
etalon_log_commit_index{} 0
)");
}

TEST(StorageFamilies, TheJournalHasSeriesOnlyWhereItIsReported) {
  v1::InfoResponse info;
  info.set_formed(true);
  EXPECT_EQ(Text(&info).find("journal"), std::string::npos);
  v1::JournalInfo& journal = *info.mutable_journal();
  journal.set_bytes(4096);
  journal.set_span_millis(90'500);
  v1::ConsumerInfo& consumer = *journal.add_consumers();
  consumer.set_name("index");
  consumer.set_lag_millis(250);
  const std::string text = Text(&info);
  EXPECT_NE(text.find(R"(etalon_journal_bytes{} 4096
etalon_journal_span_seconds{} 90.5
etalon_journal_consumer_lag_seconds{consumer="index"} 0.25
)"),
            std::string::npos)
      << text;
}

TEST(StorageFamilies, EverythingThatALeaderTells) {
  v1::InfoResponse info;
  info.set_version("1.2.3");
  info.set_formed(true);
  info.set_leader(true);
  info.set_term(7);
  info.set_last_index(103);
  info.set_commit_index(102);
  info.set_applied_index(101);
  info.set_lag_millis(250);
  info.set_lag_entries(1);
  info.set_modulus(6000);
  info.set_topology_version(4);
  auto& buckets = *info.mutable_buckets();
  buckets.set_active(1);
  buckets.set_pinned(2);
  buckets.set_sending(3);
  buckets.set_sent(4);
  buckets.set_receiving(5);
  buckets.set_garbage(6);
  buckets.set_quarantined(7);
  info.set_etalon(0);
  info.set_disbalance(std::numeric_limits<double>::infinity());
  info.set_store_bytes(std::uint64_t{5} << 40);
  info.set_refs_ro(8);
  info.set_refs_rw(9);
  info.set_state_version(2);
  info.set_request_ids(41);
  info.set_max_request_ids(42);
  auto& calls = *info.add_calls();
  calls.set_mode("rw");
  calls.set_function("put");
  calls.set_code("OK");
  calls.set_count(12);
  auto& counters = *info.mutable_counters();
  counters["transfers_out_done"] = 21;
  counters["transfers_out_aborted"] = 22;
  counters["transfers_out_bytes"] = 23;
  counters["transfers_in_done"] = 24;
  counters["transfers_in_aborted"] = 25;
  counters["transfers_in_bytes"] = 26;
  counters["gc_bytes"] = 27;
  counters["transfers_out_tables"] = 31;
  counters["transfers_in_tables"] = 32;
  for (const int n : {4, 3, 2, 1}) {
    v1::TopBucket& bucket = *info.mutable_largest_buckets()->add_buckets();
    bucket.set_bucket(n);
    bucket.set_amount(100 + n);
  }
  counters["cold_reads"] = 51;
  counters["apply_prefetches"] = 52;
  counters["write_pauses"] = 53;
  counters["function_reruns"] = 54;
  info.set_functions_version(55);
  counters["request_ids_expired"] = 56;
  counters["expired_records_removed"] = 57;
  for (const int n : {1, 2, 3}) {
    v1::TransferInfo& transfer = *info.add_transfers();
    transfer.set_outgoing(n < 3);
    transfer.set_bytes(10 * n);
    transfer.set_bytes_left(100 * n);
    transfer.set_eta_millis(750 * n);
  }
  info.mutable_moves()->set_limit(v1::MoveStatus::REPLICA);
  info.mutable_moves()->set_name("orders-shard-2-1");
  double next = 60;
  for (const char* gauge : {"tables",
                            "table_bytes",
                            "level0_files",
                            "compaction_debt_bytes",
                            "garbage_bytes",
                            "pressure",
                            "cache_hits",
                            "cache_misses",
                            "cache_bytes",
                            "change_bytes",
                            "pinned_change_bytes",
                            "cache_limit_bytes",
                            "change_limit_bytes",
                            "request_result_bytes",
                            "request_result_limit_bytes",
                            "clock_offset_seconds",
                            "byte_threshold",
                            "unconfirmed_time_seconds",
                            "background_budget",
                            "background_bytes",
                            "unknown"}) {
    (*info.mutable_gauges())[gauge] = ++next;
  }
  counters["stranger_messages"] = 28;
  info.mutable_freeze_seconds()->add_bounds(0.001);
  info.mutable_freeze_seconds()->add_counts(30);
  info.mutable_freeze_seconds()->add_counts(1);
  info.mutable_freeze_seconds()->set_sum(0.5);
  EXPECT_EQ(Text(&info), R"(etalon_build_info{version="1.2.3"} 1
etalon_up{} 1
etalon_status{} 0
etalon_leader{} 1
etalon_buckets{status="active"} 1
etalon_buckets{status="pinned"} 2
etalon_buckets{status="sending"} 3
etalon_buckets{status="sent"} 4
etalon_buckets{status="receiving"} 5
etalon_buckets{status="garbage"} 6
etalon_buckets{status="quarantined"} 7
etalon_buckets_etalon{} 0
etalon_disbalance_ratio{} +Inf
etalon_byte_disbalance_threshold_ratio{} 77
etalon_largest_bucket_bytes{rank="1"} 104
etalon_largest_bucket_bytes{rank="2"} 103
etalon_largest_bucket_bytes{rank="3"} 102
etalon_largest_bucket_number{rank="1"} 4
etalon_largest_bucket_number{rank="2"} 3
etalon_largest_bucket_number{rank="3"} 2
etalon_modulus{} 6000
etalon_topology_version{} 4
etalon_data_format{} 2
etalon_request_ids{} 41
etalon_request_ids_limit{} 42
etalon_request_ids_rejected_total{} 0
etalon_request_result_bytes{} 74
etalon_request_result_limit_bytes{} 75
etalon_request_ids_expired_total{} 56
etalon_clock_offset_seconds{} 76
etalon_unconfirmed_time_seconds{} 78
etalon_term{} 7
etalon_log_last_index{} 103
etalon_log_commit_index{} 102
etalon_log_applied_index{} 101
etalon_replication_lag_seconds{} 0.25
etalon_replication_lag_entries{} 1
etalon_transfers_total{direction="out",result="done"} 21
etalon_transfers_total{direction="out",result="aborted"} 22
etalon_transfers_total{direction="in",result="done"} 24
etalon_transfers_total{direction="in",result="aborted"} 25
etalon_transfer_bytes_total{direction="out"} 23
etalon_transfer_bytes_total{direction="in"} 26
etalon_transfer_tables_total{direction="out"} 31
etalon_transfer_tables_total{direction="in"} 32
etalon_transfer_copied_bytes{} 30
etalon_transfer_remaining_bytes{} 300
etalon_transfer_remaining_seconds{} 1.5
etalon_transfer_limit{limit="Replica",name="orders-shard-2-1"} 1
etalon_transfer_freeze_seconds_count{} 31
etalon_transfer_freeze_seconds_sum{} 0.5
etalon_transfer_freeze_seconds_bucket{le="0.001"} 30
etalon_transfer_freeze_seconds_bucket{le="+Inf"} 31
etalon_background_budget_bytes_per_second{} 79
etalon_background_bytes_total{} 80
etalon_gc_bytes_total{} 27
etalon_calls_total{mode="rw",function="put",code="OK"} 12
etalon_store_bytes{} 5497558138880
etalon_store_tables{} 61
etalon_store_table_bytes{} 62
etalon_store_level0_files{} 63
etalon_store_compaction_debt_bytes{} 64
etalon_store_garbage_bytes{} 65
etalon_store_pressure_ratio{} 66
etalon_store_cache_lookups_total{result="hit"} 67
etalon_store_cache_lookups_total{result="miss"} 68
etalon_store_memory_bytes{part="cache"} 69
etalon_store_memory_bytes{part="changes"} 70
etalon_store_memory_bytes{part="pinned"} 71
etalon_store_memory_limit_bytes{part="cache"} 72
etalon_store_memory_limit_bytes{part="changes"} 73
etalon_cold_reads_total{} 51
etalon_apply_prefetches_total{} 52
etalon_write_pauses_total{} 53
etalon_functions_version{} 55
etalon_function_reruns_total{} 54
etalon_expired_records_removed_total{} 57
etalon_refs{kind="ro"} 8
etalon_refs{kind="rw"} 9
)");
}

// The histograms of real processes go through.
TEST(StorageFamilies, DamageAndTheScrubAreShownEvenWithoutState) {
  v1::InfoResponse info;
  info.mutable_integrity()->set_state(v1::Integrity::SUSPECT);
  info.mutable_integrity()->set_scrub_age_millis(1500);
  const std::string text = Text(&info);
  EXPECT_NE(text.find("etalon_store_damaged{} 1\n"), text.npos) << text;
  EXPECT_NE(text.find("etalon_scrub_age_seconds{} 1.5\n"), text.npos) << text;
}

TEST(StorageFamilies, TimesAreInSeconds) {
  LatencyHistogram times;
  times.Add(std::chrono::microseconds(60));
  v1::InfoResponse info;
  info.set_formed(true);
  *info.mutable_call_seconds() = times.ToProto();
  *info.mutable_fsync_seconds() = times.ToProto();
  *info.mutable_loop_lag_seconds() = times.ToProto();
  const std::string text = Text(&info);
  for (const char* name : {"etalon_call_duration_seconds", "etalon_wal_fsync_duration_seconds",
                           "etalon_loop_lag_seconds"}) {
    EXPECT_NE(text.find(std::string(name) + "_bucket{le=\"5e-05\"} 0\n"), text.npos) << text;
    EXPECT_NE(text.find(std::string(name) + "_bucket{le=\"0.0001\"} 1\n"), text.npos) << text;
  }
}

}  // namespace
}  // namespace etalon::sidecar
