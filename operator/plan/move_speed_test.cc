#include "operator/plan/move_speed.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

namespace etalon::controller {
namespace {

// It owns ten buckets, and copies one of them.
v1::InfoResponse MovingSource(std::uint64_t rate, std::uint64_t eta_millis, double etalon = 9) {
  v1::InfoResponse info;
  info.mutable_buckets()->set_active(10);
  info.set_etalon(etalon);
  info.mutable_moves()->set_bytes_per_second(rate);
  v1::TransferInfo& transfer = *info.add_transfers();
  transfer.set_outgoing(true);
  transfer.set_phase("copying");
  transfer.add_buckets(1);
  transfer.set_bytes_left(1000);
  transfer.set_eta_millis(eta_millis);
  return info;
}

std::optional<std::uint64_t> MillisLeftOf(const v1::InfoResponse& source,
                                          std::uint64_t rebalancer_millis = 0) {
  v1::RebalancerStateResponse rebalancer;
  rebalancer.set_eta_millis(rebalancer_millis);
  return MeasureMoves({&source}, rebalancer).value_or(MoveSpeed()).millis_left;
}

TEST(MeasureMoves, AddsTheRatesAndNamesTheLimitOfTheSlowestLimitedSource) {
  const v1::InfoResponse idle;
  EXPECT_EQ(MeasureMoves({&idle}, {}), std::nullopt);
  const v1::InfoResponse unlimited = MovingSource(1, 2000);
  v1::InfoResponse slow = MovingSource(20, 9000);
  slow.mutable_moves()->set_limit(v1::MoveStatus::REPLICA);
  slow.mutable_moves()->set_name("orders-shard-2-1");
  v1::InfoResponse yielding = MovingSource(300, 4000);
  yielding.mutable_moves()->set_limit(v1::MoveStatus::CALLS);
  EXPECT_EQ(MeasureMoves({&idle, &unlimited, &yielding, &slow}, {}),
            (MoveSpeed{321, "Replica", "orders-shard-2-1", 9000}));
}

// The average rate of a stalled source falls only slowly.
TEST(MeasureMoves, NamesAStalledTargetBeforeAnyOtherLimit) {
  v1::InfoResponse yielding = MovingSource(3, 4000);
  yielding.mutable_moves()->set_limit(v1::MoveStatus::CALLS);
  v1::InfoResponse stalled = MovingSource(100, 4000);
  stalled.mutable_moves()->set_limit(v1::MoveStatus::TARGET);
  stalled.mutable_moves()->set_name("shard-2");
  EXPECT_EQ(MeasureMoves({&yielding, &stalled}, {}),
            (MoveSpeed{103, "Target", "shard-2", std::nullopt}));
}

TEST(MeasureMoves, TakesTheLongerOfTheTwoEstimates) {
  EXPECT_EQ(MillisLeftOf(MovingSource(1, 2000), 60'000), 60'000U);
  EXPECT_EQ(MillisLeftOf(MovingSource(1, 2000), 500), 2000U);
  EXPECT_EQ(MillisLeftOf(MovingSource(1, 0), 500), 500U);
}

TEST(MeasureMoves, GivesNoTimeThatCoversOnlyAPartOfTheWork) {
  EXPECT_EQ(MillisLeftOf(MovingSource(1, 0)), std::nullopt);
  EXPECT_EQ(MillisLeftOf(MovingSource(1, 2000, /*etalon=*/5)), std::nullopt);
  v1::InfoResponse stalled = MovingSource(1, 2000);
  stalled.mutable_moves()->set_limit(v1::MoveStatus::TARGET);
  EXPECT_EQ(MillisLeftOf(stalled, 60'000), std::nullopt);
}

TEST(MeasureMoves, ASplitHasItsOwnEstimate) {
  v1::InfoResponse source = MovingSource(1, 2000, /*etalon=*/5);
  source.add_splits()->set_state(v1::SPLIT_COPYING);
  EXPECT_EQ(MillisLeftOf(source, 60'000), 2000U);
}

}  // namespace
}  // namespace etalon::controller
