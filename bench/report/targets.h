// The performance targets, evaluated from the results of the scenarios in scenarios/targets.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "bench/report/results.h"

namespace etalon::bench {

struct Target {
  std::string work;
  std::string target;
  std::string measured;       // The figure with its operands, or "not measured".
  std::optional<bool> holds;  // Empty if it was not measured.

  std::string Verdict() const { return !holds ? "" : *holds ? "holds" : "MISSED"; }
};

// Omits the targets of scenarios that did not run. Ratios are of medians.
std::vector<Target> EvaluateTargets(const Results& results);

// A Markdown table.
std::string ToMarkdown(const std::vector<Target>& targets);

}  // namespace etalon::bench
