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

TEST(Scenario, OnePointCanOutlastTheRequestTtl) {
  const auto scenario = ParseScenario(
      "some", "{kind: calls, requestTtlSeconds: 40, points: [{warmUpSeconds: 45}, {gets: 1}]}");
  ASSERT_TRUE(scenario.ok()) << scenario.status().ToString();
  const auto& points = std::get<CallsPlan>(scenario->plan).points;
  EXPECT_EQ(points[0].driver.request_ttl_millis, 40'000u);
  EXPECT_EQ(points[0].driver.warm_up, milliseconds(45'000));
  EXPECT_EQ(points[1].driver.warm_up, milliseconds(1000));
}

TEST(Scenario, WritersOfAMoveUseTheClientOnRequest) {
  EXPECT_FALSE(ParseScenario("some", "kind: reshard")->system.use_client);
  EXPECT_TRUE(
      ParseScenario("some", "{kind: reshard, system: {useClient: true}}")->system.use_client);
}

TEST(Scenario, OnlyAPlainReshardingTakesASteadyLoad) {
  const auto scenario = ParseScenario("some", "{kind: reshard, steadyPercent: 33, getPercent: 50}");
  const auto& plan = std::get<ReshardOptions>(scenario.value().plan);
  EXPECT_EQ(plan.steady_percent, 33u);
  EXPECT_EQ(Records(scenario->system, plan).options().puts, 50u);
  EXPECT_FALSE(ParseScenario("some", "{kind: recovery, steadyPercent: 33}").ok());
}

TEST(Scenario, BackupStepsAreSelectedAndChecked) {
  const auto with = [](const std::string& steps) {
    return ParseScenario("some", "{kind: backup, dataBytes: 1M, steps: [" + steps + "]}");
  };
  const auto scenario = with("s3, restore");
  EXPECT_TRUE(std::get<BackupPlan>(scenario.value().plan).Has("s3"));
  EXPECT_FALSE(std::get<BackupPlan>(scenario.value().plan).Has("tar"));
  for (const char* steps : {"split", "verify", "restore, s3-verify", "s3, s3-verify"}) {
    EXPECT_FALSE(with(steps).ok()) << steps;
  }
}

TEST(Scenario, LargeDataScalesWithoutItsMemoryLimit) {
  auto scenario = ParseScenario("some", R"(
kind: large
peers: [kvrocks]
system: {memoryBytes: 512Mi, diskMillis: 2}
dataBytes: 1160M
points: [{scans: 1, seconds: 0.5}, {gets: 2, updates: 1}])");
  ASSERT_TRUE(scenario.ok()) << scenario.status().ToString();
  scenario->ScaleData(0.5);
  const auto& plan = std::get<LargePlan>(scenario->plan);
  EXPECT_EQ(plan.Data().keys * plan.Data().records_per_key, 5'000'000u);
  EXPECT_EQ(scenario->system.memory_bytes, 512u << 20);
  EXPECT_EQ(scenario->system.disk_delay, milliseconds(2));
  EXPECT_EQ(scenario->peers, std::vector<std::string>{"kvrocks"});
  EXPECT_EQ(plan.points[0].Name(), "scan, 64 outstanding");
  EXPECT_EQ(plan.points[0].driver.duration, milliseconds(500));
  EXPECT_EQ(plan.points[1].Name(), "get:put:txn:update 2:0:0:1, 64 outstanding");
}

TEST(Scenario, AReshardingCanHaveARoundTripAQuotaAndAFixedLoad) {
  const auto scenario = ParseScenario("some", R"(
kind: reshard
system: {shards: 2, roundTripMillis: 2, cpuMillicores: 250}
callsPerSecond: 20)");
  ASSERT_TRUE(scenario.ok()) << scenario.status().ToString();
  EXPECT_EQ(scenario->system.round_trip, milliseconds(2));
  EXPECT_EQ(scenario->system.cpu_cores, 0.25);
  EXPECT_EQ(std::get<ReshardOptions>(scenario->plan).steady_rate, 20);
  EXPECT_FALSE(
      ParseScenario("some", "{kind: reshard, callsPerSecond: 20, steadyPercent: 33}").ok());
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
      {"kind: large", "dataBytes: is required"},
      {"{kind: large, dataBytes: 1G, steps: [nap]}", "steps: must be among memory"},
      {"{kind: large, dataBytes: 1G, system: {replicas: 3}}", "must have one replica"},
      {"{kind: large, dataBytes: 1G, points: [{txns: 1}]}", "txns: cannot be verified"},
      {"{kind: functions, peers: [redis]}", "for stored functions, one is \"redis\""},
      {"{kind: recovery, peers: [etalon-secure]}", "only with calls and reshard"},
      {"{kind: reshard, peers: [other]}", "peers: must be among"},
  };
  for (const auto& [yaml, part] : wrong) {
    EXPECT_NE(error(yaml).find(part), std::string::npos) << yaml << " -> " << error(yaml);
  }
}

TEST(Scenario, ThoseOfTheRepositoryAreRight) {
  int files = 0;
  for (const auto& file : std::filesystem::recursive_directory_iterator(ETALON_SCENARIOS)) {
    if (file.path().extension() != ".yaml") continue;
    ++files;
    const auto scenario = ReadScenario(file.path());
    EXPECT_TRUE(scenario.ok()) << scenario.status().ToString();
  }
  EXPECT_GE(files, 5);
}

}  // namespace
}  // namespace etalon::bench
