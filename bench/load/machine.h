// The machine that a measurement was made on, as figures depend on it.
#pragma once

#include "bench/load/json.h"

namespace etalon::bench {

// Cores, kernel, processor, what else ran in the last minute; and, measured now, the median time of
// a small fdatasync in the directory of temporary files, and for how long all cores stand still
// when they and that disk are busy.
Json DescribeMachine();

}  // namespace etalon::bench
