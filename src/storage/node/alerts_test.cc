#include "storage/node/alerts.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <set>
#include <string_view>

namespace etalon::storage {
namespace {

using std::chrono::seconds;

AlertFacts Healthy() {
  AlertFacts f;
  f.formed = true;
  f.leader = true;
  f.leader_known = true;
  f.others = {{"b", false, true}, {"c", false, true}};
  return f;
}
AlertFacts HealthyFollower() {
  AlertFacts f = Healthy();
  f.leader = false;
  f.others.clear();
  return f;
}

// One row of docs/reference/alerts.md: the condition raises the code with its status, and going
// back clears it.
struct AlertRow {
  const char* name;
  const char* code;
  Severity severity;
  AlertFacts start;
  std::function<void(AlertFacts&)> spoil;
};

std::vector<AlertRow> Rows() {
  return {
      {"unformed", "UNFORMED", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.formed = false; }},
      {"no_leader", "MISSING_MASTER", Severity::kOrange, HealthyFollower(),
       [](AlertFacts& f) { f.leader_known = false; }},
      {"mute_leader_1s", "UNREACHABLE_MASTER", Severity::kYellow, HealthyFollower(),
       [](AlertFacts& f) { f.since_leader = seconds(1); }},
      {"mute_leader_6s", "UNREACHABLE_MASTER", Severity::kOrange, HealthyFollower(),
       [](AlertFacts& f) { f.since_leader = seconds(6); }},
      {"mute_leader_11s", "UNREACHABLE_MASTER", Severity::kRed, HealthyFollower(),
       [](AlertFacts& f) { f.since_leader = seconds(11); }},
      {"lag_1s", "HIGH_REPLICATION_LAG", Severity::kYellow, HealthyFollower(),
       [](AlertFacts& f) { f.lag = seconds(1); }},
      {"lag_5s", "HIGH_REPLICATION_LAG", Severity::kOrange, HealthyFollower(),
       [](AlertFacts& f) { f.lag = seconds(5); }},
      {"lag_10s", "OUT_OF_SYNC", Severity::kRed, HealthyFollower(),
       [](AlertFacts& f) { f.lag = seconds(10); }},
      {"learner_dead", "UNREACHABLE_REPLICA", Severity::kYellow, Healthy(),
       [](AlertFacts& f) {
         f.others.push_back({"d", true, false});
       }},
      {"none_alive", "UNREACHABLE_REPLICASET", Severity::kRed, Healthy(),
       [](AlertFacts& f) { f.others[0].alive = f.others[1].alive = false; }},
      {"one_alive", "LOW_REDUNDANCY", Severity::kOrange, Healthy(),
       [](AlertFacts& f) { f.others[0].alive = false; }},
      {"both_ways", "INVALID_REBALANCING", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.sending = f.receiving = true; }},
      {"quarantined", "DOUBLED_BUCKETS", Severity::kRed, Healthy(),
       [](AlertFacts& f) { f.quarantined = 1; }},
      {"lost", "LOST_BUCKETS", Severity::kRed, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kLostBuckets, "x"); }},
      {"held", "HELD_TRANSFER", Severity::kRed, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kHeldTransfer, "x"); }},
      {"stuck", "STUCK_TRANSFER", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kStuckTransfer, "x"); }},
      {"disk_full", "DISK_FULL", Severity::kRed, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kDiskFull, "x"); }},
      {"store", "STORE_FAILURE", Severity::kRed, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kStoreFailure, "x"); }},
      {"scrub", "SCRUB_OVERDUE", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kScrubOverdue, "x"); }},
      {"journal", "JOURNAL_TRUNCATED", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kJournalTruncated, "x"); }},
      {"comparison", "COMPARISON_PENDING", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kComparisonPending, "shard-1"); }},
      {"diverged", "DIVERGED", Severity::kRed, Healthy(), [](AlertFacts& f) { f.diverged = true; }},
      {"stale_term", "STALE_TERM", Severity::kRed, Healthy(),
       [](AlertFacts& f) { f.stale_term = true; }},
      {"snapshot_blocked", "SNAPSHOT_BLOCKED", Severity::kOrange, Healthy(),
       [](AlertFacts& f) {
         f.Report(AlertCode::kSnapshotBlocked, "s-2 has too little free space");
       }},
      {"store_behind", "STORE_OVERLOADED", Severity::kOrange, Healthy(),
       [](AlertFacts& f) { f.store_behind = true; }},
      {"write_limits", "WRITES_REJECTED", Severity::kOrange, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kWritesRejected, "too many IDs"); }},
      {"clock_skew", "CLOCK_SKEW", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kClockSkew, "s-2 9 s ahead"); }},
      {"weights", "ALL_WEIGHTS_ZERO", Severity::kOrange, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kAllWeightsZero, "x"); }},
      {"locked", "ALL_SHARDS_LOCKED", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kAllShardsLocked, "x"); }},
      {"conflict", "INVALID_CFG", Severity::kRed, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kInvalidCfg, "x"); }},
      {"silent_shard", "REBALANCER_SHARD_UNREACHABLE", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kRebalancerShardUnreachable, "x"); }},
      {"large_bucket", "BUCKET_TOO_LARGE", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kBucketTooLarge, "x"); }},
      {"hot_bucket", "BUCKET_TOO_HOT", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.Report(AlertCode::kBucketTooHot, "x"); }},
      {"incomplete", "COLLECTION_INCOMPLETE", Severity::kYellow, Healthy(),
       [](AlertFacts& f) { f.collection_incomplete = true; }},
  };
}

