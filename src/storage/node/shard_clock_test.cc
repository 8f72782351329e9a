#include "storage/node/shard_clock.h"

#include <gmock/gmock.h>

#include <cstdint>
#include <string>
#include <vector>

namespace etalon::storage {
namespace {

class ShardClockTest : public ::testing::Test, public Clock {
 protected:
  ShardClockTest() {
    for (std::uint64_t member = 1; member <= 3; ++member) {
      members_.emplace_back().set_member(member);
      members_.back().set_name("s-" + std::to_string(member));
    }
  }

  SteadyTime Now() const override { return now_; }
  UnixTime WallNow() const override { return At(1000); }
  static UnixTime At(std::uint64_t second) { return FromUnixMillis(second * 1000); }
  void Report(std::uint64_t member, UnixTime wall) {
    v1::RaftMessage message;
    message.set_from(member);
    message.set_wall_time_millis(UnixMillis(wall));
    liveness_.OnMessage(message, now_);
  }
  void Run(Duration duration) {
    for (const SteadyTime end = now_ + duration; now_ < end; clock_.OnTick()) now_ += kTick;
  }

  static constexpr std::chrono::milliseconds kTick{50};
  SteadyTime now_{std::chrono::seconds(50)};
  std::vector<v1::MemberInfo> members_;
  PeerLiveness liveness_;
  ShardClock clock_{*this, liveness_, MemberId(1), kTick};
};

TEST_F(ShardClockTest, ItTakesAMajorityOfVotersToAdvanceTheTime) {
  clock_.OnRouterClock(At(9000));
  EXPECT_EQ(clock_.AgreedTime(members_), UnixTime());
  Report(2, At(100));
  EXPECT_EQ(clock_.AgreedTime(members_), At(100));
  Report(3, At(200));
  Run(std::chrono::seconds(1));
  EXPECT_EQ(clock_.AgreedTime(members_), At(201));
  members_[2].set_learner(true);
  EXPECT_EQ(clock_.AgreedTime(members_), At(101));
}

TEST_F(ShardClockTest, ASoleReplicaNeedsOneRouterToAgree) {
  members_.resize(1);
  EXPECT_EQ(clock_.AgreedTime(members_), UnixTime());
  clock_.OnRouterClock(At(500));
  clock_.OnRouterClock(At(100));
  EXPECT_EQ(clock_.AgreedTime(members_), At(500));
  Run(ShardClock::kRouterReadingFor);
  clock_.OnRouterClock(At(102));
  EXPECT_EQ(clock_.AgreedTime(members_), At(102));
}

TEST_F(ShardClockTest, ALateReadingDoesNotDateEventsBack) {
  members_.resize(1);
  EXPECT_EQ(clock_.EventTime(members_, UnixTime()), At(1000));
  clock_.OnRouterClock(At(993));
  EXPECT_EQ(clock_.EventTime(members_, At(1000)), At(1000));
  EXPECT_EQ(clock_.EventTime(members_, At(993)), At(993)) << "only its own clock is ahead";
  clock_.OnRouterClock(At(1000));
  EXPECT_EQ(clock_.EventTime(members_, At(9000)), At(1000)) << "the collection time is ahead";
}

TEST_F(ShardClockTest, OneWrongClockDoesNotMoveTheBaseOfTtls) {
  EXPECT_EQ(clock_.SecondLatestClock(members_), UnixTime());
  Report(2, At(1000));
  clock_.OnRouterClock(At(100));
  EXPECT_EQ(clock_.AgreedTime(members_), At(100));
  EXPECT_EQ(clock_.SecondLatestClock(members_), At(1000));
  clock_.OnRouterClock(At(1000));
  for (const UnixTime wrong : {At(100), At(9000)}) {
    Report(2, wrong);
    EXPECT_EQ(clock_.SecondLatestClock(members_), At(1000));
  }
}

TEST_F(ShardClockTest, ItTakesAMajorityOfVotersAndAllRoutersToUndoAJump) {
  clock_.OnRouterClock(At(50));
  EXPECT_EQ(clock_.WallBound(members_), UnixTime());
  Report(2, At(100));
  EXPECT_EQ(clock_.WallBound(members_), At(1000));
  Report(3, At(200));
  EXPECT_EQ(clock_.WallBound(members_), At(200));
  clock_.OnRouterClock(At(9000));
  clock_.OnRouterClock(At(50));
  EXPECT_EQ(clock_.WallBound(members_), At(9000));
}

TEST_F(ShardClockTest, AJumpOfTheMonotonicClockCountsAsTwoTicksOfLogTime) {
  clock_.OnBecameLeader(LogTime(7000));
  Run(std::chrono::seconds(1));
  now_ += std::chrono::hours(24);
  EXPECT_EQ(clock_.NextLogTime(), LogTime(8100));
  clock_.OnTick();
  Run(std::chrono::seconds(1));
  EXPECT_EQ(clock_.NextLogTime(), LogTime(9100));

  now_ += std::chrono::hours(24);
  clock_.OnBecameLeader(LogTime(9500));
  clock_.OnTick();
  EXPECT_EQ(clock_.NextLogTime(), LogTime(9500));
}

TEST_F(ShardClockTest, AGapNeitherAdvancesTheAgreedTimeNorShortensATtl) {
  Report(2, At(500));
  clock_.OnRouterClock(At(500));
  now_ += std::chrono::seconds(1);
  EXPECT_EQ(clock_.AgreedTime(members_), At(500) + 2 * kTick);
  clock_.OnTick();
  EXPECT_EQ(clock_.AgreedTime(members_), At(500));
  EXPECT_EQ(clock_.SecondLatestClock(members_), At(501));

  now_ += std::chrono::hours(24);
  EXPECT_EQ(clock_.AgreedTime(members_), UnixTime());
  EXPECT_EQ(clock_.SecondLatestClock(members_), UnixTime());
  Report(2, At(502));
  clock_.OnRouterClock(At(502));
  EXPECT_EQ(clock_.AgreedTime(members_), At(502));
}

TEST_F(ShardClockTest, WrongClocksAreNamed) {
  Report(2, At(1005));
  EXPECT_EQ(clock_.DescribeSkew(members_, At(1000)), "");
  Report(3, At(940));
  clock_.OnRouterClock(At(1006));
  EXPECT_THAT(clock_.DescribeSkew(members_, At(1000)),
              ::testing::EndsWith(": s-3 60 s behind, a router 6 s ahead"));
  Run(std::chrono::seconds(10));
  EXPECT_EQ(clock_.DescribeSkew(members_, At(1000)), "") << "their readings are outdated";
}

}  // namespace
}  // namespace etalon::storage
