#include <gtest/gtest.h>
#include <unistd.h>

#include <map>
#include <nlohmann/json.hpp>

#include "bench/load/report.h"
#include "bench/load/samples.h"
#include "bench/load/usage.h"
#include "bench/load/workload.h"

namespace etalon::bench {
namespace {

using std::chrono::microseconds;

TEST(Samples, PercentilesAreSamples) {
  Samples samples;
  EXPECT_EQ(samples.Take().count, 0u);
  for (int us = 1000; us > 0; --us) samples.Add(microseconds(us));
  const Percentiles p = samples.Take();
  EXPECT_EQ(p.count, 1000u);
  EXPECT_EQ(p.p50, 500);
  EXPECT_EQ(p.p90, 900);
  EXPECT_EQ(p.p99, 990);
  EXPECT_EQ(p.p999, 999);
  EXPECT_EQ(p.max, 1000);
  EXPECT_EQ(p.mean, 500.5);
  Samples one;
  one.Add(microseconds(7));
  EXPECT_EQ(one.Take().p50, 7);
  EXPECT_EQ(one.Take().p999, 7);
}

std::map<std::string, int> CountKeys(const Workload& workload, int calls) {
  Random random(3);
  std::map<std::string, int> out;
  Kind kind{};
  for (int i = 0; i < calls; ++i) {
    ++out[workload.Next(random, 1, 1, &kind).target().string_key()];
  }
  return out;
}

TEST(Workload, UniformKeysComeAlike) {
  WorkloadOptions options;
  options.keys = 10;
  const auto counts = CountKeys(Workload(options), 10'000);
  EXPECT_EQ(counts.size(), 10u);
  for (const auto& [key, n] : counts) EXPECT_NEAR(n, 1000, 150) << key;
}

TEST(Workload, ZipfianKeysComeByTheirRank) {
  WorkloadOptions options;
  options.keys = 100;
  options.distribution = Distribution::kZipfian;
  options.zipf_exponent = 1;
  const auto counts = CountKeys(Workload(options), 100'000);
  double harmonic = 0;
  for (int rank = 1; rank <= 100; ++rank) harmonic += 1.0 / rank;
  std::multimap<int, std::string, std::greater<>> by_count;
  for (const auto& [key, n] : counts) by_count.emplace(n, key);
  EXPECT_NEAR(by_count.begin()->first, 100'000 / harmonic, 500);
  EXPECT_NEAR(std::next(by_count.begin())->first, 100'000 / harmonic / 2, 400);
}

TEST(Workload, TheMixIsAsAsked) {
  WorkloadOptions options;
  options.gets = 50;
  options.puts = 30;
  options.txns = 20;
  const Workload workload(options);
  Random random(5);
  std::map<Kind, int> kinds;
  for (std::uint64_t i = 1; i <= 10'000; ++i) {
    Kind kind{};
    const v1::ClientCall call = workload.Next(random, 9, i, &kind);
    EXPECT_EQ(call.function(), KindName(kind));
    EXPECT_EQ(call.request().client(), kind == Kind::kGet ? 0u : 9u);
    EXPECT_EQ(call.request().sequence(), kind == Kind::kGet ? 0u : i);
    ++kinds[kind];
  }
  EXPECT_NEAR(kinds[Kind::kGet], 5000, 250);
  EXPECT_NEAR(kinds[Kind::kPut], 3000, 250);
  EXPECT_NEAR(kinds[Kind::kTxn], 2000, 250);
}

TEST(DriverOptions, TheClientIsTheDefaultUnlessItWouldChangeTheLoad) {
  DriverOptions driver;
  EXPECT_EQ(driver.EffectiveTransport(), Transport::kClient);
  driver.request_ids = false;
  EXPECT_EQ(driver.EffectiveTransport(), Transport::kPipe);
  driver.request_ids = true;
  driver.bypass_client = true;
  EXPECT_EQ(driver.EffectiveTransport(), Transport::kPipe);
  driver.transport = Transport::kUnary;
  EXPECT_EQ(driver.EffectiveTransport(), Transport::kUnary);
}

TEST(Usage, OfThisProcessGrows) {
  const auto before = ReadUsage(getpid());
  ASSERT_TRUE(before);
  EXPECT_GT(before->resident_bytes, 1u << 20);
  std::optional<Usage> after;
  volatile std::uint64_t n = 0;
  do {
    for (int i = 0; i < 1'000'000; ++i) n = n + 1;
    after = ReadUsage(getpid());
    ASSERT_TRUE(after);
  } while (after->cpu_seconds <= before->cpu_seconds);
  EXPECT_FALSE(ReadUsage(-1));
}

TEST(Report, SaysWhatACallCosts) {
  Report report;
  report.point.driver.outstanding = 7;
  report.measured.seconds = 2;
  for (int i = 0; i < 1000; ++i) report.measured.by_kind[1].Add(microseconds(2500));
  report.measured.errors["UNAVAILABLE/NON_MASTER"] = 3;
  report.before["router-0"] = {10, 1 << 20};
  report.after["router-0"] = {11, 5 << 20};
  report.after["started-meanwhile"] = {1, 1 << 20};
  const std::string table = ToTable(report);
  for (const char* part :
       {"put, 7 outstanding", "500", "2.50 ms", "ERROR UNAVAILABLE/NON_MASTER: 3", "router-0",
        "0.50", "1000.0 us", "5 MiB"}) {
    EXPECT_NE(table.find(part), std::string::npos) << part << "\n" << table;
  }
  EXPECT_EQ(table.find("started-meanwhile"), std::string::npos);
  EXPECT_EQ(ToJson(report)["processes"]["router-0"]["cpuMicrosPerCall"], 1000.0);
}

TEST(Report, SumsWhatStoragesCost) {
  Report report;
  report.measured.seconds = 1;
  for (int i = 0; i < 1000; ++i) report.measured.by_kind[1].Add(microseconds(1));
  for (const char* name : {"b-shard-0-0", "b-shard-0-1", "b-router-0"}) {
    report.before[name] = {10, 0};
    report.after[name] = {11, 0};
  }
  const Json costs = ToJson(report)["cpuMicrosPerCall"];
  EXPECT_EQ(costs["storages"], 2000.0);
  EXPECT_EQ(costs["router"], 1000.0);
}

TEST(Report, ALoadIsNamedByWhatItIs) {
  CallsPoint point;
  EXPECT_EQ(point.Name(), "put, 64 outstanding");
  point.driver.transport = Transport::kUnary;
  point.workload.puts = 0;
  point.workload.gets = 1;
  EXPECT_EQ(point.Name(), "get, 64 unary callers");
  point.driver.rate = 5000;
  point.workload.puts = 2;
  EXPECT_EQ(point.Name(), "get:put:txn 1:2:0, 5000/s");
}

}  // namespace
}  // namespace etalon::bench
