#include "storage/node/reads/checksums.h"

#include <optional>
#include <string>

#include "storage/node/testing/call_world.h"

namespace etalon::storage {
namespace {

class ChecksumsTest : public ::testing::Test, public Clock {
 protected:
  // The records take two parts.
  ChecksumsTest() {
    for (int i = 0; i < 6; ++i) Put(std::to_string(i), 1'000'000);
  }
  SteadyTime Now() const override { return world_.now; }
  void Put(const std::string& key, std::size_t bytes) {
    const v1::Call call = testing::buckets::PutCall(1, key, std::string(bytes, 'v'));
    EXPECT_TRUE(world_.shard.Do(call).status.ok());
  }
  void Mark(std::uint64_t marker) { sums_->StartMarked(world_.State().StartChecksum(), marker); }
  v1::ChecksumResponse Poll(std::uint64_t marker) { return sums_->Poll(marker).value().value(); }

  testing::CallWorld world_;
  std::optional<Checksums> sums_{std::in_place, *this, world_.readers()};
};

TEST_F(ChecksumsTest, AMarkedRunShowsProgressAndIgnoresLaterWrites) {
  const v1::ChecksumResponse expected = *world_.State().Checksum();
  Mark(7);
  Put("later", 1);
  Mark(7);
  EXPECT_TRUE(Poll(7).pending());
  world_.EndTurn();
  EXPECT_TRUE(Poll(7).pending());
  EXPECT_GE(Poll(7).bytes_read(), Checksums::kPartBytes);
  world_.EndTurn();
  EXPECT_EQ(Poll(7).SerializeAsString(), expected.SerializeAsString());
}

TEST_F(ChecksumsTest, ARunThatNobodyPollsStopsReading) {
  Mark(7);
  world_.now += Checksums::kLease;
  world_.EndTurn();
  EXPECT_EQ(world_.pending_tasks(), 0U);
  EXPECT_FALSE(sums_->Poll(7));
}

TEST_F(ChecksumsTest, TheRunThatWasPolledLeastRecentlyIsReplaced) {
  for (std::uint64_t marker = 1; marker <= Checksums::kMaxRuns + 1; ++marker) {
    world_.now += std::chrono::seconds(1);
    Mark(marker);
    ASSERT_TRUE(sums_->Poll(1));
  }
  EXPECT_FALSE(sums_->Poll(2));
  EXPECT_TRUE(sums_->Poll(3));
}

TEST_F(ChecksumsTest, AWaitingRequestIsAnsweredAfterTheShardHasStopped) {
  Status status;
  sums_->Start(world_.State().StartChecksum(), Deadline::After(Now(), std::chrono::seconds(1)),
               [&](const Result<v1::ChecksumResponse>& sum) { status = sum.status(); });
  sums_.reset();
  world_.EndTurn();
  EXPECT_EQ(status.code(), Code::kUnavailable);
}

}  // namespace
}  // namespace etalon::storage
