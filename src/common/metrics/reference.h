#pragma once

#include <string>

#include "common/metrics/samples.h"

namespace etalon::metrics {

// docs/reference/metrics.md.
std::string ReferencePage();

// One sample of every metric there is, for tools that check names and help.
Families OneOfEach();

}  // namespace etalon::metrics
