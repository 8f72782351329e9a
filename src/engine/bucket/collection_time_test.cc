#include "engine/bucket/collection_time.h"

#include <cstdint>
#include <limits>

#include "engine/bucket/testing/keyed.h"

namespace etalon::bucket::testing {
namespace {

class CollectionTimeTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kStart = 1'800'000'000'000;
  static constexpr std::uint64_t kDay = 86'400'000;

  CollectionTimeTest() { a_.wall_millis = kStart; }

  // A second application fails with KEY_EXISTS.
  static v1::Call Insert(std::uint64_t expiry) {
    return Expiring(PutCall(1, "k", "v", "insert"), 1, expiry);
  }
  // Repeats the call while only the log time advances, and returns its first failure.
  static Reason RepeatUntilItFails(Shard& shard, const v1::Call& call) {
    Status status;
    for (int i = 0; i < 2000 && status.ok(); ++i, shard.now += 50) status = shard.Do(call).status;
    return status.reason();
  }
  // Copies bucket 1 to a shard whose wall clocks are a minute behind.
  void MoveTo(Shard& b) {
    b.wall_millis = kStart - 60'000;
    ASSERT_TRUE(a_.Do(OpenCommand(kB, 0, {{1, 1}})).ok());
    const TransferId x = a_.Opened();
    v1::Control chunk = ChunkCutter(x).Cut(a_.Copy({1}), true);
    chunk.mutable_chunk()->set_collection_time_micros(UnixMicros(a_.sm->collection_time()));
    ASSERT_TRUE(b.Do(ReceivingCommand(x, 0, {{1, 1}})).ok());
    ASSERT_TRUE(b.Do(chunk).ok());
    ASSERT_TRUE(b.Do(StepCommand(v1::TransferStep::ACTIVATE, x)).ok());
  }

  Shard a_{KeyedForm()};
};

TEST_F(CollectionTimeTest, AnExpiredIdIsRejectedWithTheTime) {
  const Status status = a_.Do(Insert(kStart)).status;
  EXPECT_EQ(status.reason(), Reason::kRequestExpired);
  EXPECT_EQ(status.hint().number, kStart);
  EXPECT_EQ(a_.sm->live_request_ids(), 0U);
  EXPECT_TRUE(a_.Do(Insert(kStart + 1)).status.ok());
}

TEST_F(CollectionTimeTest, AnIdIsKeptUntilItExpiresEvenIfTheClocksGoBack) {
  const v1::Call call = Insert(kStart + 40'000);
  ASSERT_TRUE(a_.Do(call).status.ok());
  a_.wall_millis -= kDay;
  a_.Restart();
  EXPECT_EQ(RepeatUntilItFails(a_, call), Reason::kRequestExpired);
}

TEST_F(CollectionTimeTest, AJumpAheadShortensNoTtl) {
  const v1::Call released = WithId(PutCall(1, "r", "v", "insert"), 7, 2, 1000);
  a_.DoAll({Insert(kStart + 1), released});
  a_.wall_millis += kDay;
  a_.now += 999;
  EXPECT_TRUE(a_.Do(Insert(kStart + 1)).status.ok());
  EXPECT_TRUE(a_.Do(released).status.ok());
}

TEST_F(CollectionTimeTest, AKeptIdExpiresAtTheTargetOfAMove) {
  const v1::Call call = Insert(kStart + 5000);
  ASSERT_TRUE(a_.Do(call).status.ok());
  Shard b(KeyedForm(kMaxFormat, kB));
  ASSERT_NO_FATAL_FAILURE(MoveTo(b));
  EXPECT_TRUE(b.Do(call).status.ok());
  EXPECT_EQ(RepeatUntilItFails(b, call), Reason::kRequestExpired);
}

TEST_F(CollectionTimeTest, AForgottenIdHasExpiredAtTheTargetOfAMove) {
  const v1::Call call = Insert(kStart + 1000);
  ASSERT_TRUE(a_.Do(call).status.ok());
  a_.now += 2000;
  Shard b(KeyedForm(kMaxFormat, kB));
  ASSERT_NO_FATAL_FAILURE(MoveTo(b));
  EXPECT_EQ(b.Do(call).status.reason(), Reason::kRequestExpired);
}

TEST_F(CollectionTimeTest, AnExpiryMustBeNearATimeThatIsCurrent) {
  EXPECT_EQ(a_.Do(Insert(kStart + 1'200'001)).status.reason(), Reason::kClockSkew);
  EXPECT_EQ(a_.Do(Insert(std::numeric_limits<std::uint64_t>::max())).status.reason(),
            Reason::kClockSkew);
  a_.wall_millis = 0;
  EXPECT_EQ(a_.Do(Insert(kStart + kDay)).status.code(), Code::kUnavailable);
  EXPECT_EQ(a_.Do(Insert(kStart + 1)).status.code(), Code::kUnavailable);
  a_.wall_millis = kStart;
  EXPECT_TRUE(a_.Do(Insert(kStart + 1'200'000)).status.ok());
}

TEST_F(CollectionTimeTest, Format5IgnoresTheExpiryAsOlderProgramsDo) {
  Shard old(KeyedForm(kRestoreFormat));
  const v1::Call call = Insert(kStart);
  ASSERT_TRUE(old.Do(call).status.ok());
  old.now += 1000;
  EXPECT_EQ(old.Do(call).status.reason(), Reason::kKeyExists);
  EXPECT_EQ(old.sm->collection_time(), UnixTime());
  ASSERT_TRUE(old.Do(RaiseCommand()).ok());
  old.now += 1000;
  old.wall_millis = kStart;
  EXPECT_EQ(old.Do(call).status.reason(), Reason::kRequestExpired);
}

}  // namespace
}  // namespace etalon::bucket::testing
