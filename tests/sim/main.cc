// etalon-sim: runs scenarios over seeds. A failing seed prints the command that plays it again.

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "proto/version.h"
#include "sim/runner/failures.h"
#include "sim/runner/processes.h"
#include "sim/runner/seeds.h"
#include "sim/runner/tally.h"

namespace {

using etalon::sim::ActSet;
using etalon::sim::FixedSeed;
using etalon::sim::Processes;
using etalon::sim::RunReport;
using etalon::sim::RunSpec;
using etalon::sim::Scenario;
using etalon::sim::Tally;

struct Flags {
  std::uint64_t seeds = 300;
  std::uint64_t first_seed = 1;
  std::uint64_t jobs = 2;
  std::uint64_t twice_every = 1;  // every n-th seed runs twice, its traces are compared; 0: none
  std::uint64_t shrink_seconds = 120;  // for all failures together
  std::string program;
  std::string scenario;
  std::vector<FixedSeed> fixed;
  ActSet without;
  bool verbose = false;
};

int Usage() {
  std::fprintf(stderr,
               "etalon-sim [--scenario NAME] [--seeds N] [--first-seed S] [--fixed-seeds FILE]\n"
               "           [--without ACTS] [--jobs N] [--twice-every N] [--shrink-seconds N] "
               "[--verbose]\n"
               "ACTS: numbers of faults and steps to leave out, such as 3,7-12\n"
               "NAME can be *SUFFIX, which divides the seeds among the scenarios that end so\n"
               "scenarios (default: all of them, each its share of the seeds):\n");
  for (const Scenario& s : etalon::sim::Scenarios())
    std::fprintf(stderr, "  %-14s %s\n", s.name, s.about);
  return 2;
}

const Scenario* Find(const std::string& name) {
  for (const Scenario& scenario : etalon::sim::Scenarios()) {
    if (name == scenario.name) return &scenario;
  }
  return nullptr;
}

bool IsSelected(const Flags& flags, std::string_view name) {
  const std::string_view wanted = flags.scenario;
  return wanted.starts_with('*') ? name.ends_with(wanted.substr(1))
                                 : wanted.empty() || wanted == name;
}

std::uint64_t SelectedShares(const Flags& flags) {
  std::uint64_t sum = 0;
  for (const Scenario& scenario : etalon::sim::Scenarios()) {
    if (IsSelected(flags, scenario.name)) sum += static_cast<std::uint64_t>(scenario.share);
  }
  return sum;
}

bool ReadSeeds(const std::string& path, std::vector<FixedSeed>* seeds) {
  std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  std::string bad = "it cannot be read";
  auto parsed = file ? etalon::sim::ParseSeeds(text.str(), &bad) : std::nullopt;
  for (const FixedSeed& seed : parsed.value_or(std::vector<FixedSeed>())) {
    if (Find(seed.scenario) != nullptr) continue;
    bad = "no scenario is called " + seed.scenario;
    parsed.reset();
    break;
  }
  if (parsed) {
    *seeds = std::move(*parsed);
  } else {
    std::fprintf(stderr, "%s: %s\n", path.c_str(), bad.c_str());
  }
  return parsed.has_value();
}

bool Parse(int argc, char** argv, Flags* flags) {
  flags->program = argv[0];
  const std::map<std::string, std::uint64_t Flags::*> numbers = {
      {"--seeds", &Flags::seeds},
      {"--first-seed", &Flags::first_seed},
      {"--jobs", &Flags::jobs},
      {"--twice-every", &Flags::twice_every},
      {"--shrink-seconds", &Flags::shrink_seconds}};
  for (int i = 1; i < argc; ++i) {
    const std::string name = argv[i];
    if (name == "--verbose") {
      flags->verbose = true;
      continue;
    }
    if (i + 1 >= argc) return false;
    const std::string value = argv[++i];
    if (name == "--scenario") {
      flags->scenario = value;
      if (Find(value) == nullptr && SelectedShares(*flags) == 0) return false;
    } else if (name == "--fixed-seeds") {
      if (!ReadSeeds(value, &flags->fixed)) return false;
    } else if (name == "--without") {
      const auto acts = etalon::sim::ParseActs(value);
      if (!acts) return false;
      flags->without = *acts;
    } else {
      const auto number = numbers.find(name);
      char* end = nullptr;
      if (number == numbers.end() || value.empty()) return false;
      flags->*number->second = std::strtoull(value.c_str(), &end, 10);
      if (*end != '\0') return false;
    }
  }
  flags->jobs = std::max<std::uint64_t>(flags->jobs, 1);
  return true;
}

std::uint64_t SeedsOf(const Flags& flags, const Scenario& scenario) {
  if (flags.scenario == scenario.name) return std::max<std::uint64_t>(flags.seeds, 1);
  const auto share = static_cast<std::uint64_t>(scenario.share);
  const std::uint64_t whole = flags.scenario.empty() ? 100 : SelectedShares(flags);
  return std::max<std::uint64_t>(share > 1 ? 1 : 0, flags.seeds * share / whole);
}

// The fixed seeds come first.
std::vector<RunSpec> PlanRuns(const Flags& flags) {
  std::vector<RunSpec> runs;
  const auto add = [&](const Scenario* scenario, std::uint64_t seed) {
    runs.push_back({.scenario = scenario,
                    .seed = seed,
                    .without = flags.without,
                    .twice = flags.twice_every != 0 && seed % flags.twice_every == 0,
                    .verbose = flags.verbose});
  };
  for (const FixedSeed& seed : flags.fixed) {
    if (IsSelected(flags, seed.scenario)) add(Find(seed.scenario), seed.seed);
  }
  for (const Scenario& scenario : etalon::sim::Scenarios()) {
    if (!IsSelected(flags, scenario.name)) continue;
    const std::uint64_t seeds = SeedsOf(flags, scenario);
    for (std::uint64_t i = 0; i < seeds; ++i) add(&scenario, flags.first_seed + i);
  }
  return runs;
}

class Runner {
 public:
  explicit Runner(const Flags& flags) : flags_(flags) {}

