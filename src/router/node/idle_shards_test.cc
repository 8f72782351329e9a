// An idle shard costs few pings, and its failures are still noticed in time.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "router/testing/cluster.h"
#include "router/testing/maps.h"

namespace etalon::router {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

int PingsOf(testing::Cluster& c, std::uint32_t shard) {
  std::size_t pings = 0;
  for (const testing::FakeReplica* replica : c.shard(shard).replicas) pings += replica->pings();
  return static_cast<int>(pings);
}

TEST(IdleShardsTest, OnlyShardsWithCallsArePingedAtTheFullRate) {
  testing::Cluster c({.shards = 3, .bucket_count = 9});
  c.Start();
  c.world.RunFor(HealthOptions().idle_after);
  const int at_start = PingsOf(c, 2);
  for (int second = 0; second < 60; ++second) {
    ASSERT_EQ(c.Call(c.Make("get", 0)).status().code(), 0);
    ASSERT_EQ(c.Ask(testing::Map({1})).map_call().results_size(), 1);
    c.world.RunFor(seconds(1));
  }
  EXPECT_NEAR(PingsOf(c, 0) - at_start, 3 * 60 * 4, 30);
  EXPECT_NEAR(PingsOf(c, 1) - at_start, 3 * 60 * 4, 30);
  EXPECT_NEAR(PingsOf(c, 2) - at_start, 3 * 30, 15);

  c.world.RunFor(seconds(11));
  const int before = PingsOf(c, 0);
  c.world.RunFor(seconds(20));
  EXPECT_LE(PingsOf(c, 0) - before, 3 * 13);
}

TEST(IdleShardsTest, AStorageStillGetsTheClockBeforeItsReadingExpires) {
  testing::Cluster c;
  c.Start();
  for (int i = 0; i < 200; ++i) {
    const std::size_t before = c.leader(0).pings();
    ASSERT_TRUE(c.world.RunUntil([&] { return c.leader(0).pings() > before; }, milliseconds(2700)));
  }
}

// The leader hangs, and another replica is elected after the shortest election timeout. Returns
// how long after the election a write succeeds that was sent `delay` after the failure.
Duration FailoverAfterElection(std::uint64_t seed, int idle_periods, Duration delay) {
  testing::ClusterOptions options{.seed = seed, .shards = 1};
  options.router.health.idle_periods = idle_periods;
  testing::Cluster c(options);
  c.Start();
  c.world.RunFor(seconds(15) + milliseconds(37 * seed));
  c.leader(0).mute = true;
  const SteadyTime elected = c.world.now() + milliseconds(500);
  c.world.After(milliseconds(500), [&c] { c.shard(0).Lead("s0-0"); });
  c.world.RunFor(delay);
  v1::ClientCall put = c.Make("put", 0);
  put.mutable_request()->set_client(77);
  EXPECT_EQ(c.Call(put).status().code(), 0);
  return c.world.now() - elected;
}

TEST(IdleShardsTest, AFailoverTakesAsLongAsWithAllPings) {
  constexpr int kSeeds = 40;
  for (const int delay : {0, 300, 600, 900}) {
    Duration idle{};
    Duration pinged{};
    for (int seed = 1; seed <= kSeeds; ++seed) {
      idle += FailoverAfterElection(seed, HealthOptions().idle_periods, milliseconds(delay));
      pinged += FailoverAfterElection(seed, /*idle_periods=*/0, milliseconds(delay));
    }
    EXPECT_LE((idle - pinged) / kSeeds / milliseconds(1), 30) << "a write after " << delay << " ms";
  }
}

TEST(IdleShardsTest, AHungFollowerIsFoundWithoutCalls) {
  testing::Cluster c;
  c.Start();
  c.world.RunFor(seconds(15));
  ASSERT_TRUE(c.AlertCodes().empty());
  c.replica(0, 0).mute = true;
  c.world.RunFor(milliseconds(3600));
  EXPECT_FALSE(c.AlertCodes().empty());
  c.replica(0, 0).mute = false;
  c.world.RunFor(milliseconds(400));
  EXPECT_TRUE(c.AlertCodes().empty());
}

}  // namespace
}  // namespace etalon::router
