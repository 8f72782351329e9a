// etalon-sim-mutants: one seed of a scenario, with a deliberate fault in the product or without.
// mutants.py runs them all.

#include <cstdio>
#include <cstdlib>
#include <string>

#include "env/sim/world.h"
#include "sim/mutants/switch.h"
#include "sim/scenarios/scenario.h"

namespace {

using etalon::sim::Scenario;

int Usage() {
  std::fprintf(stderr,
               "etalon-sim-mutants --list\n"
               "etalon-sim-mutants --scenario NAME --seed S [--mutant NAME] [--verbose]\n");
  return 2;
}

int List() {
  for (const std::string_view name : etalon::sim::kMutants)
    std::printf("%.*s\n", static_cast<int>(name.size()), name.data());
  return 0;
}

bool Choose(const std::string& mutant) {
  etalon::sim::the_mutant = mutant;
  for (const std::string_view name : etalon::sim::kMutants) {
    if (name == mutant) return true;
  }
  return false;
}

}  // namespace

int main(int argc, char** argv) {
  std::string scenario;
  std::uint64_t seed = 0;
  bool verbose = false;
  for (int i = 1; i < argc; ++i) {
    const std::string flag = argv[i];
    if (flag == "--list") return List();
    if (flag == "--verbose") {
      verbose = true;
    } else if (i + 1 == argc) {
      return Usage();
    } else if (flag == "--scenario") {
      scenario = argv[++i];
    } else if (flag == "--seed") {
      seed = std::strtoull(argv[++i], nullptr, 10);
    } else if (flag != "--mutant" || !Choose(argv[++i])) {
      return Usage();
    }
  }
  for (const Scenario& s : etalon::sim::Scenarios()) {
    if (scenario != s.name || seed == 0) continue;
    etalon::sim::SimWorld world(seed);
    world.SetEcho(verbose);
    const etalon::sim::Outcome outcome = s.run(world);
    std::printf("%s\n",
                (outcome.failure.empty() ? "ok, " + outcome.summary : outcome.failure).c_str());
    return outcome.failure.empty() ? 0 : 1;
  }
  return Usage();
}
