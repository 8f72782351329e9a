#include "storage/node/tables/ingest_order.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "engine/bucket/testing/shard.h"
#include "engine/store/testing/wrapped_store.h"

namespace etalon::storage {
namespace {

class IngestOrderTest : public ::testing::Test {
 protected:
  // The test completes its checkpoints and ingestions.
  struct ManualStore final : store::WrappedStore {
    ManualStore() : WrappedStore(nullptr) {}
    void Checkpoint(Done done) override { checkpoints.push_back(std::move(done)); }
    void AwaitTables(UniqueFunction<void()> done) override { tables.push_back(std::move(done)); }
    Status Health() const override { return health; }

    std::deque<Done> checkpoints;
    std::deque<UniqueFunction<void()>> tables;
    Status health;
  };

  static TransferId Id(std::uint32_t number) {
    return {bucket::testing::kA, Term(1), LogIndex(number)};
  }
  // The chunks have only the fields that decide the order.
  static v1::Control Records(std::uint32_t transfer, bool last = false) {
    return bucket::testing::ChunkCutter(Id(transfer)).Cut({}, last);
  }
  static v1::Control Table(std::uint32_t transfer) {
    v1::TableFile file;
    file.set_size(100);
    v1::Control control = Records(transfer);
    control.mutable_chunk()->set_table(true);
    control.mutable_chunk()->set_payload(file.SerializeAsString());
    return control;
  }

  // Valid until the next call.
  std::vector<consensus::Entry> Entries(const std::vector<v1::Control>& controls) {
    bytes_.clear();
    for (const auto& control : controls)
      bytes_.push_back(shard_.Entry(control).SerializeAsString());
    return shard_.Entries(bytes_);
  }
  std::uint64_t Apply(const v1::Control& control) {
    const auto group = Entries({control});
    (void)shard_.Do(control);
    return order_.OnApplied(group);
  }
  void Receive(std::uint32_t transfer) {
    Apply(bucket::testing::ReceivingCommand(Id(transfer), 0, {{transfer, 1}}));
  }
  bool Delays(const v1::Control& control) {
    UniqueFunction<void()> resume = [this] { ++resumed_; };
    return order_.Delay(Entries({control}), resume);
  }

  bucket::testing::Shard shard_{bucket::testing::kB};
  ManualStore store_;
  IngestOrder order_{*shard_.sm, store_, [] {}};
  std::vector<std::string> bytes_;
  int resumed_ = 0;
};

TEST_F(IngestOrderTest, AChunkThatMayWaitIsAGroupOfItsOwn) {
  EXPECT_EQ(IngestOrder::GroupSize(Entries({Records(1), Records(1)})), 2U);
  for (const v1::Control& chunk : {Table(1), Records(1, /*last=*/true)}) {
    EXPECT_EQ(IngestOrder::GroupSize(Entries({Records(1), Records(1), chunk})), 2U);
    EXPECT_EQ(IngestOrder::GroupSize(Entries({chunk, Records(1)})), 1U);
  }
}

TEST_F(IngestOrderTest, ATableWaitsForACheckpointThatBeganAfterReceiving) {
  Receive(1);
  EXPECT_FALSE(order_.PrepareForTable(Id(1)));
  Receive(2);
  EXPECT_FALSE(Delays(Records(2)));
  EXPECT_TRUE(Delays(Table(2)));
  ASSERT_EQ(store_.checkpoints.size(), 1U);
  store_.checkpoints[0](OkStatus());
  EXPECT_TRUE(order_.PrepareForTable(Id(1)));
  EXPECT_EQ(resumed_, 0);
  store_.checkpoints.at(1)(OkStatus());
  EXPECT_EQ(resumed_, 1);
}

TEST_F(IngestOrderTest, AFailedCheckpointIsRepeatedOnceTheStoreIsHealthy) {
  Receive(1);
  EXPECT_TRUE(Delays(Table(1)));
  store_.health = ResourceExhausted("full", Reason::kDiskFull);
  store_.checkpoints.at(0)(store_.health);
  order_.OnTick();
  EXPECT_EQ(store_.checkpoints.size(), 1U);
  store_.health = OkStatus();
  order_.OnTick();
  EXPECT_EQ(resumed_, 0);
  store_.checkpoints.at(1)(OkStatus());
  EXPECT_EQ(resumed_, 1);
}

TEST_F(IngestOrderTest, TheLastChunkWaitsOnlyForTheTablesOfItsTransfer) {
  Receive(1);
  Receive(2);
  for (const std::uint32_t transfer : {1U, 1U, 2U}) EXPECT_EQ(Apply(Table(transfer)), 100U);
  EXPECT_TRUE(Delays(Records(1, /*last=*/true)));
  store_.tables.at(0)();
  EXPECT_EQ(resumed_, 0);
  store_.tables.at(1)();
  EXPECT_EQ(resumed_, 1);
  EXPECT_FALSE(order_.AllVisible());
  store_.tables.at(2)();
  EXPECT_TRUE(order_.AllVisible());
}

}  // namespace
}  // namespace etalon::storage
