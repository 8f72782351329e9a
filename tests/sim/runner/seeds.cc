#include "sim/runner/seeds.h"

#include <sstream>
#include <utility>

namespace etalon::sim {

std::optional<std::vector<FixedSeed>> ParseSeeds(std::string_view text, std::string* bad) {
  std::vector<FixedSeed> out;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    FixedSeed seed;
    if (!(words >> seed.scenario)) continue;
    if (!(words >> seed.seed >> std::ws) || !std::getline(words, seed.why)) {
      *bad = line;
      return std::nullopt;
    }
    out.push_back(std::move(seed));
  }
  return out;
}

}  // namespace etalon::sim
