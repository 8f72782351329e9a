// The changes that a routing table may go through, checked where they are decided: in the state
// machine of the shard. placement/routing_table_test.cc checks single tables.
#include <gtest/gtest.h>

#include "engine/bucket/testing/shard.h"

namespace etalon::bucket::testing {
namespace {

TEST(MilvusContract, T15a_AModulusNeverChangesWithoutItsResidues) {
  Shard shard;
  v1::Topology doubled = TestTopology(2 * kBuckets);
  doubled.set_version(2);
  EXPECT_FALSE(shard.Do(TopologyCommand(doubled)).ok());
  ASSERT_TRUE(shard.Do(RebaseCommand(1)).ok());
  for (std::uint32_t bucket = 0; bucket < 2 * kBuckets; ++bucket)
    EXPECT_TRUE(shard.sm->FindRow(bucket)) << bucket;
}

TEST(MilvusContract, T15b_APureRebaseIsAppliedExactlyOnce) {
  Shard shard;
  ASSERT_TRUE(shard.Do(RebaseCommand(1)).ok());
  EXPECT_EQ(shard.observer.Take(), std::vector<std::string>{"rebase 1"});
  EXPECT_TRUE(shard.Do(RebaseCommand(1)).ok());
  EXPECT_TRUE(shard.observer.Take().empty());
}

TEST(MilvusContract, T15c_ASplitReplayedAfterAdoptionChangesNothing) {
  Shard shard;
  ASSERT_TRUE(shard.Do(SplitCommand("task", kB)).ok());
  ASSERT_TRUE(shard.Do(OpenCommand(kB, 0, {{2, 1}, {3, 1}}, "task")).ok());
  const TransferId id = shard.Opened();
  for (const auto step : {v1::TransferStep::SENDING, v1::TransferStep::SENT,
                          v1::TransferStep::SOURCE_GARBAGE, v1::TransferStep::REMOVE}) {
    ASSERT_TRUE(shard.Do(StepCommand(step, id)).ok());
  }
  v1::Settings adopted;
  adopted.set_version(shard.sm->settings().version() + 1);
  adopted.add_closed_splits("task");
  ASSERT_TRUE(shard.Do(SettingsCommand(adopted)).ok());

  EXPECT_TRUE(shard.Do(SplitCommand("task", kB)).ok());
  EXPECT_EQ(shard.sm->splits().at("task").state, SplitState::kDone);
  EXPECT_EQ(shard.Do(OpenCommand(kB, 0, {{1, 1}}, "task")).reason(), Reason::kShardFenced);
  EXPECT_EQ(shard.sm->counts().active(), 2u);
}

TEST(MilvusContract, T15d_TheModulusNeverShrinks) {
  Shard shard;
  ASSERT_TRUE(shard.Do(RebaseCommand(2)).ok());
  for (const std::uint32_t level : {1u, 0u}) {
    EXPECT_TRUE(shard.Do(RebaseCommand(level)).ok());
    EXPECT_EQ(shard.sm->level(), 2);
  }
}

}  // namespace
}  // namespace etalon::bucket::testing
