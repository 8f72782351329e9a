#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "operator/plan/testing/fixture.h"

namespace etalon::controller::testing {
namespace {

// Each string has the nodes of one shard's replicas, the leader's first.
Fixture PlacedOn(const std::vector<std::string>& shards) {
  Fixture f = Fixture::AtRest(static_cast<std::uint32_t>(shards.size()), 3);
  f.seen.usable_nodes.emplace();
  for (std::uint32_t shard = 0; shard < shards.size(); ++shard) {
    for (std::uint32_t i = 0; i < 3; ++i) {
      Host& host = f.Storage(shard, i).process.host;
      host.name = shards[shard].substr(i, 1);
      host.usable = true;
    }
  }
  return f;
}

// The nodes that get a leader.
std::string LeaderTargets(const Fixture& f) {
  std::string nodes;
  for (const Action& action : f.Plan().actions) {
    if (const auto* transfer = std::get_if<TransferLeader>(&action))
      nodes += f.seen.storages.value().at(transfer->to).process.host.name;
  }
  return nodes;
}

TEST(BalanceLeaders, StopsAtADifferenceOfOne) {
  EXPECT_EQ(LeaderTargets(PlacedOn({"abc", "abc", "abc"})), "bc");
  EXPECT_EQ(LeaderTargets(PlacedOn({"abc", "abc", "bac", "cab"})), "");
  EXPECT_EQ(LeaderTargets(PlacedOn({"abc"})), "");
}

TEST(BalanceLeaders, MakesRoomOnANodeInBetween) {
  EXPECT_EQ(LeaderTargets(PlacedOn({"abc", "abc", "bad", "cab"})), "db");
}

TEST(BalanceLeaders, ChoosesOnlyReplicasThatAreFitToLead) {
  Fixture f = PlacedOn({"abc", "abc"});
  f.Storage(0, 1).process.host.usable = f.Storage(1, 1).process.host.usable = false;
  EXPECT_EQ(LeaderTargets(f), "c");
  f.Info(0).mutable_progress(2)->set_match_index(0);
  f.Info(1).mutable_progress(2)->set_match_index(0);
  EXPECT_EQ(LeaderTargets(f), "");
}

TEST(BalanceLeaders, DoesNotInsistOnAReplicaThatHasNotKeptItsLeadership) {
  Fixture f = PlacedOn({"abb", "aaa"});
  f.Storage(0, 2).process.host.usable = false;
  const auto after = [&f](Duration time) {
    f.seen.last = f.Plan().report;
    f.now += time;
    return LeaderTargets(f);
  };
  EXPECT_EQ(after(std::chrono::seconds(1)), "b");
  EXPECT_EQ(after(std::chrono::seconds(5)), "");
  EXPECT_EQ(after(std::chrono::minutes(10)), "");
  EXPECT_EQ(after(std::chrono::seconds(1)), "b");
  ASSERT_EQ(after(std::chrono::seconds(5)), "");
  f.Storage(0, 1).process.instance = "a new pod";
  EXPECT_EQ(LeaderTargets(f), "b");
}

TEST(BalanceLeaders, WaitsWhileBucketsMove) {
  Fixture f = PlacedOn({"abc", "abc"});
  f.Info(1).add_transfers();
  EXPECT_EQ(LeaderTargets(f), "");
}

}  // namespace
}  // namespace etalon::controller::testing
