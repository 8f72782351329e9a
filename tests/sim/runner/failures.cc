#include "sim/runner/failures.h"

#include <cctype>
#include <chrono>
#include <optional>

#include "sim/runner/shrink.h"

namespace etalon::sim {

std::string KindOf(const std::string& failure) {
  std::string kind;
  for (char c : failure) {
    if (std::isdigit(static_cast<unsigned char>(c)) == 0) kind += c;
  }
  return kind;
}

RunSpec Smallest(const RunSpec& failed, const RunReport& report, double seconds) {
  using Clock = std::chrono::steady_clock;
  const auto end = Clock::now() + std::chrono::duration<double>(seconds);
  const std::string kind = KindOf(report.outcome.failure);
  RunSpec run = failed;
  run.verbose = false;
  run.silent = true;
  Processes processes;
  const auto still_fails = [&](const ActSet& without) -> std::optional<std::uint64_t> {
    run.without = without;
    const RunReport again = processes.RunAlone(run);
    if (KindOf(again.outcome.failure) != kind) return std::nullopt;
    return again.acts;
  };
  RunSpec smallest = failed;
  smallest.without = Shrink(report.acts, still_fails, [&] { return Clock::now() >= end; });
  return smallest;
}

std::string CommandOf(const std::string& program, const RunSpec& spec) {
  std::string out = program + " --scenario " + spec.scenario->name + " --seeds 1 --first-seed " +
                    std::to_string(spec.seed);
  if (!spec.without.empty()) out += " --without " + ToText(spec.without);
  return out + " --verbose";
}

}  // namespace etalon::sim
