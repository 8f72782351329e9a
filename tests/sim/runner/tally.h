// What came of many runs, and how it is told.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sim/runner/processes.h"

namespace etalon::sim {

class Tally {
 public:
  void Add(const RunSpec& spec, const RunReport& report);
  void Add(const Tally& other);

  std::uint64_t runs() const { return runs_; }
  std::uint64_t failed() const { return failed_; }
  // One line: runs, failures, writes.
  std::string Runs() const;
  // Simulated time, and how fast it went by.
  std::string Speed() const;
  // How many there were of each kind.
  std::string Acts() const;
  // Situations of the scenario that no run was in.
  std::vector<std::string> Missing(const Scenario& scenario) const;

 private:
  std::uint64_t runs_ = 0;
  std::uint64_t failed_ = 0;
  std::uint64_t twice_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t torn_ = 0;
  double simulated_seconds_ = 0;
  double processor_seconds_ = 0;
  std::set<int> reached_;
  SimWorld::ActCounts acts_;
};

}  // namespace etalon::sim
