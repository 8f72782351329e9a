#include "operator/platform/kubernetes/status.h"

#include <gtest/gtest.h>

#include <limits>
#include <nlohmann/json.hpp>

namespace etalon::controller {
namespace {

// Applies the report to `status` as the API server would.
void PatchStatus(const Report& report, nlohmann::json* status) {
  const kube::Meta meta{};
  status->merge_patch(
      StatusOf(report, {meta, 1, nullptr, {}, {}, {}, "", {}, {}, *status, "cluster.local"}));
}

TEST(CollectionStatus, ShowsTheDisbalanceOnlyWhileItIsKnown) {
  nlohmann::json status = nlohmann::json::object();
  Report report;
  report.disbalance_percent = 21.5;
  PatchStatus(report, &status);
  EXPECT_EQ(status["disbalance"], "21.5%");
  report.disbalance_percent = std::numeric_limits<double>::infinity();
  PatchStatus(report, &status);
  EXPECT_EQ(status["disbalance"], "inf");
  report.disbalance_percent.reset();
  PatchStatus(report, &status);
  EXPECT_FALSE(status.contains("disbalance"));
}

TEST(CollectionStatus, DropsCountsOfMovesThatAreNoLongerKnown) {
  nlohmann::json status = nlohmann::json::object();
  Report report;
  report.conditions = {{"Resharding", ConditionStatus::kTrue, "ShardsChange", "", {}}};
  report.moves.emplace().remaining = 1500;
  PatchStatus(report, &status);
  EXPECT_EQ(status["resharding"]["remaining"], 1500);
  report.moves.reset();
  PatchStatus(report, &status);
  EXPECT_EQ(status["resharding"]["step"], "ShardsChange");
  EXPECT_FALSE(status["resharding"].contains("remaining"));
}

TEST(CollectionStatus, ShowsTheSpeedOfMovesWhileItIsKnown) {
  nlohmann::json status = nlohmann::json::object();
  Report report;
  report.conditions = {{"Resharding", ConditionStatus::kTrue, "BucketsMove", "", {}}};
  report.moves.emplace().remaining = 10;
  report.moves->speed = {5000, "Replica", "orders-shard-2-1", 90'000};
  PatchStatus(report, &status);
  const nlohmann::json& shown = status["resharding"];
  EXPECT_EQ(shown.at("bytesPerSecond"), 5000);
  EXPECT_EQ(shown.at("limit"), "Replica");
  EXPECT_EQ(shown.at("limitedBy"), "orders-shard-2-1");
  EXPECT_EQ(shown.at("remainingSeconds"), 90);
  report.moves->speed.reset();
  PatchStatus(report, &status);
  for (const char* key : {"bytesPerSecond", "limit", "limitedBy", "remainingSeconds"})
    EXPECT_FALSE(status["resharding"].contains(key)) << key;
}

}  // namespace
}  // namespace etalon::controller
