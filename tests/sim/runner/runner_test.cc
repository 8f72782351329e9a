// What happens to runs that fail, on scenarios that fail on purpose.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "sim/runner/failures.h"
#include "sim/runner/seeds.h"
#include "sim/runner/shrink.h"
#include "sim/runner/tally.h"

namespace etalon::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(ActSet, IsReadAsItIsWritten) {
  for (const char* text : {"0", "3,7-12", "0-1,5,999999"}) {
    const auto acts = ParseActs(text);
    ASSERT_TRUE(acts) << text;
    EXPECT_EQ(ToText(*acts), text);
  }
  EXPECT_EQ(ToText({4, 5, 6, 9}), "4-6,9");
  for (const char* text : {"", ",", "1,", "a", "7-3", "-1", "1-", "1 2", "1000000"})
    EXPECT_FALSE(ParseActs(text)) << text;
}

TEST(Shrink, FindsTheActsThatItTakes) {
  constexpr std::uint64_t kActs = 100;
  const std::set<std::uint64_t> needed = {3, 41, 42, 99};
  int plays = 0;
  const auto still_fails = [&](const ActSet& without) -> std::optional<std::uint64_t> {
    ++plays;
    for (std::uint64_t act : needed) {
      if (without.contains(act)) return std::nullopt;
    }
    return kActs;
  };
  const ActSet without = Shrink(kActs, still_fails, [] { return false; });
  EXPECT_EQ(ToText(without), "0-2,4-40,43-98");
  EXPECT_LT(plays, 80) << "fewer than one by one";
}

TEST(Shrink, StopsWhenItIsTold) {
  int plays = 0;
  const auto always = [&](const ActSet&) -> std::optional<std::uint64_t> {
    ++plays;
    return std::nullopt;
  };
  EXPECT_EQ(Shrink(100, always, [&] { return plays == 5; }), ActSet());
  EXPECT_EQ(plays, 5);
}

// Without an act the story goes another way: it asks for others.
TEST(Shrink, FollowsAStoryThatChanges) {
  const auto still_fails = [](const ActSet& without) -> std::optional<std::uint64_t> {
    return without.contains(0) ? 4 : 12;
  };
  EXPECT_EQ(ToText(Shrink(12, still_fails, [] { return false; })), "0-3");
}

// Fails if its third act takes place, and a later one of a certain kind.
Outcome FailAtTwoActs(SimWorld& world) {
  bool third = false;
  for (int i = 0; i < 20; ++i) {
    const std::uint64_t drawn = world.ActRandom().Below(3);
    const bool takes_place = world.Act(drawn == 0 ? "zero" : "other");
    world.RunFor(std::chrono::milliseconds(10));
    if (i == 2) third = takes_place;
    if (third && i > 2 && takes_place && drawn == 0)
      return Failed("act " + std::to_string(i) + " was too much");
  }
  return {.acknowledged = 7, .reached = {1}, .summary = "twenty acts"};
}

Outcome AbortAtTheFifthAct(SimWorld& world) {
  for (int i = 0; i < 10; ++i) {
    if (world.Act("step") && i == 5) std::abort();
  }
  return {};
}

Outcome NeverTheSame(SimWorld& world) {
  static std::uint64_t times = 0;
  world.Mix(++times);
  return {};
}

std::string Situation(int number) { return "situation " + std::to_string(number); }

constexpr Scenario kTwoActs{"two-acts", "", 100, 2, Situation, FailAtTwoActs};
constexpr Scenario kAbort{"abort", "", 100, 0, nullptr, AbortAtTheFifthAct};
constexpr Scenario kNeverTheSame{"never", "", 100, 0, nullptr, NeverTheSame};

TEST(Failures, AreMadeAsSmallAsTheyGo) {
  Processes processes;
  const RunSpec run{.scenario = &kTwoActs, .seed = 5, .twice = true};
  const RunReport report = processes.RunAlone(run);
  ASSERT_THAT(report.outcome.failure, HasSubstr("was too much"));
  EXPECT_GT(report.simulated_seconds, 0.01);
  const RunSpec smallest = Smallest(run, report, 60);
  const RunReport again = processes.RunAlone(smallest);
  EXPECT_THAT(again.outcome.failure, HasSubstr("was too much"));
  std::uint64_t acts = 0;
  for (const auto& [kind, count] : again.acts_by_kind) acts += count;
  EXPECT_EQ(acts, 2u) << ToText(smallest.without);
  EXPECT_EQ(CommandOf("etalon-sim", smallest),
            "etalon-sim --scenario two-acts --seeds 1 --first-seed 5 --without " +
                ToText(smallest.without) + " --verbose");
}

TEST(Failures, OfAProcessThatEndsBadlyAreMadeSmallToo) {
  Processes processes;
  const RunSpec run{.scenario = &kAbort, .seed = 1, .silent = true};
  const RunReport report = processes.RunAlone(run);
  EXPECT_EQ(report.outcome.failure, "ended by signal 6");
  EXPECT_EQ(report.acts, 6u);
  EXPECT_EQ(ToText(Smallest(run, report, 60).without), "0-4");
}

TEST(Failures, AreOfOneKindIfOnlyNumbersDiffer) {
  EXPECT_EQ(KindOf("bucket 7 is writable on shards 0 and 12"),
            KindOf("bucket 11 is writable on shards 2 and 1"));
  EXPECT_NE(KindOf("bucket 7 is lost"), KindOf("bucket 7 is doubled"));
}

TEST(Processes, SeeThatTwoRunsDiffer) {
  Processes processes;
  EXPECT_EQ(processes.RunAlone({.scenario = &kNeverTheSame, .seed = 1}).outcome.failure, "");
  EXPECT_EQ(
      processes.RunAlone({.scenario = &kNeverTheSame, .seed = 1, .twice = true}).outcome.failure,
      "two runs of one seed differ");
}

TEST(Tally, TellsWhatWasNeverReached) {
  Processes processes;
  Tally tally;
  const RunSpec run{.scenario = &kTwoActs, .seed = 5, .without = {2}};
  const RunReport report = processes.RunAlone(run);
  EXPECT_EQ(report.outcome.summary, "twenty acts");
  tally.Add(run, report);
  EXPECT_EQ(tally.runs(), 1u);
  EXPECT_EQ(tally.failed(), 0u);
  EXPECT_THAT(tally.Missing(kTwoActs), ElementsAre("situation 0"));
}

TEST(FixedSeeds, SayWhatAndWhy) {
  std::string bad;
  const auto seeds =
      ParseSeeds("# a list\n\nmoney 12  two owners\n  maps 3 silence # really\n", &bad);
  ASSERT_TRUE(seeds) << bad;
  ASSERT_EQ(seeds->size(), 2u);
  EXPECT_EQ(seeds->at(0).scenario, "money");
  EXPECT_EQ(seeds->at(0).seed, 12u);
  EXPECT_EQ(seeds->at(0).why, "two owners");
  EXPECT_FALSE(ParseSeeds("money 12\n", &bad)) << "why?";
  EXPECT_EQ(bad, "money 12");
  EXPECT_FALSE(ParseSeeds("money twelve because\n", &bad));
}

}  // namespace
}  // namespace etalon::sim
