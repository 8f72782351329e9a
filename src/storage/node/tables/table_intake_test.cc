#include "storage/node/tables/table_intake.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "engine/bucket/testing/shard.h"
#include "engine/store/testing/wrapped_store.h"
#include "env/sim/world.h"

namespace etalon::storage {
namespace {

TEST(TableIntakeTest, AFollowerPullsAtTheSumOfTheRatesOfAllSources) {
  sim::SimWorld world(1);
  Env env = world.AddNode("leader");
  world.AddNode("follower");
  std::map<std::uint64_t, std::uint64_t> rates;
  world.SetReceiver("follower", [&rates](const NodeName&, Lane, const std::string& bytes) {
    v1::NodeMessage request;
    ASSERT_TRUE(request.ParseFromString(bytes));
    rates[request.table().id()] = request.table().rate();
  });
  const transfer::TableOptions options;
  BackgroundBudget budget(env.clock, 1);
  const TableContext context{env, options, CollectionId(1), budget};
  TableFiles files(context);
  TableFetcher fetcher(context, nullptr);
  TableIntake intake(context, "leader", files, fetcher);
  const auto add = [&](std::uint64_t id, ShardUid source, std::uint64_t rate) {
    v1::TableFile table;
    table.set_id(id);
    files.Add(table);
    intake.Add({source, Term(1), LogIndex(id)}, table, rate, "source", [](bool /*ready*/) {});
  };
  add(1, ShardUid(7), 100);
  add(2, ShardUid(7), 120);
  add(3, ShardUid(8), 30);
  add(4, ShardUid(8), 0);

  const bucket::testing::Shard shard(bucket::testing::kB);
  store::WrappedStore store(nullptr);
  IngestOrder order(*shard.sm, store, [] {});
  EXPECT_TRUE(intake.Advance({{"follower", true, true}}, order).empty());
  world.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(rates, (std::map<std::uint64_t, std::uint64_t>{{1, 150}, {2, 150}, {3, 150}, {4, 0}}));
}

}  // namespace
}  // namespace etalon::storage
