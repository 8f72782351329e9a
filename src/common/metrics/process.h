#pragma once

#include "common/metrics/samples.h"

namespace etalon::metrics {

// What the kernel says of this process, as /proc has it. What cannot be read is left out.
Families ProcessFamilies();

}  // namespace etalon::metrics
