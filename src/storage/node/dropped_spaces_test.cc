// What one replica does with closed and dropped spaces.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "engine/bucket/topology_rules.h"
#include "placement/bucket_digest.h"
#include "storage/node/expiry_sweeper.h"
#include "storage/node/testing/expiry_world.h"

namespace etalon::storage {
namespace {

namespace buckets = testing::buckets;

// Its collection has no space with a TTL.
class DroppedSpacesTest : public ::testing::Test {
 protected:
  void Edit(const std::function<void(v1::Topology&)>& edit) {
    v1::Topology topology = w_.State().topology();
    topology.set_version(topology.version() + 1);
    edit(topology);
    w_.Control(buckets::TopologyCommand(topology));
  }
  void CloseOrders(bool closed = true) {
    Edit([closed](v1::Topology& topology) { topology.mutable_spaces(0)->set_closed(closed); });
  }
  static void Drop(v1::Topology& topology, v1::DroppedSpace::State state) {
    if (topology.dropped_spaces().empty()) {
      topology.mutable_spaces()->DeleteSubrange(0, 1);
      topology.add_dropped_spaces()->set_name("orders");
      topology.mutable_dropped_spaces(0)->set_number(1);
    }
    topology.mutable_dropped_spaces(0)->set_state(state);
  }
  void DropOrders(v1::DroppedSpace::State state) {
    Edit([state](v1::Topology& topology) { Drop(topology, state); });
  }
  static void AddOrders(v1::Topology& topology) {
    v1::Space& space = *topology.add_spaces();
    space.set_name("orders");
    space.set_number(3);
  }
  void Put(const std::string& space, std::uint64_t value, const std::string& key) {
    v1::Change change;
    change.set_space(space);
    change.set_key(key);
    change.set_put("v");
    w_.Write({testing::MutateOne(value, change)});
  }
  // Lets the purger work for a long time, and returns the number of records that are still stored.
  std::size_t Purge(bool applies = true) {
    for (int i = 0; i < 30; ++i) {
      w_.now += ExpirySweeper::kMaxPause;
      purger_.OnTick();
      w_.Settle();
      for (auto& [control, done] : std::exchange(w_.controls, {})) {
        done(applies ? w_.shard.Do(control) : OkStatus());
      }
    }
    std::size_t records = 0;
    for (const auto& [key, value] : w_.shard.store.map) {
      if (store::DataRange().Contains(key)) ++records;
    }
    return records;
  }

  testing::ExpiryWorld w_{buckets::KeyedForm()};
  BackgroundBudget budget_{w_.clock(), 1};
  ExpirySweeper purger_{ExpirySweeper::Goal::kDroppedSpaces, w_.parts(),
                        [](RoutingValue) { return UnixTime(); }, w_.stats, budget_};
};

TEST_F(DroppedSpacesTest, AClosedSpaceRejectsCallsAndKeepsItsRecords) {
  Put("orders", 1, "a");
  Put("accounts", 1, "b");
  CloseOrders();
  v1::ScanArgs named;
  named.set_space("orders");
  for (const v1::Call& call : {testing::GetCall(1, "a"), buckets::DeleteCall(1, "a"),
                               testing::ScanCall(1, named), testing::Stored("list")}) {
    const std::uint64_t id = w_.Send(call);
    w_.RunAll();
    EXPECT_EQ(w_.OutcomeOf(id), call.function() == "t.list" ? "FUNCTION_FAILED" : "UNKNOWN_SPACE");
    EXPECT_THAT(w_.StatusOf(id).message(), ::testing::HasSubstr("is closed")) << call.function();
  }
  const auto keys = [this] {
    return testing::KeysOf(w_.Fetch<v1::ScanResult>(testing::ScanCall(1, {})));
  };
  EXPECT_THAT(keys(), ::testing::ElementsAre("b"));
  EXPECT_EQ(Purge(), 2U);
  CloseOrders(false);
  EXPECT_THAT(keys(), ::testing::ElementsAre("a", "b"));
}

TEST_F(DroppedSpacesTest, ARetryOfAnAppliedWriteStillSucceedsOrGoesToTheOwner) {
  const v1::Call put = buckets::WithId(buckets::PutCall(1, "a", "v"), 7, 1);
  ASSERT_TRUE(w_.Do(put).status.ok());
  CloseOrders();
  EXPECT_EQ(w_.Do(put).status.ToString(), "OK");
  EXPECT_EQ(w_.Ask(buckets::WithId(put, 7, 2)), "UNKNOWN_SPACE");
  w_.MoveAway(2);
  EXPECT_EQ(w_.Ask(buckets::WithId(buckets::PutCall(2, "a", "v"), 7, 3)), "WRONG_BUCKET");
}

TEST_F(DroppedSpacesTest, AnOpenScanDoesNotEndAsIfItWereComplete) {
  for (const char* key : {"a", "b"}) Put("orders", 1, key);
  v1::ScanArgs args;
  args.set_space("orders");
  args.set_limit(1);
  args.set_cursor(w_.Fetch<v1::ScanResult>(testing::ScanCall(1, args)).cursor());
  args.clear_space();
  CloseOrders();
  EXPECT_EQ(w_.Ask(testing::ScanCall(1, args)), "SCAN_RESTARTED");
}

TEST_F(DroppedSpacesTest, AFunctionIsNotAppliedOnTopOfOneThatTheClosingRejected) {
  w_.Deploy(R"lua(return {
    both = etalon.read_write(function(tx) tx.space.orders:put("k", "v") tx.space.accounts:put("k", "v") end),
    read = etalon.read_write(function(tx) return tx.space.accounts:get("k") or "absent" end),
  })lua");
  const std::uint64_t first = w_.Send(testing::Stored("both"));
  const std::uint64_t second = w_.Send(testing::Stored("read"));
  w_.Settle();
  CloseOrders();
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(first), "UNKNOWN_SPACE");
  EXPECT_EQ(w_.OutcomeOf(second), R"("absent")");
}

