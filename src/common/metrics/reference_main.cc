// metrics_reference: prints docs/reference/metrics.md.
#include <cstdio>

#include "common/metrics/reference.h"

int main() { return std::fputs(etalon::metrics::ReferencePage().c_str(), stdout) < 0 ? 1 : 0; }
