#include "bench/report/targets.h"

#include <gtest/gtest.h>

#include <string>

namespace etalon::bench {
namespace {

void ExpectRow(const ScenarioResults& scenario, const std::string& row,
               const ScenarioResults& other = {}) {
  Results results;
  results.scenarios = {scenario, other};
  const std::string table = ToMarkdown(EvaluateTargets(results));
  EXPECT_NE(table.find(row), std::string::npos) << row << "\n" << table;
}

TEST(Targets, AreRatiosWithAVerdict) {
  const Json ours = {{"coldGetsPerSecond", 9000},
                     {"coldGetsPerSecondAlone", 450},
                     {"idlePutP50Micros", 2000},
                     {"busyPutP50Micros", 9000},
                     {"splitRateKeptPercent", 85}};
  const ScenarioResults large{"large", "large", {{"etalon", ours}}};
  ExpectRow(large, "| 20× (9000 / 450) | at least 16× | holds |");
  ExpectRow(large, "| 4.50× (9000 / 2000) | at most 4× | MISSED |");
  ExpectRow(large, "Etalon / Kvrocks | not measured | at least 1× |  |");
  ExpectRow(large, "| did not finish | finishes | MISSED |");
}

TEST(Targets, ReshardingIsComparedWithTheBestPeer) {
  const auto rate = [](double value) { return Json{{"mebibytesPerSecond", value}}; };
  ExpectRow(
      {"reshard-100b",
       "reshard",
       {{"etalon", rate(60)}, {"redis", rate(2)}, {"valkey", rate(15)}, {"vshard", rate(10)}}},
      "Etalon / valkey | 4× (60 / 15) | at least 5× | MISSED |");
}

TEST(Targets, ReplicatedReshardingIsComparedWithTheLastRelease) {
  const auto cpu = [](double value) { return Json{{"storageCpuSecondsPerGb", value}}; };
  ExpectRow({"reshard-3-1kib", "reshard", {{"etalon", cpu(60)}, {"etalon-baseline", cpu(80)}}},
            "| 0.75× (60 / 80) | at most 0.5× | MISSED |");
}

TEST(Targets, ReshardingHasARequiredRateAndATarget) {
  ScenarioResults scenario{"", "reshard", {}};
  scenario.by_system["etalon"]["mebibytesPerSecond"] = 30;
  scenario.by_system["etalon-baseline"]["mebibytesPerSecond"] = 20;
  for (const std::string size : {"100b", "1kib"}) {
    scenario.name = "reshard-" + size;
    ExpectRow(scenario, "| 1.50× (30 / 20) | at least 1.3× (required) | holds |");
    ExpectRow(scenario, "| 1.50× (30 / 20) | at least 2× | MISSED |");
    ExpectRow(scenario, "Etalon / best peer | not measured |");
    scenario.name = "reshard-3-" + size;
    ExpectRow(scenario, "| 1.50× (30 / 20) | at least 2× (required) | MISSED |");
    ExpectRow(scenario, "| 1.50× (30 / 20) | at least 3× | MISSED |");
    scenario.name = "reshard-steady-" + size;
    ExpectRow(scenario, "| 1.50× (30 / 20) | at least 1× (required) | holds |");
  }
}

TEST(Targets, SteadyCallsKeepTheirLatencyAndFailInNoRound) {
  const Json good = {
      {"p99WriteMillis", 50}, {"p99WriteMillisBefore", 20}, {"errors", Json::object()}};
  ScenarioResults steady{"reshard-steady-100b", "reshard", {{"etalon", good}}};
  ExpectRow(steady, "| 2.50× (50 / 20) | at most 3× (required) | holds |");
  ExpectRow(steady, "| 2.50× (50 / 20) | at most 2× | MISSED |");
  ExpectRow(steady, "| 0 | at most 0 (required) | holds |");
  Json bad = good;
  bad["errors"]["UNAVAILABLE"] = 2;
  steady.by_system["etalon"] = Median({good, bad, good});
  ExpectRow(steady, "| 2 | at most 0 (required) | MISSED |");
}

TEST(Targets, ManyBucketsAreComparedWithFew) {
  const auto took = [](double value) { return Json{{"seconds", value}}; };
  const ScenarioResults many{"reshard-buckets-300k", "reshard", {{"etalon", took(14)}}};
  const ScenarioResults few{"reshard-buckets-3k", "reshard", {{"etalon", took(2)}}};
  ExpectRow(many, "| 7× (14 / 2) | at most 3× | MISSED |", few);
  ExpectRow(many, "| not measured | at most 3× |  |");
}

TEST(Targets, TheSplitIsComparedWithTheLastRelease) {
  const auto took = [](double value) { return Json{{"splitSeconds", value}}; };
  ExpectRow({"large", "large", {{"etalon", took(200)}, {"etalon-baseline", took(500)}}},
            "| 0.40× (200 / 500) | at most 0.5× | holds |");
}

TEST(Targets, ReplicatedPeersAreShownWithoutAVerdict) {
  const auto rate = [](double value) { return Json{{"mebibytesPerSecond", value}}; };
  ExpectRow({"reshard-peers-3-1kib", "reshard", {{"etalon", rate(30)}, {"valkey", rate(10)}}},
            "Etalon / valkey with asynchronous replicas | 3× (30 / 10) | none |  |");
}

TEST(Targets, ColdKibibyteRecordsAreComparedWithKvrocks) {
  const auto rate = [](double value) { return Json{{"coldGetsPerSecond", value}}; };
  ExpectRow({"cold-1kib", "large", {{"etalon", rate(600)}, {"kvrocks", rate(400)}}},
            "1 KiB records, Etalon / Kvrocks | 1.50× (600 / 400) | at least 1× | holds |");
}

TEST(Targets, FunctionsAreComparedWithAVshardThatCountedCorrectly) {
  const auto rates = [](double hot, double uniform) {
    const auto point = [](const std::string& keys, double rate) {
      return Json{{"name", "increment, 64 outstanding, " + keys},
                  {"all", {{"callsPerSecond", rate}}}};
    };
    return Json{{"points", {point("hot key", hot), point("uniform keys", uniform)}}};
  };
  Json vshard = rates(100, 200);
  vshard["violations"]["calls failed"] = 1;
  const ScenarioResults functions{
      "functions", "functions", {{"etalon", rates(150, 300)}, {"vshard", vshard}}};
  ExpectRow(functions, "hot key, Etalon / vshard | 1.50× (150 / 100) | at least 1× | holds |");
  ExpectRow(functions, "keys, Etalon / vshard | 1.50× (300 / 200) | at least 2× | MISSED |");
  ExpectRow(functions, "| functions, vshard, any round | calls failed | no violation | MISSED |");
}

TEST(Targets, SecurityIsComparedWithPlaintext) {
  const auto puts = [](double rate) {
    const Json point = {{"name", "put, 512 outstanding"}, {"all", {{"callsPerSecond", rate}}}};
    return Json{{"points", Json::array({point})}};
  };
  ExpectRow({"security-puts", "calls", {{"etalon", puts(1000)}, {"etalon-secure", puts(850)}}},
            "with security / without | 0.85× (850 / 1000) | at least 0.8× | holds |");
  const auto moved = [](double rate) { return Json{{"mebibytesPerSecond", rate}}; };
  ExpectRow({"security-reshard", "reshard", {{"etalon", moved(40)}, {"etalon-secure", moved(30)}}},
            "with security / without | 0.75× (30 / 40) | at least 0.8× | MISSED |");
}

TEST(Targets, AViolationInOneRoundSurvivesTheMedian) {
  const Json good = {{"oomKills", 0}};
  const Json bad = {{"oomKills", 1}, {"violations", {{"killed", 1}}}};
  ExpectRow({"large", "large", {{"etalon", Median({good, bad, good})}}},
            "| killed | no violation | MISSED |");
}

}  // namespace
}  // namespace etalon::bench
