#include "operator/metrics/operator_families.h"

#include <gtest/gtest.h>
#include <prometheus/text_serializer.h>

#include <chrono>
#include <sstream>

namespace etalon::controller {
namespace {

// Without HELP and TYPE lines, which stand in docs/reference/metrics.md.
std::string Text(const metrics::Families& families) {
  std::istringstream all(prometheus::TextSerializer().Serialize(families));
  std::string out;
  for (std::string line; std::getline(all, line);) {
    if (!line.starts_with('#')) out += line + "\n";
  }
  return out;
}

TEST(OperatorFamilies, OfEachCollection) {
  Report report;
  report.modulus = 3000;
  report.format = 1;
  report.supported_format = 2;
  report.conditions = {{"Ready", ConditionStatus::kUnknown, "", "", {}},
                       {"Resharding", ConditionStatus::kTrue, "", "", {}},
                       {"ScaleDownBlocked", ConditionStatus::kTrue, "Blocked", "", {}}};
  report.moves.emplace().remaining = 100;
  report.moves->speed.emplace().millis_left = 90'500;
  const std::string text = Text(CollectionFamilies(
      {{.ns = "shop", .name = "orders", .report = &report, .last_progress = 1.7e9},
       {.ns = "shop", .name = "new", .report = nullptr, .last_progress = {}}}));
  EXPECT_EQ(
      text,
      R"(etalon_collection_condition{namespace="shop",collection="orders",type="Ready",status="Unknown"} 1
etalon_collection_condition{namespace="shop",collection="orders",type="Resharding",status="True"} 1
etalon_collection_condition{namespace="shop",collection="orders",type="ScaleDownBlocked",status="True"} 1
etalon_collection_buckets_expected{namespace="shop",collection="orders"} 3000
etalon_collection_format{namespace="shop",collection="orders"} 1
etalon_collection_supported_format{namespace="shop",collection="orders"} 2
etalon_reshard_remaining_buckets{namespace="shop",collection="orders"} 100
etalon_reshard_remaining_seconds{namespace="shop",collection="orders"} 90.5
etalon_reshard_last_progress_timestamp_seconds{namespace="shop",collection="orders"} 1700000000
etalon_scale_down_blocked{namespace="shop",collection="orders",reason="Blocked"} 1
)");
}

TEST(OperatorFamilies, OfBackupsAndRestores) {
  Report report;
  report.restore.emplace().loaded_bytes = 1;
  report.restore->total_bytes = 4;
  const BackupMetrics backup{.schedule_start = 5,
                             .last_success = 9,
                             .stored_bytes = 0,
                             .verification_failed = 1,
                             .retention_failed = 0};
  EXPECT_EQ(Text(CollectionFamilies({{"a", "b", &report, {}, {}, backup}})),
            R"(etalon_reshard_remaining_buckets{namespace="a",collection="b"} 0
etalon_backup_schedule_start_timestamp_seconds{namespace="a",collection="b"} 5
etalon_backup_last_success_timestamp_seconds{namespace="a",collection="b"} 9
etalon_backup_last_size_bytes{namespace="a",collection="b",size="stored"} 0
etalon_backup_verification_failed{namespace="a",collection="b"} 1
etalon_backup_retention_failed{namespace="a",collection="b"} 0
etalon_restore_progress_ratio{namespace="a",collection="b"} 0.25
)");
}

TEST(OperatorFamilies, OfAnArchive) {
  Report report;
  report.archive = ArchiveState{.interval_seconds = 30, .since = SteadyTime(std::chrono::hours(1))};
  const CollectionFacts facts{"a", "b", &report, {}, 9000, {}, SteadyTime(std::chrono::hours(2))};
  const std::string silent = R"(etalon_reshard_remaining_buckets{namespace="a",collection="b"} 0
etalon_archive_start_timestamp_seconds{namespace="a",collection="b"} 5400
etalon_archive_interval_seconds{namespace="a",collection="b"} 30
)";
  EXPECT_EQ(Text(CollectionFamilies({facts})), silent);
  report.archive->archived_millis = 8'000'500;
  report.archive->window = 1;
  report.archive->needs_base = true;
  EXPECT_EQ(Text(CollectionFamilies({facts})),
            silent + R"(etalon_archive_timestamp_seconds{namespace="a",collection="b"} 8000.5
etalon_archive_base_missing{namespace="a",collection="b"} 1
)");
}

TEST(OperatorFamilies, OfTheOperator) {
  OperatorFacts facts;
  facts.version = "1.2.3";
  facts.leader = true;
  facts.queue_length = 1;
  facts.reconciles_ok = 2;
  facts.reconciles_failed = 3;
  facts.applies_changed = 4;
  facts.applies_unchanged = 5;
  facts.api.requests = 6;
  facts.api.failures = 7;
  facts.api.throttled = 8;
  kube::ReflectorCounters& pods = facts.informers["pods"];
  pods.lists = 9;
  pods.watches = 10;
  pods.events = 11;
  pods.undecodable = 12;
  facts.reconcile_seconds.Add(std::chrono::minutes(1));
  std::string text = Text(OperatorFamilies(facts));
  const std::size_t begin = text.find("etalon_operator_reconcile_duration_seconds_bucket");
  const std::size_t end = text.find("etalon_operator_applies_total");
  ASSERT_LT(begin, end);
  text.erase(begin, end - begin);
  EXPECT_EQ(text, R"(etalon_build_info{version="1.2.3"} 1
etalon_operator_leader 1
etalon_operator_queue_length 1
etalon_operator_reconciles_total{result="ok"} 2
etalon_operator_reconciles_total{result="failed"} 3
etalon_operator_reconcile_duration_seconds_count 1
etalon_operator_reconcile_duration_seconds_sum 60
etalon_operator_applies_total{result="changed"} 4
etalon_operator_applies_total{result="unchanged"} 5
etalon_operator_api_requests_total 6
etalon_operator_api_failures_total 7
etalon_operator_api_throttled_total 8
etalon_operator_lists_total{resource="pods"} 9
etalon_operator_watches_total{resource="pods"} 10
etalon_operator_watch_events_total{resource="pods"} 11
etalon_operator_undecodable_objects_total{resource="pods"} 12
)");
}

}  // namespace
}  // namespace etalon::controller
