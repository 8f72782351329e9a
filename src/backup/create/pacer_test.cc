#include "backup/create/pacer.h"

#include <gtest/gtest.h>

#include <chrono>

#include "backup/testing/fake_runtime.h"

namespace etalon::backup {
namespace {

class PacerTest : public ::testing::Test, public FakeRuntime {
 protected:
  // Returns the seconds for 1,000 pages of 1 MiB. Reading one takes 10 ms, which equals the default
  // rate limit. A storage delays a read that yields by `delay`.
  double Read(Duration delay = {}) {
    constexpr int kPages = 1000;
    Pacer pacer(*this, options_);
    const SteadyTime begin = Now();
    for (int page = 0; page < kPages; ++page) {
      if (pacer.Yields(static_cast<double>(page) / kPages)) Sleep(delay);
      Sleep(std::chrono::milliseconds(10));
      pacer.Wait(1U << 20U);
    }
    return std::chrono::duration<double>(Now() - begin).count();
  }

  CreateOptions options_;
};

TEST_F(PacerTest, TheTimeOfTheReadsCountsTowardsTheRateLimit) {
  EXPECT_NEAR(Read(), 10, 0.01);
  options_.bytes_per_second = 10U << 20U;
  EXPECT_NEAR(Read(), 100, 0.01);
}

TEST_F(PacerTest, YieldsOnlyAsFarAsItsDeadlineAllows) {
  EXPECT_NEAR(Read(std::chrono::seconds(1)), 1010, 0.01);
  options_.deadline = std::chrono::seconds(400);
  EXPECT_NEAR(Read(std::chrono::seconds(1)), 200, 5);
}

TEST_F(PacerTest, NeitherWaitsNorYieldsWithoutARateLimit) {
  options_.bytes_per_second = 0;
  EXPECT_NEAR(Read(std::chrono::seconds(1)), 10, 0.01);
}

}  // namespace
}  // namespace etalon::backup
