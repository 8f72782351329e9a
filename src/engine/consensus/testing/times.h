// Moments of tests whose time begins at zero.
#pragma once

#include <chrono>

#include "common/time.h"

namespace etalon::consensus {

inline SteadyTime At(int ms) { return SteadyTime(std::chrono::milliseconds(ms)); }

}  // namespace etalon::consensus
