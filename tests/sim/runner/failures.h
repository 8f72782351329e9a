// What is told of a run that failed: why, and the command that plays the smallest story that fails
// in the same way.
#pragma once

#include <string>

#include "sim/runner/processes.h"

namespace etalon::sim {

// Failures that differ in numbers alone are of one kind.
std::string KindOf(const std::string& failure);

// The same run with as few acts as `seconds` allow to find out; it still fails in the same way.
RunSpec Smallest(const RunSpec& failed, const RunReport& report, double seconds);

std::string CommandOf(const std::string& program, const RunSpec& spec);

}  // namespace etalon::sim
