#include "bench/scenarios/functions.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <variant>

namespace etalon::bench {
namespace {

// Replies within the call, which only an open loop can bear.
class CountingSystem final : public System {
 public:
  enum class Fault : std::uint8_t { kNone, kLose, kDouble, kFail };

  // The fault affects the first increment.
  explicit CountingSystem(Fault fault) : fault_(fault) {}

  const SystemSpec& spec() const override { return spec_; }
  const std::string& dir() const override { return spec_.launcher; }
  Status Aim(DriverOptions* driver) const override {
    driver->connect = [this](int) { return std::make_unique<Line>(*this); };
    return OkStatus();
  }
  std::map<std::string, int> Processes() const override { return {}; }
  Result<Moves> Reshard(int /*shards*/, Duration /*limit*/) override { return Moves{}; }
  Result<std::uint64_t> SumCounters() override { return sum_.load(); }

 private:
  class Line final : public Channel {
   public:
    explicit Line(const CountingSystem& system) : system_(system) {}
    Status Call(v1::ClientCall call, Duration /*timeout*/, Done done) override {
      if (call.function() == kIncrementFunction) ETALON_RETURN_IF_ERROR(system_.Increment());
      done(OkStatus(), {});
      return OkStatus();
    }
    bool Stop(Duration /*limit*/) override { return true; }

   private:
    const CountingSystem& system_;
  };

  Status Increment() const {
    const Fault fault = fault_.exchange(Fault::kNone);
    if (fault == Fault::kFail) return ResourceExhausted("busy");
    if (fault != Fault::kLose) sum_ += fault == Fault::kDouble ? 2 : 1;
    return OkStatus();
  }

  const SystemSpec spec_{};
  mutable std::atomic<Fault> fault_;
  mutable std::atomic<std::uint64_t> sum_{0};
};

Json IncrementWith(CountingSystem::Fault fault) {
  auto scenario = ParseScenario("some", "{kind: functions, keys: 3, warmUpSeconds: 0.01}");
  auto& plan = std::get<FunctionsPlan>(scenario->plan);
  for (CallsPoint& point : plan.points) {
    // In an open loop the first call is due in the warm-up, however slow the machine is.
    point.driver.rate = 1000;
    point.driver.count = 5;
  }
  CountingSystem system(fault);
  return *MeasureFunctions(plan, system);
}

TEST(MeasureFunctions, CountsTheWarmUp) {
  const Json result = IncrementWith(CountingSystem::Fault::kNone);
  EXPECT_FALSE(result.contains("violations")) << result;
  EXPECT_EQ(result["counterSum"], result["acknowledgedIncrements"]);
  EXPECT_GT(result["counterSum"], 10);
}

TEST(MeasureFunctions, ALostOrDoubledIncrementIsAViolation) {
  for (const auto fault : {CountingSystem::Fault::kLose, CountingSystem::Fault::kDouble}) {
    const Json result = IncrementWith(fault);
    EXPECT_EQ(result["miscountedIncrements"], 1);
    EXPECT_EQ(result.at("violations"),
              (Json{{"the counters differ from the acknowledged calls", 1}}));
  }
}

TEST(MeasureFunctions, AFailedCallInTheWarmUpIsAViolation) {
  const Json result = IncrementWith(CountingSystem::Fault::kFail);
  EXPECT_EQ(result["failedCalls"], 1);
  EXPECT_EQ(result.at("violations"), (Json{{"calls failed", 1}}));
}

}  // namespace
}  // namespace etalon::bench
