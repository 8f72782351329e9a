#include "bench/scenarios/scenario.h"

#include <gtest/gtest.h>

#include <filesystem>

namespace etalon::bench {
namespace {

using std::chrono::milliseconds;

TEST(Scenario, PointsOfCalls) {
  const auto scenario = ParseScenario("some", R"(
kind: calls
system: {shards: 2, buckets: 10}
seconds: 0.5
points:
- {}
- {outstanding: 8, transport: unary, gets: 3}
- {rate: 1000, gets: 1, puts: 1, distribution: zipfian})");
  ASSERT_TRUE(scenario.ok()) << scenario.status().ToString();
  EXPECT_EQ(scenario->system.shards, 2);
  EXPECT_EQ(scenario->system.buckets, 10u);
  const auto& points = std::get<CallsPlan>(scenario->plan).points;
  ASSERT_EQ(points.size(), 3u);
  EXPECT_EQ(points[0].Name(), "put, 64 outstanding");
  EXPECT_EQ(points[0].driver.duration, milliseconds(500));
  EXPECT_EQ(points[1].Name(), "get, 8 unary callers");
  EXPECT_EQ(points[2].Name(), "get:put:txn 1:1:0, 1000/s");
  EXPECT_EQ(points[2].workload.distribution, Distribution::kZipfian);
}

TEST(Scenario, ErrorsNameTheirFields) {
  const auto error = [](const std::string& yaml) {
    return std::string(ParseScenario("some", yaml).status().message());
  };
  const std::pair<const char*, const char*> wrong[] = {
      {"{", "no YAML"},
      {"{}", "kind: is required"},
      {"kind: dance", "kind: must be one of calls, reshard"},
      {"kind: calls", "points: is required"},
      {"{kind: calls, points: [{}, {outstanding: 0}]}", "points[1].outstanding: must be 1 to"},
      {"{kind: calls, points: [{fast: 1}]}", "points[0].\"fast\": unknown field"},
      {"{kind: reshard, shards: 3}", "\"shards\": unknown field"},
      {"{kind: reshard, bucketBytes: many}", "bucketBytes: must be a quantity"},
      {"{kind: discovery, buckets: [3, x]}", "one is \"x\""},
      {"kind: replacement", "system.replicas: must be 3"},
  };
  for (const auto& [yaml, part] : wrong) {
    EXPECT_NE(error(yaml).find(part), std::string::npos) << yaml << " -> " << error(yaml);
  }
}

TEST(Scenario, ThoseOfTheRepositoryAreRight) {
  int files = 0;
  for (const auto& file : std::filesystem::directory_iterator(ETALON_SCENARIOS)) {
    if (file.path().extension() != ".yaml") continue;
    ++files;
    const auto scenario = ReadScenario(file.path());
    EXPECT_TRUE(scenario.ok()) << scenario.status().ToString();
  }
  EXPECT_GE(files, 5);
}

}  // namespace
}  // namespace etalon::bench
