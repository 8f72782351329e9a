// The bound on request IDs that a leader enforces.
#include <cstdint>

#include "storage/node/testing/call_world.h"

namespace etalon::storage {
namespace {

namespace fixtures = testing::buckets;

class RequestBoundTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kBound = 10;
  static constexpr std::uint32_t kTtlMillis = 1000;

  static v1::Call Write(std::uint64_t sequence) {
    return fixtures::WithId(fixtures::PutCall(1, "k", "v"), 7, sequence, kTtlMillis);
  }
  // Sends `count` new IDs before any of them is applied, and returns how many succeed.
  std::uint64_t Burst(std::uint64_t count) {
    world_.answers.clear();
    for (std::uint64_t i = 0; i < count; ++i) world_.Send(Write(++sequence_));
    world_.EndTurn();
    world_.ApplyAll();
    std::uint64_t succeeded = 0;
    for (const auto& [id, answer] : world_.answers) {
      if (answer.status.ok()) {
        ++succeeded;
      } else {
        EXPECT_EQ(answer.status.reason(), Reason::kOverloaded);
      }
    }
    return succeeded;
  }

  testing::CallWorld world_{fixtures::TestForm(fixtures::kA), kBound};
  std::uint64_t sequence_ = 0;
};

TEST_F(RequestBoundTest, OnlyNewIdsAreRejected) {
  EXPECT_EQ(Burst(25), kBound);
  EXPECT_EQ(world_.stats.counters["request_ids_rejected"], 15U);
  EXPECT_TRUE(world_.Do(Write(1)).status.ok()) << "a retry gets its first result";
  EXPECT_TRUE(world_.Do(fixtures::PutCall(1, "k", "v")).status.ok());
  world_.shard.Restart();
  EXPECT_EQ(Burst(1), 0U);
}

TEST_F(RequestBoundTest, ExpiredIdsMakeRoomWithoutAnyOtherWrite) {
  EXPECT_EQ(Burst(4), 4U);
  world_.shard.now += kTtlMillis / 2;
  EXPECT_EQ(Burst(25), 6U);
  for (int round = 0; round < 6; ++round) {
    world_.shard.now += kTtlMillis / 2;
    EXPECT_EQ(Burst(25), round % 2 == 0 ? 4U : 6U);
    EXPECT_EQ(world_.State().live_request_ids(), kBound);
  }
}

TEST_F(RequestBoundTest, RejectedExpiriesRaiseAnAlertForEachDirection) {
  std::size_t alerts = 0;
  for (const Reason reason : {Reason::kRequestExpired, Reason::kClockSkew}) {
    world_.Send(Write(++sequence_));
    world_.EndTurn();
    world_.calls.OnOutcome(std::move(world_.proposed.back().back()),
                           {FailedPrecondition(reason, "by 3 hours"), {}});
    EXPECT_EQ(world_.calls.RejectingLimits().size(), ++alerts);
  }
}

}  // namespace
}  // namespace etalon::storage
