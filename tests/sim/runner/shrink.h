// Makes a failing run smaller: which of its acts can be left out while it still fails.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "sim/runner/act_set.h"

namespace etalon::sim {

// Plays the run without these acts. The number of acts that it asked for, if it failed as the first
// one did.
using StillFails = std::function<std::optional<std::uint64_t>(const ActSet& without)>;

// Tries all of the run's acts at first, then halves, and so on down to single ones, until none of
// them can be left out or `enough` says so.
ActSet Shrink(std::uint64_t acts, const StillFails& still_fails,
              const std::function<bool()>& enough);

}  // namespace etalon::sim
