#include <gmock/gmock.h>

#include <cstdint>
#include <string>
#include <vector>

#include "storage/node/reads/page_budget.h"
#include "storage/node/testing/expiry_world.h"

namespace etalon::storage {
namespace {

class ScanExpiryTest : public ::testing::Test {
 protected:
  v1::ScanResult Page(const v1::ScanArgs& args, std::uint64_t value = 1) {
    return w_.Fetch<v1::ScanResult>(testing::ScanCall(value, args));
  }
  // The records of all pages as "key=value@expiry".
  std::vector<std::string> All(v1::ScanArgs args, int* pages) {
    std::vector<std::string> records;
    for (std::uint64_t value = 1; ++*pages < 100;) {
      const v1::ScanResult page = Page(args, value);
      for (const v1::Record& record : page.records()) {
        records.push_back(record.key() + "=" + record.value() + "@" +
                          std::to_string(record.expires_at_millis()));
      }
      if (page.has_next() ? page.next().done() : page.cursor().empty()) break;
      args.set_cursor(page.cursor());
      if (!page.has_next()) continue;
      args.set_position(page.next().position());
      value = page.next().routing_value();
    }
    return records;
  }

  testing::ExpiryWorld w_;
};

TEST_F(ScanExpiryTest, EveryKindOfScanSkipsABoundedNumberOfExpiredRecords) {
  w_.Fill(1, 2 * PageBudget::kMaxExpired + 1, 100);
  w_.Write({testing::buckets::PutCall(1, "a", ""), testing::PutUntil(1, "z", 200)});
  w_.SetWall(100);
  for (int kind = 0; kind < 6; ++kind) {
    v1::ScanArgs args;
    args.set_stateless(kind == 1 || kind == 3);
    args.set_whole_bucket(kind == 2 || kind == 3);
    if (kind >= 4) args.set_position("");
    if (kind == 5) args.set_end_place(std::uint64_t{4} << 32U);
    int pages = 0;
    EXPECT_THAT(All(args, &pages), ::testing::ElementsAre("a=@0", "z=v@1000200")) << kind;
    EXPECT_GE(pages, 3) << kind;
  }
}

TEST_F(ScanExpiryTest, ASnapshotScanShowsTheTimeOfItsFirstPage) {
  w_.Write({testing::PutUntil(1, "a", 200), testing::PutUntil(1, "b", 200),
            testing::PutUntil(1, "c", 100), testing::PutUntil(1, "d", 200)});
  w_.SetWall(100);
  v1::ScanArgs args;
  args.set_limit(1);
  args.set_cursor(Page(args).cursor());
  w_.LogWall(300);
  args.set_limit(10);
  EXPECT_THAT(testing::KeysOf(Page(args)), ::testing::ElementsAre("b", "d"));
}

TEST_F(ScanExpiryTest, ASpanEndsWhereTheSettledTimeChanges) {
  w_.Write({testing::PutUntil(2, "frozen", 100), testing::PutUntil(3, "expired", 100)});
  w_.Freeze(2);
  w_.LogWall(100);
  v1::ScanArgs args;
  args.set_position("");
  args.set_end_place(std::uint64_t{4} << 32U);
  EXPECT_EQ(Page(args, 0).next().routing_value(), 2U);
  v1::Call call = testing::ScanCall(2, args);
  EXPECT_EQ(w_.Ask(call), "no answer");
  call.set_mode(v1::MODE_RO);
  EXPECT_THAT(testing::KeysOf(w_.Fetch<v1::ScanResult>(call)), ::testing::ElementsAre("frozen"));
}

TEST_F(ScanExpiryTest, ARecordOfAnUnknownSpaceIsReturnedOnlyWithItsTopology) {
  w_.shard.store.map[store::DataKey(RoutingValue(1), testing::buckets::kBuckets, SpaceId(3), "k")] =
      store::EncodeExpiringValue({"v", 0});
  v1::ScanArgs args;
  args.set_whole_bucket(true);
  EXPECT_EQ(w_.Ask(testing::ScanCall(1, args)), "STALE_TOPOLOGY");
  v1::Topology topology = w_.State().topology();
  topology.set_version(2);
  v1::Space& space = *topology.add_spaces();
  space.set_name("logins");
  space.set_number(3);
  space.set_default_ttl_millis(0);
  w_.Control(testing::buckets::TopologyCommand(topology));
  int pages = 0;
  EXPECT_THAT(All(args, &pages), ::testing::ElementsAre("k=v@0"));
}

}  // namespace
}  // namespace etalon::storage
