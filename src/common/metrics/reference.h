#pragma once

#include <string>

namespace etalon::metrics {

// docs/reference/metrics.md.
std::string ReferencePage();

}  // namespace etalon::metrics
