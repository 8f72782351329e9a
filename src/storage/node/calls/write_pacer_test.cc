#include "storage/node/calls/write_pacer.h"

#include <algorithm>
#include <string>

#include "storage/node/testing/call_world.h"

namespace etalon::storage {
namespace {

using std::chrono::milliseconds;

TEST(WritePacer, ThePauseIsProportionalToPressureAndBytes) {
  const SteadyTime now{std::chrono::seconds(1)};
  const auto pause = [now](std::uint64_t bytes, double pressure) {
    WritePacer pacer;
    pacer.OnProposed(bytes, pressure, now);
    return std::max(pacer.next(), now - WritePacer::kSlack) + WritePacer::kSlack - now;
  };
  EXPECT_EQ(pause(256 << 10, 0), Duration::zero());
  EXPECT_EQ(pause(256 << 10, 1), milliseconds(125));
  EXPECT_EQ(pause(256 << 10, 0.5), pause(128 << 10, 1));
  EXPECT_EQ(pause(4 << 20, 1), WritePacer::kMaxPause);
}

class PacedWrites : public ::testing::Test {
 protected:
  PacedWrites() {
    world_.view.pressure = 1;
    EXPECT_TRUE(world_.Do(Put(std::string(100'000, 'v'))).status.ok());
  }
  static v1::Call Put(const std::string& value) { return testing::buckets::PutCall(1, "k", value); }
  void EndPause() {
    ASSERT_EQ(world_.timers.size(), 1U);
    auto timer = world_.timers.extract(world_.timers.begin());
    world_.now = timer.key();
    timer.mapped()();
    world_.ApplyAll();
  }

  testing::CallWorld world_;
};

TEST_F(PacedWrites, KeepTheirOrderWhenThePressureEnds) {
  const std::uint64_t first = world_.Send(Put("first"));
  world_.EndTurn();
  world_.view.pressure = 0;
  world_.Send(Put("second"));
  world_.EndTurn();
  EXPECT_TRUE(world_.proposed.empty());
  EXPECT_TRUE(world_.Do(testing::GetCall(1, "k")).status.ok());
  EndPause();
  EXPECT_TRUE(world_.StatusOf(first).ok());
  EXPECT_EQ(world_.shard.Get(1, "k"), "second");
}

TEST_F(PacedWrites, AreRejectedIfTheDiskHasFilledMeanwhile) {
  const std::uint64_t id = world_.Send(Put("v"));
  world_.EndTurn();
  world_.writes = ResourceExhausted("full", Reason::kDiskFull);
  EndPause();
  EXPECT_EQ(world_.StatusOf(id).reason(), Reason::kDiskFull);
}

TEST_F(PacedWrites, EndAtTheirDeadline) {
  v1::Call call = Put("v");
  call.set_timeout_millis(1);
  const std::uint64_t id = world_.Send(call);
  world_.EndTurn();
  world_.now += milliseconds(1);
  world_.calls.OnTick();
  EXPECT_EQ(world_.StatusOf(id).code(), Code::kDeadlineExceeded);
}

}  // namespace
}  // namespace etalon::storage
