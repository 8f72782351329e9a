#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "bench/report/page.h"
#include "bench/report/results.h"
#include "bench/report/svg.h"
#include "env/posix/testing/temp_dir.h"

namespace etalon::bench {
namespace {

using Numbers = std::vector<double>;

TEST(Scale, LinearBeginsAtZeroAndEndsRound) {
  const Scale scale(Scale::Kind::kLinear, {30, 87}, 100, 200);
  EXPECT_EQ(scale.Ticks(), (Numbers{0, 20, 40, 60, 80, 100}));
  EXPECT_EQ(scale.At(0), 100);
  EXPECT_EQ(scale.At(50), 150);
  EXPECT_EQ(scale.At(1000), 200) << "nothing is drawn outside";
  EXPECT_EQ(Scale(Scale::Kind::kLinear, {500}, 0, 1).Ticks().back(), 500);
}

TEST(Scale, LogarithmicHasPowersOfTen) {
  const Scale down(Scale::Kind::kLog, {0, 0.2, 30}, 90, 0);
  EXPECT_EQ(down.Ticks(), (Numbers{0.1, 1, 10, 100}));
  EXPECT_NEAR(down.At(1), 60, 1e-9);
  EXPECT_EQ(down.At(0), 90) << "0 has no logarithm";
  EXPECT_EQ(Scale(Scale::Kind::kLog, {10}, 0, 1).Ticks(), (Numbers{10, 100}));
}

TEST(Scale, WithoutValuesItIsStillOne) {
  EXPECT_EQ(Scale(Scale::Kind::kLinear, {}, 0, 10).At(0.5), 5);
  EXPECT_EQ(Scale(Scale::Kind::kLog, {0}, 0, 10).Ticks().size(), 2u);
}

TEST(Svg, TextIsEscapedAndNumbersAreShort) {
  EXPECT_EQ(ShortNumber(1500), "1.5k");
  EXPECT_EQ(ShortNumber(20e6), "20M");
  EXPECT_EQ(ShortNumber(0.25), "0.25");
  const std::string svg = ToSvg(BarChart{"a < b", {"x"}, {{"one", {2}}, {"two", {4}}}});
  EXPECT_NE(svg.find("a &lt; b"), std::string::npos);
  EXPECT_EQ(svg.find("a < b"), std::string::npos);
}

TEST(Results, MedianOfEachNumber) {
  const auto median =
      Median({Json::parse(R"({"a": 3, "t": "x", "p": [{"n": 1}], "line": [1, 2]})"),
              Json::parse(R"({"a": 1, "t": "y", "p": [{"n": 5}], "line": [9]})"),
              Json::parse(R"({"a": 2, "t": "z", "p": [{"n": 3}], "e": {"why": 7}})")});
  EXPECT_EQ(
      median,
      Json::parse(R"({"a": 2.0, "t": "x", "p": [{"n": 3.0}], "line": [1, 2], "e": {"why": 7.0}})"));
  EXPECT_EQ(Median({Json(1), Json(4)}), 2.5);
}

TEST(Results, RatiosSayHowMuchBetterOursIs) {
  EXPECT_EQ(Ratio(30, 10, Better::kMore), 3);
  EXPECT_EQ(Ratio(2, 10, Better::kLess), 5);
  EXPECT_EQ(Ratio(10, 2, Better::kLess), 0.2);
  EXPECT_FALSE(Ratio(1, 2, Better::kNeither));
  EXPECT_FALSE(Ratio(1, std::nullopt, Better::kMore));
  EXPECT_FALSE(Ratio(1, 0, Better::kMore)) << "nobody is infinitely better";
}

TEST(Stacks, AreReadOutermostFirst) {
  const auto stacks = ReadStacks(
      "\t  55d0 etalon::(anonymous namespace)::Loop<int, A<B> >::operator()(Call&) const\n"
      "\t  55d1 main\n\n\n"
      "\t  55d2 [unknown]\n\t  55d3 write\n");
  EXPECT_EQ(stacks, (std::vector<Stack>{{"main", "etalon::Loop::operator()"}, {"write"}}));
  EXPECT_TRUE(ReadStacks("").empty());
}

TEST(FlameGraphs, FunctionsStandOnTheirCallers) {
  const std::string svg = ToSvg(FlameGraph{"some", {{"a", "b"}, {"a"}, {"a", "b"}, {"c"}}});
  for (const char* part : {"<title>a: 75.0 %</title>", "<title>b: 50.0 %</title>",
                           "<title>c: 25.0 %</title>", ">some</text>"}) {
    EXPECT_NE(svg.find(part), std::string::npos) << part;
  }
  EXPECT_NE(ToSvg(FlameGraph{"none", {}}).find("</svg>"), std::string::npos);
}

Json Point(double rate) {
  return {
      {"name", "put, 64 outstanding"},
      {"mix", "put"},
      {"outstanding", 64},
      {"unary", false},
      {"rate", 0},
      {"all",
       {{"callsPerSecond", rate}, {"p50Micros", 1000}, {"p99Micros", 2000}, {"p999Micros", 3000}}},
      {"errors", Json::object()},
      {"cpuMicrosPerCall", {{"router", 5}}}};
}

TEST(Page, HasRoundsRatiosAndErrors) {
  const TempDir dir;
  const auto write = [&](const std::string& name, const Json& json) {
    std::ofstream(dir.path() + "/" + name) << json;
  };
  const Json machine = {{"cores", 2}, {"fdatasyncP50Micros", 75}, {"standstillMillis", 18}};
  for (const int round : {1, 2, 3}) {
    for (const char* system : {"etalon", "vshard"}) {
      const double rate = (system[0] == 'e' ? 30'000 : 10'000) + round;
      write(system + std::to_string(round) + ".json", {{"scenario", "calls"},
                                                       {"kind", "calls"},
                                                       {"system", system},
                                                       {"machine", machine},
                                                       {"result", {{"points", {Point(rate)}}}}});
    }
  }
  write(
      "r.json",
      {{"scenario", "again"},
       {"kind", "reshard"},
       {"system", "etalon"},
       {"machine", machine},
       {"result", {{"seconds", 1.5}, {"errors", {{"UNAVAILABLE", 4}}}, {"timeline", {1, 2, 30}}}}});
  const auto results = ReadResults(dir.path());
  ASSERT_TRUE(results.ok()) << results.status().ToString();
  EXPECT_EQ(results->rounds, 3u);
  const std::string page = RenderPage(*results);
  for (const char* part :
       {"3 rounds", "75.0 µs", "up to 18.0 ms", "<td>30002</td><td>10002</td><td>3.00×</td>",
        "Until balanced", "4.00 calls failed with UNAVAILABLE", "Longest write in each"}) {
    EXPECT_NE(page.find(part), std::string::npos) << part;
  }
  EXPECT_EQ(page.find("Where CPU time goes"), std::string::npos);
  std::ofstream(dir.path() + "/etalon-storage.stacks") << "  1 Inner(int)\n  2 main\n";
  EXPECT_NE(RenderPage(*ReadResults(dir.path())).find("<title>main: 100.0 %</title>"),
            std::string::npos);
  write("other.json", {{"a", 1}});
  EXPECT_EQ(ReadResults(dir.path()).status().code(), Code::kDataLoss);
  EXPECT_EQ(ReadResults(dir.path() + "/none").status().code(), Code::kNotFound);
}

}  // namespace
}  // namespace etalon::bench
