// Replicas that return on older volumes.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "sim/checkers/invariants.h"
#include "sim/cluster/cluster.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/repairs.h"
#include "sim/workloads/stamps.h"

namespace etalon::sim {
namespace {

class OlderVolumes : public ::testing::Test {
 protected:
  static constexpr std::chrono::seconds kWait{10};

  explicit OlderVolumes(ClusterOptions options = {}) : cluster_(world_, std::move(options)) {}

  void SetUp() override {
    ASSERT_TRUE(cluster_.Form(kWait));
    ASSERT_TRUE(stamps_.WriteRound());
    world_.RunFor(kWait);
    for (const NodeName& name : names_) snapshots_[name] = world_.disk(name).Snapshot();
  }
  void RestartShard() {
    for (const NodeName& name : names_) cluster_.Crash(name);
    for (const NodeName& name : names_) cluster_.Restart(name);
    world_.RunFor(kWait);
  }
  const storage::Shard& Leader() {
    return *cluster_.storage(cluster_.LeaderOf(0).value())->shard();
  }
  bool Moves() {
    const Move move = PickMove(cluster_, 0, 1).value();
    Order(cluster_, move);
    world_.RunFor(kWait);
    return cluster_.LeaderState(1)->FindRow(move.bucket).has_value();
  }

