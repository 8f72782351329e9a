// The scenario `nodes` checks whole replacements. These are the rules that it does not reach.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "operator/plan/testing/fixture.h"

namespace etalon::controller::testing {
namespace {

// Replica n of each shard is on node n, in zone n. Replica 2 of each has been lost for an hour.
class LostReplicasTest : public ::testing::Test {
 protected:
  LostReplicasTest() { Begin(1); }

  void Begin(std::uint32_t shards) {
    f_ = Fixture::AtRest(shards, 3);
    f_.spec.replace_lost_replicas.emplace();
    f_.seen.usable_nodes = {{{"0", 1}, {"1", 1}, {"2", 1}}};
    for (std::uint32_t shard = 0; shard < shards; ++shard) {
      for (std::uint32_t i = 0; i < 3; ++i) {
        Host& host = f_.Storage(shard, i).process.host;
        host.name = host.zone = std::to_string(i);
        host.usable = i != 2;
      }
      f_.Silence(shard, 2);
      f_.Storage(shard, 2).process.host.down_for = std::chrono::hours(1);
      f_.Info(shard).mutable_progress(2)->set_recent(false);
      f_.Info(shard).mutable_progress(2)->set_lag_millis(3'600'000);
    }
  }
  auto Removals() const {
    return std::ranges::count_if(
        f_.Keys(), [](const std::string& key) { return key.starts_with("remove member"); });
  }
  void ExpectKept(const std::string& stalled) const {
    EXPECT_THAT(f_.Keys(), ::testing::IsEmpty());
    const Condition condition = *f_.Plan().report.Find("Stalled");
    EXPECT_EQ(condition.status == ConditionStatus::kTrue, !stalled.empty());
    EXPECT_THAT(condition.message, ::testing::HasSubstr(stalled));
  }

  Fixture f_;
};

TEST_F(LostReplicasTest, BothWitnessesMustHaveWaited) {
  ASSERT_EQ(Removals(), 1);
  f_.Info(0).mutable_progress(2)->set_lag_millis(1'799'000);
  ExpectKept("");
  Begin(1);
  f_.Storage(0, 2).process.host.down_for = std::chrono::seconds(1799);
  ExpectKept("");
  f_.Storage(0, 2).process.host.gone = true;
  EXPECT_EQ(Removals(), 1);
}

TEST_F(LostReplicasTest, WithoutTheOptionOrWhilePausedItOnlyNamesTheCommands) {
  f_.spec.paused = true;
  ExpectKept("kubectl delete pvc data-orders-shard-0-2");
  f_.spec.paused = false;
  f_.spec.replace_lost_replicas.reset();
  ExpectKept("kubectl delete node 2");
}

TEST_F(LostReplicasTest, TheOtherVotersMustBeCaughtUpAndIntact) {
  f_.Info(0).mutable_progress(1)->set_match_index(0);
  ExpectKept("orders-shard-0-1 is not a healthy voter");
  Begin(1);
  f_.Info(0, 1).mutable_integrity()->set_state(v1::Integrity::SUSPECT);
  ExpectKept("orders-shard-0-1 is not a healthy voter");
}

TEST_F(LostReplicasTest, ItsZoneMustHaveAFreeNode) {
  f_.seen.usable_nodes = {{{"0", 5}, {"1", 5}}};
  ExpectKept("in zone 2 already has a replica of shard-0: add a node");
  f_.Storage(0, 2).process.host.zone = "1";
  EXPECT_EQ(Removals(), 1);
  f_.seen.usable_nodes = {{{"0", 5}, {"1", 1}}};
  ExpectKept("in zone 1");
}

TEST_F(LostReplicasTest, ADivergedReplicaIsKept) {
  f_.Settings().mutable_shards(0)->add_diverged_replicas(f_.Replica(0, 2));
  f_.Settings().mutable_shards(0)->set_locked(true);
  EXPECT_EQ(Removals(), 0);
}

TEST_F(LostReplicasTest, TwoShardsCopyAtATime) {
  Begin(4);
  EXPECT_EQ(Removals(), 2);
  f_.Info(3).mutable_members()->RemoveLast();
  EXPECT_EQ(Removals(), 1);
  EXPECT_THAT(f_.Keys(), ::testing::Contains("replace disk of orders-shard-3-2"));
}

}  // namespace
}  // namespace etalon::controller::testing
