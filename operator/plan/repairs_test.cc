#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>

#include "operator/plan/testing/fixture.h"
#include "operator/plan/testing/situations.h"
#include "proto/wire.h"

namespace etalon::controller::testing {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// One shard whose storages report their integrity. Replica 0 leads.
class RepairsTest : public ::testing::Test {
 protected:
  RepairsTest() { Begin(3); }

  void Begin(std::uint32_t replicas) {
    f_ = Fixture::AtRest(1, replicas);
    for (std::uint32_t i = 0; i < replicas; ++i) f_.Info(0, i).mutable_integrity();
  }
  v1::Integrity& IntegrityOf(std::uint32_t replica) {
    return *f_.Info(0, replica).mutable_integrity();
  }
  v1::Integrity& Damage(std::uint32_t replica) {
    IntegrityOf(replica).set_state(v1::Integrity::DAMAGED);
    IntegrityOf(replica).set_cause("bad block");
    IntegrityOf(replica).set_damage_age_millis(60'000);
    return IntegrityOf(replica);
  }
  void LoseState(std::uint32_t replica) {
    Damage(replica).set_without_state(true);
    f_.Info(0, replica).set_formed(false);
    f_.Info(0, replica).clear_members();
  }
  void Exit(std::uint32_t replica) {
    f_.Kill(0, replica);
    f_.Storage(0, replica).process.disk_lost = true;
  }
  v1::Verification& Verified(std::uint64_t began_millis_ago = 0) {
    IntegrityOf(0).mutable_finished()->set_began_millis_ago(began_millis_ago);
    return *IntegrityOf(0).mutable_finished();
  }
  void FailRebuild(std::uint32_t replica, const Status& status, std::uint64_t millis_ago = 0) {
    v1::RebuildState& rebuild = *f_.Info(0, replica).mutable_rebuild();
    rebuild.set_phase(v1::RebuildState::FAILED);
    rebuild.set_ended_millis_ago(millis_ago);
    *rebuild.mutable_failure() = ToProto(status);
  }
  void RemoveLastMember() { f_.Info(0).mutable_members()->RemoveLast(); }
  void Reconcile(Duration then) {
    f_.seen.last = f_.Plan().report;
    f_.now += then;
  }
  // "True Reason: message"
  std::string Says(const char* type) const {
    const Condition condition = *f_.Plan().report.Find(type);
    return std::string(StatusName(condition.status)) + " " + condition.reason + ": " +
           condition.message;
  }
  // The replica that is asked to rebuild, if that is the only action.
  std::string Rebuilt() const {
    const PlanOutput plan = f_.Plan();
    const auto* rebuild =
        plan.actions.size() == 1 ? std::get_if<Rebuild>(&plan.actions.front()) : nullptr;
    return rebuild == nullptr ? "" : rebuild->replica;
  }
  auto Removes(std::uint32_t replica) const {
    return ElementsAre(AllOf(StartsWith("remove member"), HasSubstr(f_.Replica(0, replica))));
  }
  static auto Verifies() { return ElementsAre("verify orders-shard-0-0"); }

  Fixture f_;
};

TEST_F(RepairsTest, ASuspectReplicaIsOnlyReported) {
  EXPECT_THAT(Says("Damaged"), StartsWith("False"));
  IntegrityOf(1).set_state(v1::Integrity::SUSPECT);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Damaged"), StartsWith("Unknown Verifying: orders-shard-0-1"));
  EXPECT_THAT(Says("Ready"), StartsWith("False Waiting: orders-shard-0-1 is verifying"));
}

TEST_F(RepairsTest, ADamagedReplicaIsRemovedAndReplacedOnceTheLeaderIsVerified) {
  Damage(2);
  EXPECT_THAT(f_.Keys(), Verifies());
  EXPECT_THAT(Says("Damaged"),
              StartsWith("True Replacing: orders-shard-0-2 is damaged (bad block)"));
  EXPECT_THAT(Says("Ready"), StartsWith("False Waiting: orders-shard-0-2 is damaged"));
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));
  IntegrityOf(0).mutable_running();
  EXPECT_THAT(f_.Keys(), IsEmpty());
  IntegrityOf(0).clear_running();
  Verified();
  EXPECT_THAT(f_.Keys(), Removes(2));
  RemoveLastMember();
  EXPECT_THAT(f_.Keys(), ElementsAre("replace disk of orders-shard-0-2"));
  // A new or restarted leader has no such evidence.
  IntegrityOf(0).clear_finished();
  EXPECT_THAT(f_.Keys(), Verifies());
}

