// Chooses one of the deliberate faults of mutants.toml while the program runs.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace etalon::sim {

extern const std::vector<std::string_view> kMutants;  // names of all
inline std::string the_mutant;                        // empty: no fault

inline bool IsMutant(std::string_view name) { return the_mutant == name; }

}  // namespace etalon::sim
