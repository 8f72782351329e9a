#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <variant>

#include "operator/plan/testing/fixture.h"

namespace etalon::controller::testing {
namespace {

// An update is due, and the replicas from `voters` on were lost and removed.
Fixture UpdatingWithVoters(std::uint32_t voters, std::uint32_t replicas) {
  Fixture f = Fixture::AtRest(1, replicas);
  for (std::uint32_t i = 0; i < voters; ++i) f.Storage(0, i).process.outdated = true;
  for (std::uint32_t i = voters; i < replicas; ++i) {
    f.Info(0).mutable_members()->RemoveLast();
    f.Kill(0, i);
    f.Storage(0, i).process.restart_at = SteadyTime::max();
  }
  return f;
}

TEST(KeepQuorums, AnUpdateWaitsIfItWouldStopAReplicatedShard) {
  for (const Fixture& f :
       {UpdatingWithVoters(1, 3), UpdatingWithVoters(2, 3), UpdatingWithVoters(2, 5)}) {
    EXPECT_THAT(f.Keys(), ::testing::IsEmpty());
    EXPECT_THAT(f.Plan().report.Find("Ready")->message,
                ::testing::HasSubstr("shard-0 would have no quorum"));
  }
}

TEST(KeepQuorums, AnUpdateContinuesIfAQuorumRemainsOrTheShardIsNotReplicated) {
  for (const Fixture& f :
       {UpdatingWithVoters(1, 1), UpdatingWithVoters(3, 3), UpdatingWithVoters(3, 5)}) {
    EXPECT_THAT(f.Keys(), ::testing::ElementsAre(::testing::StartsWith("restart storage")));
  }
}

// A leader of version 0.3.0 reports such a replica as responding, because it requests votes.
TEST(KeepQuorums, AnUpdateWaitsUntilTheLeaderHasReachedTheRestartedReplica) {
  for (const std::uint32_t replicas : {3U, 5U}) {
    Fixture f = Fixture::AtRest(2, replicas);
    f.Storage(0, 2).process.outdated = true;
    f.Storage(1, 2).process.outdated = true;
    ASSERT_THAT(f.Keys(), ::testing::ElementsAre("restart storage orders-shard-0-2"));
    f.Info(0, 1).clear_leader_name();
    EXPECT_THAT(f.Keys(), ::testing::IsEmpty());
    EXPECT_THAT(f.Plan().report.Find("Ready")->message,
                ::testing::HasSubstr("orders-shard-0-1 has not been reached by its leader"));
  }
}

TEST(KeepQuorums, NoActionReliesOnAVoterThatKnowsNoLeader) {
  Fixture f = Fixture::AtRest(1, 3);
  f.Silence(0, 2);
  f.Storage(0, 2).process.outdated = true;
  ASSERT_THAT(f.Keys(), ::testing::ElementsAre("restart storage orders-shard-0-2"));
  f.Info(0, 1).clear_leader_name();
  EXPECT_THAT(f.Keys(), ::testing::IsEmpty());
}

TEST(KeepQuorums, NoActionReliesOnAVoterThatHasJustEnded) {
  Fixture f = Fixture::AtRest(1, 3);
  f.Kill(0, 1);
  f.Storage(0, 1).process.restart_at = SteadyTime::max();
  Fixture removal = f;
  removal.spec.replicas_per_shard = 1;
  Fixture promotion = f;
  promotion.Info(0).mutable_members(1)->set_learner(true);
  promotion.Info(0).mutable_members(2)->set_learner(true);
  Fixture restart = f;
  restart.Silence(0, 2);
  restart.Storage(0, 2).process.outdated = true;
  for (const Fixture* one : {&removal, &promotion, &restart}) {
    EXPECT_THAT(one->Keys(), ::testing::IsEmpty());
    EXPECT_THAT(one->Plan().report.Find("Ready")->message,
                ::testing::HasSubstr("would have no quorum"));
  }
}

TEST(KeepQuorums, AnUpdateWaitsForTheRemovalOfReplicas) {
  Fixture f = UpdatingWithVoters(3, 3);
  f.spec.replicas_per_shard = 1;
  const PlanOutput plan = f.Plan();
  ASSERT_EQ(plan.actions.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<ChangeMember>(plan.actions.front()));
}

TEST(KeepQuorums, ARemovalDependsOnTheOtherVoters) {
  Fixture f = Fixture::AtRest(1, 3);
  f.spec.replicas_per_shard = 1;
  const auto& members = f.Info(0).members();
  EXPECT_THAT(std::get<ChangeMember>(f.Plan().actions.at(0)).other_voters,
              ::testing::ElementsAre(MemberId(members[0].member()), MemberId(members[1].member())));
}

}  // namespace
}  // namespace etalon::controller::testing