  bool Run(std::vector<RunSpec> runs) {
    const bool tell_each = runs.size() <= 20;
    for (RunSpec& run : runs) {
      if (processes_.running() == flags_.jobs) Take(processes_.Wait(), tell_each);
      processes_.Start(std::move(run));
    }
    while (processes_.running() > 0) Take(processes_.Wait(), tell_each);
    const bool reached = TellAll();
    TellFailures();
    return reached && failures_.empty();
  }

 private:
  void Take(const Processes::Ended& ended, bool tell) {
    const auto& [spec, report] = ended;
    tallies_[spec.scenario].Add(spec, report);
    const std::string& failure = report.outcome.failure;
    const std::string what = failure.empty() ? "ok, " + report.outcome.summary : failure;
    if (tell || !failure.empty()) {
      std::printf("%s%s seed %llu: %s\n", failure.empty() ? "" : "FAILED ", spec.scenario->name,
                  static_cast<unsigned long long>(spec.seed), what.c_str());
      std::fflush(stdout);
    }
    if (!failure.empty()) failures_.push_back(ended);
  }

  // False: a situation was never reached, though there were seeds enough.
  bool TellAll() {
    bool all_reached = true;
    Tally sum;
    for (const Scenario& scenario : etalon::sim::Scenarios()) {
      const auto it = tallies_.find(&scenario);
      if (it == tallies_.end()) continue;
      const Tally& tally = it->second;
      sum.Add(tally);
      std::printf("%s: %s; %s\n", scenario.name, tally.Runs().c_str(), tally.Speed().c_str());
      // Each seed aims at one situation, in turn; a few tries may miss it.
      if (tally.runs() < static_cast<std::uint64_t>(scenario.situations) * 4) continue;
      for (const std::string& missing : tally.Missing(scenario)) {
        std::printf("FAILED %s: never reached: %s\n", scenario.name, missing.c_str());
        all_reached = false;
      }
    }
    std::printf("in all: %s; %s\nfaults and steps: %s\n", sum.Runs().c_str(), sum.Speed().c_str(),
                sum.Acts().c_str());
    std::fflush(stdout);
    return all_reached;
  }

  void TellFailures() {
    double seconds = static_cast<double>(flags_.shrink_seconds);
    for (const auto& [spec, report] : failures_) {
      seconds /= 2;  // the first ones are worth most
      const RunSpec smallest =
          seconds < 1 || !spec.without.empty() ? spec : Smallest(spec, report, seconds);
      std::printf("%s\n  %s\n", report.outcome.failure.c_str(),
                  CommandOf(flags_.program, smallest).c_str());
      std::fflush(stdout);
    }
  }

  const Flags& flags_;
  Processes processes_;
  std::map<const Scenario*, Tally> tallies_;
  std::vector<Processes::Ended> failures_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc == 2 && std::string(argv[1]) == "--version") {
    std::puts(etalon::VersionLine("etalon-sim").c_str());
    return 0;
  }
  Flags flags;
  if (!Parse(argc, argv, &flags)) return Usage();
  return Runner(flags).Run(PlanRuns(flags)) ? 0 : 1;
}
