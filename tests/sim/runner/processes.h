// Runs of scenarios, each in a process of its own: one may end badly without the others.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/runner/act_set.h"
#include "sim/scenarios/scenario.h"

namespace etalon::sim {

struct RunSpec {
  const Scenario* scenario = nullptr;
  std::uint64_t seed = 0;
  ActSet without = {};
  bool twice = false;    // two runs must give one trace
  bool verbose = false;  // logs and acts go to standard error
  bool silent = false;   // not even a crash is told there
};

struct RunReport {
  Outcome outcome;         // a process that ended badly is a failure too
  std::uint64_t acts = 0;  // asked for
  SimWorld::ActCounts acts_by_kind;
  std::uint64_t trace = 0;
  double simulated_seconds = 0;
  double processor_seconds = 0;
};

class Processes {
 public:
  using Ended = std::pair<RunSpec, RunReport>;

  Processes() = default;
  Processes(const Processes&) = delete;
  Processes& operator=(const Processes&) = delete;

  void Start(RunSpec spec);
  std::size_t running() const { return runs_.size(); }
  // Waits for one of them. There must be one, and the caller has no other children.
  Ended Wait();
  RunReport RunAlone(RunSpec spec) {
    Start(std::move(spec));
    return Wait().second;
  }

 private:
  struct Run {
    RunSpec spec;
    void* area;  // shared with the process
  };
  std::map<pid_t, Run> runs_;
};

}  // namespace etalon::sim
