#include "sim/runner/tally.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace etalon::sim {

void Tally::Add(const RunSpec& spec, const RunReport& report) {
  ++runs_;
  failed_ += report.outcome.failure.empty() ? 0 : 1;
  twice_ += spec.twice ? 1 : 0;
  acknowledged_ += report.outcome.acknowledged;
  torn_ += report.outcome.torn;
  simulated_seconds_ += report.simulated_seconds;
  processor_seconds_ += report.processor_seconds;
  reached_.insert(report.outcome.reached.begin(), report.outcome.reached.end());
  for (const auto& [kind, count] : report.acts_by_kind) acts_[kind] += count;
}

void Tally::Add(const Tally& other) {
  runs_ += other.runs_;
  failed_ += other.failed_;
  twice_ += other.twice_;
  acknowledged_ += other.acknowledged_;
  torn_ += other.torn_;
  simulated_seconds_ += other.simulated_seconds_;
  processor_seconds_ += other.processor_seconds_;
  for (const auto& [kind, count] : other.acts_) acts_[kind] += count;
}

std::string Tally::Runs() const {
  return fmt::format("{} seeds, {} failed, {} run twice, {} writes acknowledged, {} torn", runs_,
                     failed_, twice_, acknowledged_, torn_);
}

std::string Tally::Speed() const {
  return fmt::format("{:.1f} simulated hours, {:.0f} simulated minutes a minute of one core",
                     simulated_seconds_ / 3600,
                     simulated_seconds_ / std::max(processor_seconds_, 1e-3));
}

std::string Tally::Acts() const {
  std::vector<std::pair<std::string, std::uint64_t>> sorted(acts_.begin(), acts_.end());
  std::stable_sort(sorted.begin(), sorted.end(),
                   [](const auto& a, const auto& b) { return a.second > b.second; });
  std::string out;
  for (const auto& [kind, count] : sorted)
    out += fmt::format("{}{} {}", out.empty() ? "" : ", ", kind, count);
  return out;
}

std::vector<std::string> Tally::Missing(const Scenario& scenario) const {
  std::vector<std::string> out;
  for (int i = 0; i < scenario.situations; ++i) {
    if (!reached_.contains(i)) out.push_back(scenario.situation(i));
  }
  return out;
}

}  // namespace etalon::sim
