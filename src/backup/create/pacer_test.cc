#include "backup/create/pacer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "backup/testing/fake_runtime.h"

namespace etalon::backup {
namespace {

using std::chrono::seconds;

double InSeconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

// Clients whose rate depends on whether the backup is reading.
class PacerTest : public ::testing::Test, public FakeRuntime {
 protected:
  struct Clients {
    double alone;
    double beside_backup;
  };
  struct Outcome {
    double seconds;
    double calls_per_second;
  };

  void Sleep(Duration duration) override { Pass(duration, clients_.alone); }

  // Reading a page of 1 MiB takes 10 ms, which equals the default rate limit.
  Outcome Read(int pages, Clients clients) {
    if (!pacer_) pacer_.emplace(*this, options_, [this] { return TakeCalls(); });
    clients_ = clients;
    const SteadyTime begin = Now();
    const double calls_before = calls_;
    for (int page = 0; page < pages; ++page) {
      Pass(std::chrono::milliseconds(10), clients.beside_backup);
      pacer_->Wait(1u << 20, static_cast<double>(page) / pages);
    }
    const double took = InSeconds(Now() - begin);
    return {took, (calls_ - calls_before) / took};
  }

  CreateOptions options_;
  bool leaders_respond_ = true;

 private:
  void Pass(Duration duration, double calls_per_second) {
    FakeRuntime::Sleep(duration);
    calls_ += InSeconds(duration) * calls_per_second;
  }

  std::optional<std::uint64_t> TakeCalls() {
    if (!leaders_respond_) return std::nullopt;
    const auto total = static_cast<std::uint64_t>(calls_);
    return total - std::exchange(taken_, total);
  }

  Clients clients_{};
  double calls_ = 0;
  std::uint64_t taken_ = 0;
  std::optional<Pacer> pacer_;
};

TEST_F(PacerTest, ClientsKeepTheirRateHoweverMuchTheBackupSlowsThem) {
  for (const double beside_backup : {8000, 5000, 2500, 100}) {
    const Outcome outcome = Read(10'000, {.alone = 10'000, .beside_backup = beside_backup});
    EXPECT_NEAR(outcome.calls_per_second, 9000, 100) << beside_backup;
  }
}

TEST_F(PacerTest, NeverPausesWithoutClients) {
  EXPECT_NEAR(Read(10'000, {.alone = 0, .beside_backup = 0}).seconds, 100, 0.01);
}

TEST_F(PacerTest, SpeedsUpWhenClientsAreNoLongerSlowed) {
  EXPECT_GT(Read(1000, {.alone = 10'000, .beside_backup = 2500}).seconds, 60);
  EXPECT_LT(Read(10'000, {.alone = 300, .beside_backup = 300}).seconds, 150);
  EXPECT_NEAR(Read(10'000, {.alone = 300, .beside_backup = 300}).seconds, 111, 2);
}

TEST_F(PacerTest, MeetsTheDeadlineAtTheCostOfClients) {
  options_.deadline = seconds(400);
  EXPECT_NEAR(Read(10'000, {.alone = 10'000, .beside_backup = 100}).seconds, 200, 5);
}

TEST_F(PacerTest, KeepsTheRateLimitWhenCallsAreUnknown) {
  options_.bytes_per_second = 10u << 20;
  leaders_respond_ = false;
  EXPECT_NEAR(Read(1000, {.alone = 10'000, .beside_backup = 100}).seconds, 100, 0.01);
}

// Otherwise a storage could end a read between two of its pages.
TEST_F(PacerTest, PausesDoNotAddToTheWaitsOfALowRateLimit) {
  options_.bytes_per_second = kMinBytesPerSecond;
  const Outcome outcome = Read(100, {.alone = 10'000, .beside_backup = 100});
  EXPECT_LT(outcome.seconds, 100 * 1.2);
}

TEST_F(PacerTest, NeverWaitsWithoutARateLimit) {
  options_.bytes_per_second = 0;
  EXPECT_NEAR(Read(1000, {.alone = 10'000, .beside_backup = 100}).seconds, 10, 0.01);
}

}  // namespace
}  // namespace etalon::backup