TEST_F(RepairsTest, OnlyACleanAndRecentVerificationFromAfterTheDamageCounts) {
  Damage(2);
  Verified(60'001);
  EXPECT_THAT(f_.Keys(), Verifies());
  Verified(59'999).set_damage("bad block");
  EXPECT_THAT(f_.Keys(), IsEmpty());
  Verified(59'999).set_ended_millis_ago(30'000);
  EXPECT_THAT(f_.Keys(), Verifies());
  Verified(59'999).clear_damage();
  EXPECT_THAT(f_.Keys(), Removes(2));
  Damage(2).set_damage_age_millis(7'200'000);
  Verified(3'600'000).set_ended_millis_ago(3'000'000);
  EXPECT_THAT(f_.Keys(), Verifies());
}

TEST_F(RepairsTest, CorruptVolumesOutlastARecoveryUntilTheSurvivorIsVerified) {
  for (const std::uint32_t replica : {1, 2}) {
    Exit(replica);
    RemoveLastMember();
  }
  Verified(1);
  EXPECT_THAT(f_.Keys(), Verifies());
  Reconcile(std::chrono::seconds(10));
  // The kubelet starts the containers again, which must not restart the wait.
  Fixture exited = f_;
  for (const std::uint32_t replica : {1, 2}) {
    f_.Storage(0, replica).process.disk_lost = false;
    f_.Storage(0, replica).process.state = ProcessState::kUp;
  }
  Reconcile(std::chrono::seconds(10));
  f_.seen.storages = exited.seen.storages;
  Verified(19'000);
  EXPECT_THAT(f_.Keys(),
              ElementsAre("replace disk of orders-shard-0-1", "replace disk of orders-shard-0-2"));
  Damage(0);
  FailRebuild(0, DataLoss("no copy"));
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Stalled"), HasSubstr("--salvage shard-0"));
}

TEST_F(RepairsTest, ANewerVoterVerifiesInPlaceOfALeaderOfVersion030) {
  f_.Info(0).clear_integrity();
  Damage(2);
  EXPECT_THAT(f_.Keys(), ElementsAre("verify orders-shard-0-1"));
  IntegrityOf(1).mutable_finished();
  EXPECT_THAT(f_.Keys(), Removes(2));
  f_.Info(0, 1).clear_integrity();
  EXPECT_THAT(f_.Keys(), Removes(2));
}

TEST_F(RepairsTest, AVolumeThatAUserHasDeletedNeedsNoVerification) {
  Exit(2);
  RemoveLastMember();
  f_.Storage(0, 2).process.disk_doomed = true;
  EXPECT_THAT(f_.Keys(), ElementsAre("replace disk of orders-shard-0-2"));
  EXPECT_THAT(Says("Damaged"), StartsWith("False"));
}

TEST_F(RepairsTest, AnInterruptedReplacementIsFinishedAlthoughTheStorageForgotItsDamage) {
  RemoveLastMember();
  f_.Storage(0, 2).process.disk_doomed = true;
  EXPECT_THAT(f_.Keys(), Verifies());
  Verified();
  EXPECT_THAT(f_.Keys(), ElementsAre("replace disk of orders-shard-0-2"));
}

TEST_F(RepairsTest, OneVoterIsReplacedAtATimeAndTheWorstFirst) {
  Damage(1);
  Damage(2).set_stuck(true);
  f_.Info(0).mutable_progress(2)->set_applied_index(1);
  Verified();
  EXPECT_THAT(f_.Keys(), Removes(2));
  f_.AddBlank(0, 2);
  f_.Info(0, 2).set_member(77);
  f_.Info(0).mutable_members(2)->set_learner(true);
  f_.Info(0).mutable_members(2)->set_member(f_.Info(0, 2).member());
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Damaged"), HasSubstr("waiting for orders-shard-0-2 to become a voter"));
  RemoveLastMember();
  EXPECT_THAT(f_.Keys(), ElementsAre(StartsWith("add learner")));
}

TEST_F(RepairsTest, ADamagedVoterStaysWhileTheQuorumNeedsIt) {
  Damage(2);
  Verified();
  f_.Info(0).mutable_progress(1)->set_recent(false);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  f_.Info(0).mutable_progress(1)->set_recent(true);
  f_.Info(0).set_last_index(100'000);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Ready"), HasSubstr("its quorum needs orders-shard-0-2"));
}

TEST_F(RepairsTest, ADivergedReplicaIsNeverReplaced) {
  Damage(2);
  f_.Info(0, 2).add_alerts()->set_code("DIVERGED");
  Verified();
  EXPECT_THAT(f_.Keys(), ::testing::Not(::testing::Contains(StartsWith("remove member"))));
}

TEST_F(RepairsTest, ADivergedReplicaThatCannotStartIsKeptUntilItsVolumeIsDeleted) {
  f_.Settings().mutable_shards(0)->add_diverged_replicas(f_.Replica(0, 2));
  f_.Settings().mutable_shards(0)->set_locked(true);
  Exit(2);
  Verified();
  EXPECT_THAT(f_.Keys(), ::testing::Not(::testing::Contains(StartsWith("remove member"))));
  RemoveLastMember();
  EXPECT_THAT(f_.Keys(), ::testing::Not(::testing::Contains(StartsWith("replace disk"))));
  EXPECT_THAT(Says("Damaged"), HasSubstr("because it has diverged"));
  f_.Storage(0, 2).process.disk_doomed = true;
  EXPECT_THAT(f_.Keys(), ::testing::Contains("replace disk of orders-shard-0-2"));
}

TEST_F(RepairsTest, ARemovedReplicaRejoinsIfTheLeaderTurnsOutToBeDamagedToo) {
  Damage(2);
  RemoveLastMember();
  IntegrityOf(0).set_state(v1::Integrity::SUSPECT);
  EXPECT_THAT(f_.Keys(), ElementsAre(StartsWith("add learner")));
}

TEST_F(RepairsTest, LeadershipDoesNotReturnToADeletedVolumeInTheLeaderZone) {
  f_.spec.leader_zone = f_.spec.zones[f_.Replica(0, 2)] = "a";
  f_.Settings().set_leader_zone("a");
  f_.Topology().mutable_shards(0)->mutable_replicas(2)->set_zone("a");
  ASSERT_THAT(f_.Keys(), ElementsAre(StartsWith("transfer")));
  f_.Storage(0, 2).process.disk_doomed = true;
  IntegrityOf(0).mutable_running();
  EXPECT_THAT(f_.Keys(), IsEmpty());
}

TEST_F(RepairsTest, ADamagedLeaderHandsOverToAnIntactVoter) {
  Damage(0);
  Damage(1);
  EXPECT_THAT(f_.Keys(), ElementsAre(AllOf(StartsWith("transfer"), HasSubstr("orders-shard-0-2"))));
  IntegrityOf(2).set_state(v1::Integrity::SUSPECT);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  IntegrityOf(2).set_state(v1::Integrity::INTACT);
  f_.Info(0).mutable_progress(2)->set_match_index(0);
  EXPECT_NE(Rebuilt(), "") << "it cannot catch up from a damaged leader";
}

TEST_F(RepairsTest, AnIntactVoterGetsTimeToCatchUpBeforeAnotherReplicaRebuilds) {
  Damage(0).set_damage_age_millis(29'000);
  Damage(1);
  f_.Info(0).mutable_progress(2)->set_match_index(0);
  EXPECT_THAT(f_.Keys(), IsEmpty()) << "the leader was damaged only just now";
  Damage(0);
  v1::RebuildState& rebuild = *f_.Info(0, 2).mutable_rebuild();
  rebuild.set_phase(v1::RebuildState::DONE);
  rebuild.set_ended_millis_ago(29'000);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Damaged"), HasSubstr("waiting for orders-shard-0-2 to be elected"));
  rebuild.set_ended_millis_ago(31'000);
  EXPECT_EQ(Rebuilt(), "orders-shard-0-1");
}

TEST_F(RepairsTest, WithoutAnIntactVoterOneReplicaAfterAnotherRebuilds) {
  Damage(0);
  Damage(1);
  LoseState(2);
  f_.Info(0).set_applied_index(f_.Info(0, 1).applied_index() + 1);
  EXPECT_EQ(Rebuilt(), "orders-shard-0-1") << "the leader keeps serving";
  f_.seen.failures[f_.Keys().at(0)].times = 1;
  EXPECT_EQ(Rebuilt(), "orders-shard-0-0") << "the first has rejected the request";
  f_.seen.failures.clear();
  f_.Info(0, 1).mutable_rebuild()->set_phase(v1::RebuildState::RUNNING);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Damaged"), AllOf(StartsWith("True NoSource"), HasSubstr("0-1 is rebuilding")));
  FailRebuild(1, DataLoss("no copy"));
  EXPECT_EQ(Rebuilt(), "orders-shard-0-0");
  FailRebuild(0, Unavailable(Reason::kNone, "a peer is down"), 29'000);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));
  FailRebuild(0, Unavailable(Reason::kNone, "a peer is down"), 31'000);
  EXPECT_EQ(Rebuilt(), "orders-shard-0-0");
}

TEST_F(RepairsTest, NoOtherReplicaRebuildsWhileOneSwitchesToItsRebuiltStore) {
  for (const std::uint32_t replica : {0, 1, 2}) Damage(replica);
  v1::InfoResponse& switching = f_.Info(0, 1);
  switching.Clear();
  switching.mutable_rebuild()->set_phase(v1::RebuildState::RUNNING);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Damaged"), HasSubstr("0-1 is rebuilding"));
}

TEST_F(RepairsTest, TheFollowerThatHasAppliedMostRebuildsFirstAndAgain) {
  for (const std::uint32_t replica : {0, 1, 2}) Damage(replica);
  f_.Info(0, 2).set_applied_index(f_.Info(0, 1).applied_index() + 1);
  EXPECT_EQ(Rebuilt(), "orders-shard-0-2");
  FailRebuild(0, DataLoss("no copy"), 700'000);
  FailRebuild(1, DataLoss("no copy"), 500'000);
  FailRebuild(2, DataLoss("no copy"), 500'000);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  FailRebuild(1, DataLoss("no copy"), 700'000);
  EXPECT_EQ(Rebuilt(), "orders-shard-0-1");
  f_.Info(0).mutable_rebuild()->set_phase(v1::RebuildState::RUNNING);
  EXPECT_THAT(Says("Available"), StartsWith("False Damaged"));
}

TEST_F(RepairsTest, IfNoReplicaHasABlockNothingIsDeletedAndTheUserIsCalled) {
  for (const std::uint32_t replica : {0, 1, 2}) {
    Damage(replica);
    FailRebuild(replica, DataLoss("no copy"), 59'000);
  }
  Verified();
  EXPECT_THAT(f_.Keys(), IsEmpty());
  for (const char* type : {"Stalled", "Damaged"}) {
    EXPECT_THAT(Says(type), AllOf(StartsWith("True Unrepairable"), HasSubstr("orders-shard-0-2"),
                                  HasSubstr("no copy"), HasSubstr("--salvage shard-0")));
  }
  EXPECT_THAT(Says("Ready"), StartsWith("False Unrepairable"));
  EXPECT_THAT(Says("Available"), AllOf(StartsWith("True"), HasSubstr("cannot read some records")));
  IntegrityOf(0).set_stuck(true);
  EXPECT_THAT(Says("Available"), StartsWith("False Damaged"));
  FailRebuild(1, Status(Code::kResourceExhausted, Reason::kDiskFull, "full"));
  EXPECT_THAT(Says("Stalled"), HasSubstr("orders-shard-0-1 has no space for a rebuilt store"));
}

// A member that is gone or far behind makes every attempt fail as if for a passing reason.
TEST_F(RepairsTest, RebuildsThatKeepFailingCallTheUser) {
  for (const std::uint32_t replica : {0, 1, 2}) {
    Damage(replica).set_damage_age_millis(299'000);
    FailRebuild(replica, Unavailable(Reason::kNone, "a peer does not respond"));
  }
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));
  for (const std::uint32_t replica : {0, 1, 2}) IntegrityOf(replica).set_damage_age_millis(301'000);
  EXPECT_THAT(Says("Stalled"), AllOf(StartsWith("True Unrepairable"), HasSubstr("does not respond"),
                                     HasSubstr("--salvage shard-0")));
}

TEST_F(RepairsTest, TheOnlyReplicaIsLeftAlone) {
  Begin(1);
  Damage(0);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Stalled"), AllOf(StartsWith("True"), HasSubstr("--salvage shard-0")));
  Exit(0);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Available"), HasSubstr("--salvage shard-0"));
}

TEST_F(RepairsTest, AClockThatJumpsDoesNotMakeAnOldVerificationCount) {
  Reconcile(std::chrono::seconds(5));
  Damage(2).set_damage_age_millis(60'000);
  Verified(7'000);
  EXPECT_THAT(f_.Keys(), Verifies()) << "it was intact 5 s ago";
  Reconcile(std::chrono::minutes(5));
  Verified(61'000);
  EXPECT_THAT(f_.Keys(), Verifies()) << "only the operator's clock has advanced";
  Verified(59'000);
  EXPECT_THAT(f_.Keys(), Removes(2));
}

TEST_F(RepairsTest, CorruptVolumesOfAMajorityCallTheUser) {
  for (const std::uint32_t replica : {0, 1, 2}) Exit(replica);
  const std::string stalled = Says("Stalled");
  EXPECT_THAT(stalled, StartsWith("True Unrepairable"));
  EXPECT_LT(stalled.find("backup create LOCATION --salvage shard-0"), stalled.find("abandon"));
  EXPECT_THAT(Says("Damaged"), StartsWith("True Unrepairable"));
}

TEST_F(RepairsTest, AShardThatLosesItsLeaderNamesTheReplicaToBringBack) {
  Exit(2);
  f_.Kill(0, 0);
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));
  for (const char* type : {"Damaged", "Available"}) {
    EXPECT_THAT(Says(type), ::testing::EndsWith("bring back orders-shard-0-0"));
  }
}

TEST_F(RepairsTest, StatelessReplicasAreNotTakenForEmptyOnes) {
  f_.Info(0).set_leader(false);
  for (const std::uint32_t replica : {0, 1, 2}) LoseState(replica);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Available"), StartsWith("False Damaged"));
  EXPECT_THAT(Says("Stalled"), AllOf(StartsWith("True Unrepairable"),
                                     ::testing::Not(HasSubstr("no volume has the data"))));
  f_.spec.abandon = {f_.Uid(0)};
  EXPECT_THAT(f_.Keys(), ::testing::Contains(StartsWith("create topology")));
}

TEST_F(RepairsTest, ARollingUpdateWaitsForTheRepair) {
  for (const std::uint32_t replica : {0, 1, 2}) f_.Storage(0, replica).process.outdated = true;
  Damage(1);
  Damage(2);
  EXPECT_THAT(f_.Keys(), Verifies());
  EXPECT_THAT(f_.Plan().report.waits,
              ::testing::Contains(::testing::Field(&Wait::what, HasSubstr("update is paused"))));
}

TEST_F(RepairsTest, TheReplicaThatStaysAloneIsVerifiedFirst) {
  f_.spec.replicas_per_shard = 1;
  EXPECT_THAT(f_.Keys(), Verifies());
  Verified();
  EXPECT_THAT(f_.Keys(), Removes(2));
}

TEST_F(RepairsTest, FewerReplicasWaitForTheRepairOfThoseThatStay) {
  f_.spec.replicas_per_shard = 1;
  for (const std::uint32_t replica : {0, 1, 2}) {
    Damage(replica);
    FailRebuild(replica, DataLoss("no copy"));
  }
  EXPECT_THAT(f_.Keys(), IsEmpty());
  // Replicas that have already left may have the only good copy of a block.
  Begin(3);
  f_.spec.replicas_per_shard = 1;
  f_.Info(0).mutable_members()->DeleteSubrange(1, 2);
  f_.Topology().mutable_shards(0)->mutable_replicas()->DeleteSubrange(1, 2);
  IntegrityOf(0).set_state(v1::Integrity::SUSPECT);
  EXPECT_THAT(f_.Keys(), IsEmpty());
  IntegrityOf(0).set_state(v1::Integrity::INTACT);
  Damage(2);
  EXPECT_THAT(f_.Keys(), ElementsAre("stop storage orders-shard-0-1", "verify orders-shard-0-0"));
  Verified();
  EXPECT_THAT(f_.Keys(),
              ElementsAre("stop storage orders-shard-0-1", "stop storage orders-shard-0-2"));
}

TEST_F(RepairsTest, ASplitWaitsForAnIntactSource) {
  f_ = Grown(1, [](Fixture&) {});
  ASSERT_THAT(f_.Keys(), ElementsAre(StartsWith("split")));
  IntegrityOf(0).set_state(v1::Integrity::SUSPECT);
  EXPECT_THAT(f_.Keys(), IsEmpty());
}

TEST_F(RepairsTest, AFollowerWithoutSpaceForASnapshotIsEmptiedIfTheShardThenFits) {
  v1::InfoResponse& follower = f_.Info(0, 2);
  follower.set_free_bytes(400);
  follower.set_store_bytes(600);
  follower.set_log_bytes(0);
  f_.Info(0).add_alerts()->set_code("SNAPSHOT_BLOCKED");
  (*follower.mutable_gauges())["snapshot_needed_bytes"] = 1001;
  Reconcile(std::chrono::minutes(1));
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Stalled"), StartsWith("True DiskFull"));
  (*follower.mutable_gauges())["snapshot_needed_bytes"] = 1000;
  EXPECT_THAT(f_.Keys(), IsEmpty());
  EXPECT_THAT(Says("Stalled"), StartsWith("False"));
  EXPECT_THAT(Says("Ready"), StartsWith("False Waiting: orders-shard-0-2 has no space"));
  EXPECT_THAT(Says("Damaged"), StartsWith("False"));
  Reconcile(std::chrono::minutes(1));
  EXPECT_THAT(f_.Keys(), Verifies());
  Verified();
  EXPECT_THAT(f_.Keys(), Removes(2));
  RemoveLastMember();
  EXPECT_TRUE(std::get<ReplaceDisk>(f_.Plan().actions.at(0)).frees_space);
}

}  // namespace
}  // namespace etalon::controller::testing
