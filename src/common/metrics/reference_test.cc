#include "common/metrics/reference.h"

#include <gtest/gtest.h>

#include <fstream>
#include <iterator>

namespace etalon::metrics {
namespace {

TEST(Reference, TheCommittedPageIsCurrent) {
  std::ifstream in(ETALON_SOURCE_DIR "/docs/reference/metrics.md");
  const std::string page((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
  EXPECT_EQ(page, ReferencePage())
      << "make it anew: build/dev/common/metrics/metrics_reference >docs/reference/metrics.md";
}

}  // namespace
}  // namespace etalon::metrics