TEST_F(DroppedSpacesTest, ANewSpaceShowsNothingOfItsNamesakeEvenThroughASlowFunction) {
  ASSERT_EQ(w_.Ask(testing::Stored("add")), "1");
  const std::uint64_t slow = w_.Send(testing::Stored("add"));
  w_.Settle();
  DropOrders(v1::DroppedSpace::PURGING);
  Edit(AddOrders);
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(slow), "1");
  const auto page =
      w_.Fetch<v1::ScanResult>(buckets::By(buckets::kPlumless, testing::ScanCall(0, {})));
  EXPECT_EQ(page.records_size(), 1);
}

TEST_F(DroppedSpacesTest, ThePurgeReportsExactlyTheBucketsThatItHasFoundEmpty) {
  for (std::uint64_t value = 0; value < buckets::kBuckets; ++value) {
    for (const char* space : {"orders", "accounts"}) Put(space, value, "k");
  }
  DropOrders(v1::DroppedSpace::HIDDEN);
  EXPECT_EQ(Purge(), 2 * buckets::kBuckets);
  const TransferId id = w_.Open(1);
  DropOrders(v1::DroppedSpace::PURGING);
  EXPECT_EQ(Purge(/*applies=*/false), 2 * buckets::kBuckets);
  EXPECT_EQ(purger_.purged_digest(), std::nullopt);

  const std::uint64_t all = placement::DigestOfAllBuckets(buckets::kBuckets);
  EXPECT_EQ(Purge(), buckets::kBuckets + 1);
  EXPECT_EQ(purger_.purged_digest(), all - placement::BucketDigest({0, 1}, buckets::kBuckets));
  w_.Control(buckets::StepCommand(v1::TransferStep::ABORT, id));
  purger_.OnRow(1, w_.State().FindRow(1));
  EXPECT_EQ(purger_.purged_digest(), std::nullopt);
  EXPECT_EQ(Purge(), buckets::kBuckets);
  EXPECT_EQ(purger_.purged_digest(), all);

  Edit([](v1::Topology& topology) {
    topology.clear_spaces();
    topology.add_dropped_spaces()->set_number(2);
    topology.mutable_dropped_spaces(1)->set_state(v1::DroppedSpace::PURGING);
  });
  EXPECT_EQ(purger_.purged_digest(), std::nullopt) << "it is about other spaces";
  EXPECT_EQ(Purge(), 0U);
}

TEST_F(DroppedSpacesTest, NoTopologyUndoesADropOrReusesItsNumber) {
  const v1::Topology before = w_.State().topology();
  DropOrders(v1::DroppedSpace::HIDDEN);
  EXPECT_EQ(bucket::CheckTopologyFormat(w_.State().topology(), kMutateFormat).reason(),
            Reason::kFormatTooOld);
  const auto check = [this](const std::function<void(v1::Topology&)>& edit) {
    v1::Topology topology = w_.State().topology();
    edit(topology);
    topology.set_version(100);
    return bucket::CheckTopologyChange(w_.State().topology(), topology).ToString();
  };
  using ::testing::HasSubstr;
  EXPECT_THAT(check([&](v1::Topology& next) { next = before; }), HasSubstr("cannot be undone"));
  EXPECT_THAT(check([](v1::Topology& next) { next.clear_spaces(); }), HasSubstr("must keep"));
  EXPECT_THAT(check(AddOrders), HasSubstr("is not free"));
  DropOrders(v1::DroppedSpace::PURGING);
  EXPECT_EQ(check(AddOrders), "OK");
  EXPECT_THAT(check([&](v1::Topology& next) { *next.add_spaces() = before.spaces(0); }),
              HasSubstr("that no other space has"));
  EXPECT_THAT(check([](v1::Topology& next) { Drop(next, v1::DroppedSpace::HIDDEN); }),
              HasSubstr("cannot be undone"));
}

}  // namespace
}  // namespace etalon::storage