const StorageAlert* Find(const std::vector<StorageAlert>& alerts, const std::string& code) {
  for (const auto& a : alerts) {
    if (a.code == code) return &a;
  }
  return nullptr;
}

class StorageAlertRow : public ::testing::TestWithParam<AlertRow> {};

TEST_P(StorageAlertRow, RaisesAndClears) {
  const AlertRow& row = GetParam();
  ASSERT_TRUE(StorageAlerts(row.start).empty());
  EXPECT_EQ(StatusOf(StorageAlerts(row.start)), Severity::kGreen);
  AlertFacts spoiled = row.start;
  row.spoil(spoiled);
  const auto alerts = StorageAlerts(spoiled);
  const StorageAlert* alert = Find(alerts, row.code);
  ASSERT_NE(alert, nullptr);
  EXPECT_EQ(alert->severity, row.severity);
  EXPECT_GE(StatusOf(alerts), row.severity);
  EXPECT_FALSE(alert->text.empty());
}

INSTANTIATE_TEST_SUITE_P(Rows, StorageAlertRow, testing::ValuesIn(Rows()),
                         [](const auto& param) { return std::string(param.param.name); });

TEST(StorageAlerts, RedundancyDependsOnTheNumberOfVoters) {
  const std::string low = "LOW_REDUNDANCY";
  const std::string lost = "UNREACHABLE_REPLICASET";
  // For 1 to 5 voters, the alert besides UNREACHABLE_REPLICA when 0, 1, ... followers are down.
  const std::vector<std::vector<std::string>> expected = {
      {""}, {"", lost}, {"", low, lost}, {"", low, lost, lost}, {"", "", low, lost, lost}};
  for (const std::vector<std::string>& by_down : expected) {
    for (std::size_t down = 0; down < by_down.size(); ++down) {
      SCOPED_TRACE(std::to_string(down) + " of " + std::to_string(by_down.size()) + " are down");
      AlertFacts facts = Healthy();
      facts.others = {{"learner", true, true}};
      for (std::size_t i = 1; i < by_down.size(); ++i)
        facts.others.push_back({"v", false, i > down});
      std::set<std::string> wanted;
      if (down > 0) wanted.insert("UNREACHABLE_REPLICA");
      if (!by_down[down].empty()) wanted.insert(by_down[down]);
      std::set<std::string> raised;
      for (const StorageAlert& alert : StorageAlerts(facts)) raised.insert(alert.code);
      EXPECT_EQ(raised, wanted);
    }
  }
}

// The other alerts of a leader do not depend on the size of its shard.
TEST(StorageAlerts, OtherRowsHoldForAnyNumberOfVoters) {
  for (const AlertRow& row : Rows()) {
    AlertFacts facts = row.start;
    row.spoil(facts);
    if (std::ranges::any_of(facts.others, [](const MemberFacts& m) { return !m.alive; })) continue;
    const std::vector<StorageAlert> with_three = StorageAlerts(facts);
    for (const std::size_t voters : {1, 2, 5}) {
      facts.others.assign(voters - 1, {"v", false, true});
      EXPECT_EQ(StorageAlerts(facts), with_three) << row.name << ", " << voters;
    }
  }
}

// Nothing that a machine raises may be lost on its way.
TEST(StorageAlerts, EveryAlertOfTheMachinesHasItsRow) {
  for (const AlertKind& kind : kAlertKinds) {
    if (kind.at_storage == kNotRaised) continue;
    AlertFacts facts = Healthy();
    facts.Report(kind.code, "text");
    if (kind.code == AlertCode::kDoubledBuckets) facts.quarantined = 1;  // as the state counts them
    const auto alerts = StorageAlerts(facts);
    ASSERT_EQ(alerts.size(), 1u) << kind.name;
    EXPECT_EQ(alerts[0].code, kind.name);
    EXPECT_EQ(alerts[0].severity, kind.at_storage);
  }
}

TEST(StorageAlerts, ReportsAreJoinedByCodeAndSortedAmongTheOtherAlerts) {
  AlertFacts facts = HealthyFollower();
  facts.leader_known = false;
  facts.Report(AlertCode::kStuckTransfer, "first");
  facts.Report(AlertCode::kAllShardsLocked, "a longer text");
  facts.Report(AlertCode::kDiskFull, "");
  facts.Report(AlertCode::kStuckTransfer, "second");
  const std::vector<StorageAlert> expected = {
      {"ALL_SHARDS_LOCKED", "every shard is locked, so no buckets can move", Severity::kYellow},
      {"MISSING_MASTER", "this shard has no leader", Severity::kOrange},
      {"STUCK_TRANSFER", "first; second", Severity::kYellow}};
  EXPECT_EQ(StorageAlerts(facts), expected);
}

TEST(StorageAlertCodes, NamesExactlyWhatTheRowsRaise) {
  std::set<std::string_view> raised;
  for (const AlertRow& row : Rows()) raised.insert(row.code);
  std::set<std::string_view> named;
  for (const AlertKind& kind : kAlertKinds) {
    if (kind.at_storage != kNotRaised) named.insert(kind.name);
  }
  EXPECT_EQ(raised, named) << "each alert needs a case in Rows()";
}

}  // namespace
}  // namespace etalon::storage
