#pragma once

#include <string>

#include "common/metrics/samples.h"

namespace etalon::metrics {

// docs/reference/metrics.md.
std::string ReferencePage();

}  // namespace etalon::metrics
