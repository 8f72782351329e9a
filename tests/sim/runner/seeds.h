// Seeds that are run for ever, in a text file: a line each has a scenario, a seed, and why it is
// there; # begins a comment.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace etalon::sim {

struct FixedSeed {
  std::string scenario;
  std::uint64_t seed = 0;
  std::string why;
};

// nullopt: a line cannot be read. *bad says which.
std::optional<std::vector<FixedSeed>> ParseSeeds(std::string_view text, std::string* bad);

}  // namespace etalon::sim