  SimWorld world_{1};
  Cluster cluster_;
  Stamps stamps_{cluster_};
  const std::vector<NodeName> names_ = cluster_.StoragesOf(0);
  std::map<NodeName, Platter::Names> snapshots_;
};

TEST_F(OlderVolumes, OnlyARestartOfTheWholeShardWaitsForAnAbsentOne) {
  for (const NodeName& name : cluster_.StoragesOf(2)) cluster_.Crash(name);
  for (int i = 0; i < 3; ++i) {
    const NodeName leader = cluster_.LeaderOf(0).value();
    cluster_.Crash(leader);
    world_.RunFor(kWait);
    cluster_.Restart(leader);
    EXPECT_TRUE(Moves());
  }
  RestartShard();
  EXPECT_FALSE(Moves());
  EXPECT_EQ(stamps_.Read((*Leader().state().rows().begin()).first), 1);
}

// The parameter says whether the older majority leads in the term that the third replica is in.
class OlderMajority : public OlderVolumes, public ::testing::WithParamInterface<bool> {};

TEST_P(OlderMajority, LeavesTheThirdReplicaItsWrites) {
  if (GetParam()) RestartShard();
  ASSERT_TRUE(stamps_.WriteRound());
  world_.RunFor(kWait);
  const Term lost = Leader().state().applied_term();
  cluster_.Crash(names_[2]);
  for (const NodeName& name : {names_[0], names_[1]}) cluster_.RollBack(name, snapshots_[name]);
  ASSERT_TRUE(stamps_.WriteRound());
  ASSERT_EQ(Leader().state().applied_term() == lost, GetParam());
  cluster_.Restart(names_[2]);
  world_.RunFor(kWait);
  ASSERT_TRUE(cluster_.fatal().empty()) << cluster_.fatal()[0];
  EXPECT_TRUE(cluster_.storage(names_[2])->shard()->Diverged());
  RestartShard();
  EXPECT_TRUE(cluster_.storage(names_[2])->shard()->Diverged());
  EXPECT_EQ(stamps_.Read(0), 3);
  ASSERT_TRUE(cluster_.Recover(names_[2], kWait));
  world_.RunFor(kWait);
  EXPECT_EQ(stamps_.Read(0), 2);
}

INSTANTIATE_TEST_SUITE_P(Terms, OlderMajority, ::testing::Bool());

// The parameters say whether the older majority uses the third replica's term again, whether it
// trims its log, and whether it needs that replica for a quorum.
class OlderMajorityFarAhead : public OlderVolumes,
                              public ::testing::WithParamInterface<std::tuple<bool, bool, bool>> {
 protected:
  OlderMajorityFarAhead() : OlderVolumes(Options()) {}

  static ClusterOptions Options() {
    ClusterOptions options;
    options.node.log_segment_bytes = 4U << 10U;
    if (std::get<1>(GetParam())) options.node.raft.log_bytes = 1;
    return options;
  }
};

TEST_P(OlderMajorityFarAhead, ChangesNothingOnTheThirdReplica) {
  const auto [reuses_term, trims, needs_third] = GetParam();
  if (reuses_term) RestartShard();
  ASSERT_TRUE(stamps_.WriteRound());
  world_.RunFor(kWait);
  const LogIndex last = Leader().log().Last();
  cluster_.Crash(names_[2]);
  for (const NodeName& name : {names_[0], names_[1]}) cluster_.RollBack(name, snapshots_[name]);
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(stamps_.WriteRound());
  for (const NodeName& name : {names_[0], names_[1]}) cluster_.Crash(name);
  for (const NodeName& name : {names_[0], names_[1]}) cluster_.Restart(name);
  ASSERT_TRUE(stamps_.WriteRound());
  world_.RunFor(7 * kWait);
  ASSERT_EQ(Leader().log().First() > last, trims);
  if (needs_third) cluster_.Crash(cluster_.LeaderOf(0).value());
  cluster_.Restart(names_[2]);
  world_.RunFor(kWait);
  ASSERT_TRUE(cluster_.fatal().empty()) << cluster_.fatal()[0];
  ASSERT_TRUE(cluster_.storage(names_[2])->shard()->Diverged());
  EXPECT_EQ(cluster_.storage(names_[2])->shard()->log().Last(), last);
  ASSERT_TRUE(cluster_.Recover(names_[2], kWait));
  world_.RunFor(kWait);
  EXPECT_EQ(stamps_.Read(0), 2);
}

INSTANTIATE_TEST_SUITE_P(Cases, OlderMajorityFarAhead,
                         ::testing::Combine(::testing::Bool(), ::testing::Bool(),
                                            ::testing::Bool()));

TEST_F(OlderVolumes, ThoseFromBeforeAForcedRecoveryNeverLearnItsTerm) {
  for (const NodeName& name : {names_[1], names_[2]}) cluster_.ReplaceDisk(name);
  ASSERT_TRUE(cluster_.Recover(names_[0], kWait));
  Repairs members(cluster_);
  for (const NodeName& name : {names_[1], names_[2]}) members.Begin(name);
  ASSERT_TRUE(world_.RunUntil([&] { return IsWhole(cluster_, 0); }, 6 * kWait));
  ASSERT_TRUE(stamps_.WriteRound());
  world_.RunFor(kWait);
  for (const NodeName& name : {names_[1], names_[2]}) cluster_.RollBack(name, snapshots_[name]);
  world_.RunFor(2 * kWait);
  ASSERT_TRUE(cluster_.fatal().empty()) << cluster_.fatal()[0];
  EXPECT_TRUE(Leader().Facts().stale_term);
  EXPECT_TRUE(cluster_.storage(names_[0])->shard()->Facts().diverged);
  ASSERT_TRUE(cluster_.Recover(names_[0], kWait));
  EXPECT_EQ(stamps_.Read(0), 2);
}

TEST_F(OlderVolumes, AReplicaThatMissedAForcedRecoveryDoesNotCatchUpFromTheLog) {
  cluster_.Crash(names_[1]);
  cluster_.Crash(names_[2]);
  ASSERT_TRUE(cluster_.Recover(names_[0], kWait));
  cluster_.Restart(names_[1]);
  v1::AdminRequest add;
  add.mutable_change_members()->set_name(names_[1]);
  add.mutable_change_members()->set_member(cluster_.storage(names_[1])->identity().member.value());
  ASSERT_TRUE(cluster_.AdminUntilOk(0, add, kWait));
  world_.RunFor(kWait);
  ASSERT_EQ(cluster_.fatal().size(), 1U);
  EXPECT_TRUE(cluster_.fatal()[0].starts_with(names_[1] + ": DATA_LOSS")) << cluster_.fatal()[0];
}

TEST_F(OlderVolumes, AShardFromBeforeAForcedRecoveryIsReportedAndCanBeRecovered) {
  cluster_.Crash(names_[1]);
  cluster_.Crash(names_[2]);
  ASSERT_TRUE(cluster_.Recover(names_[0], kWait));
  ASSERT_TRUE(stamps_.WriteRound());
  const Term recovered = Leader().state().applied_term();
  for (const NodeName& name : names_) cluster_.RollBack(name, snapshots_[name]);
  world_.RunFor(kWait);
  EXPECT_TRUE(Leader().Facts().stale_term);
  EXPECT_LT(Leader().state().applied_term(), recovered);
  ASSERT_TRUE(cluster_.Recover(cluster_.LeaderOf(0).value(), kWait));
  EXPECT_GT(Leader().state().applied_term(), recovered);
  EXPECT_EQ(stamps_.Read(0), 1);
  EXPECT_FALSE(Leader().Facts().stale_term);
}

}  // namespace
}  // namespace etalon::sim
