// Jumps of the collection time, and the ways back.
#include "engine/bucket/shard_time.h"

#include <google/protobuf/text_format.h>

#include <cstdint>
#include <string>

#include "engine/bucket/collection_time.h"
#include "engine/bucket/testing/keyed.h"
#include "engine/bucket/txn.h"

namespace etalon::bucket::testing {
namespace {

class ShardTimeTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kStart = 1'800'000'000'000;
  static constexpr std::uint64_t kMinute = 60'000;
  static constexpr std::uint64_t kHour = 60 * kMinute;
  static constexpr std::uint64_t kJump = 8 * kHour;
  static constexpr std::uint64_t kSlack = 500;  // By which a corrected TTL is too long.

  // The first time of the shard is confirmed.
  ShardTimeTest() {
    SetClocks(a_, 0);
    Run(13 * kMinute);
  }

  static v1::FormRequest Form(std::uint32_t format = kMaxFormat, ShardUid shard = kA) {
    v1::FormRequest form = KeyedForm(format, shard);
    form.mutable_topology()->mutable_spaces(0)->set_default_ttl_millis(0);
    return form;
  }
  void SetClocks(Shard& shard, std::uint64_t error) const {
    shard.wall_millis = shard.wall_bound_millis = true_time_ + error;
    shard.Apply({shard.Entry()});
  }
  void Run(std::uint64_t millis) {
    true_time_ += millis;
    a_.now += millis;
    a_.wall_millis += millis;
    a_.wall_bound_millis += millis;
    a_.Apply({a_.Entry()});
  }
  // Leaves the time ahead for good, with correct clocks.
  void LongError() {
    Run(13 * kMinute);
    SetClocks(a_, 0);
    ASSERT_EQ(Ahead(a_), kJump);
  }
  Status SetBack(Shard& shard) const {
    v1::Control control;
    control.mutable_set_time_back()->set_time_micros(true_time_ * 1000);
    return shard.Do(control);
  }
  std::uint64_t Ahead(const Shard& shard) const {
    return UnixMillis(shard.sm->collection_time()) - true_time_;
  }

  static v1::Expiry Ttl(std::uint64_t millis) {
    v1::Expiry expiry;
    expiry.set_ttl_millis(millis);
    return expiry;
  }
  static v1::Expiry At(std::uint64_t millis) {
    v1::Expiry expiry;
    expiry.set_at_millis(millis);
    return expiry;
  }
  static v1::Call Put(const std::string& key, const v1::Expiry& expiry) {
    v1::MutateArgs args;
    v1::Change& change = *args.add_changes();
    change.set_space("orders");
    change.set_key(key);
    change.set_put("v");
    *change.mutable_expiry() = expiry;
    v1::Call call;
    call.set_routing_value(1);
    call.set_function("mutate");
    call.set_args(args.SerializeAsString());
    return call;
  }
  void Write(const std::string& key, const v1::Expiry& expiry) {
    EXPECT_EQ(a_.Do(Put(key, expiry)).status.ToString(), "OK");
  }
  // The true time that the record has left, or 0 if it is absent.
  std::uint64_t Left(const Shard& shard, const std::string& key) const {
    v1::GetArgs args;
    args.set_space("orders");
    args.set_key(key);
    const v1::GetResult result = shard.sm->Get(RoutingValue(1), args).value();
    return result.found() ? result.expires_at_millis() - true_time_ : 0;
  }
  static void Sweep(Shard& shard, const std::string& key) {
    v1::Control control;
    control.mutable_remove_expired()->add_keys(
        store::DataKey(RoutingValue(1), kBuckets, SpaceId(1), key));
    control.mutable_remove_expired()->set_time_micros(kMaxUnixMicros);
    ASSERT_TRUE(shard.Do(control).ok());
  }
  // A second application fails with KEY_EXISTS.
  static v1::Call Insert(std::uint64_t sequence, std::uint64_t expiry) {
    return Expiring(PutCall(1, std::to_string(sequence), "v", "insert"), sequence, expiry);
  }
  void MoveTo(Shard& b) {
    ASSERT_TRUE(a_.Do(OpenCommand(kB, 0, {{1, 1}})).ok());
    const TransferId x = a_.Opened();
    v1::Control chunk = ChunkCutter(x).Cut(a_.Copy({1}), true);
    a_.sm->time().Export(chunk.mutable_chunk());
    ASSERT_TRUE(b.Do(ReceivingCommand(x, 0, {{1, 1}})).ok());
    ASSERT_TRUE(b.Do(chunk).ok());
    ASSERT_TRUE(b.Do(StepCommand(v1::TransferStep::ACTIVATE, x)).ok());
  }

  std::uint64_t true_time_ = kStart;
  Shard a_{Form()};
};

TEST_F(ShardTimeTest, AJumpOfTenMinutesLeavesAllExpiriesRight) {
  Write("before", Ttl(kHour));
  SetClocks(a_, kJump);
  EXPECT_EQ(Left(a_, "before"), 0U);
  Write("during", Ttl(kHour));
  Write("short", Ttl(kMinute));
  Write("fixed", At(true_time_ + 9 * kHour));
  Run(10 * kMinute);
  v1::Expiry keep;
  keep.set_keep(true);
  Write("during", keep);
  Sweep(a_, "before");
  a_.Restart();
  SetClocks(a_, 0);
  a_.Restart();
  EXPECT_EQ(Ahead(a_), 0U);
  EXPECT_EQ(Left(a_, "before"), 50 * kMinute);
  EXPECT_EQ(Left(a_, "during"), 50 * kMinute + kSlack);
  EXPECT_EQ(Left(a_, "short"), 0U);
  EXPECT_EQ(Left(a_, "fixed"), 9 * kHour - 10 * kMinute);
  Write("during", keep);
  Write("after", Ttl(kHour));
  Run(20 * kMinute);
  EXPECT_EQ(Left(a_, "during"), 30 * kMinute + kSlack);
  EXPECT_EQ(Left(a_, "after"), 40 * kMinute);
}

TEST_F(ShardTimeTest, AfterAnOutageRecordsExpireAtOnceAndAreRemovedLater) {
  Write("login", Ttl(kHour));
  true_time_ += kJump;
  SetClocks(a_, 0);
  EXPECT_EQ(Left(a_, "login"), 0U);
  Sweep(a_, "login");
  EXPECT_EQ(a_.Copy({1}).records_size(), 1);
  Run(12 * kMinute);
  Sweep(a_, "login");
  EXPECT_EQ(a_.Copy({1}).records_size(), 0);
  EXPECT_TRUE(a_.sm->time().state().jumps().empty());
}

TEST_F(ShardTimeTest, AWrongJumpAfterAnOutageIsUndoneAlone) {
  true_time_ += kHour;
  SetClocks(a_, 0);
  Write("right", Ttl(kHour));
  ASSERT_TRUE(a_.Do(Insert(1, true_time_ + kMinute)).status.ok());
  SetClocks(a_, kJump);
  Write("wrong", Ttl(kHour));
  SetClocks(a_, 0);
  EXPECT_EQ(Left(a_, "right"), kHour);
  EXPECT_EQ(Left(a_, "wrong"), kHour + kSlack);
  EXPECT_TRUE(a_.Do(Insert(2, true_time_ + kMinute)).status.ok());
}

TEST_F(ShardTimeTest, ClocksThatAreFarBehindUndoNothing) {
  true_time_ += kHour;
  SetClocks(a_, 0);
  Write("login", Ttl(kHour));
  SetClocks(a_, -kJump);
  EXPECT_EQ(Ahead(a_), 0U);
  EXPECT_EQ(Left(a_, "login"), kHour);
}

TEST_F(ShardTimeTest, ClocksThatBrieflyGoBackAfterAnOutageShortenNoTtl) {
  true_time_ += kJump;
  SetClocks(a_, 0);
  Write("login", Ttl(kHour));
  SetClocks(a_, -kJump);
  Run(kMinute);
  Sweep(a_, "login");
  SetClocks(a_, 0);
  EXPECT_EQ(Left(a_, "login"), 59 * kMinute);
}

TEST_F(ShardTimeTest, ARepeatedJumpIsUndoneEachTime) {
  for (int i = 0; i < 3; ++i) {
    SetClocks(a_, kJump);
    if (i == 0) Write("login", Ttl(kHour));
    Run(9 * kMinute);
    SetClocks(a_, 0);
    Run(kMinute);
  }
  EXPECT_EQ(Left(a_, "login"), 30 * kMinute + kSlack);
  true_time_ += kHour;
  SetClocks(a_, 0);
  EXPECT_EQ(Left(a_, "login"), 0U);
}

TEST_F(ShardTimeTest, AJumpIsNotConfirmedWhileTheClocksDisagree) {
  SetClocks(a_, kJump);
  a_.wall_millis = true_time_;  // One router is still ahead.
  Run(kHour);
  SetClocks(a_, 0);
  EXPECT_EQ(Ahead(a_), 0U);
}

TEST_F(ShardTimeTest, ATtlFromClocksThatTheTimeHasNotFollowedIsCorrected) {
  a_.wall_bound_millis += kJump;
  v1::LogEntry entry = a_.Entry({Put("login", Ttl(kHour))});
  entry.set_ttl_base_micros(a_.wall_bound_millis * 1000);
  a_.Apply({entry});
  EXPECT_EQ(Left(a_, "login"), kJump + kHour);
  EXPECT_TRUE(a_.sm->time().NeedsCorrection(LogTime(a_.now), FromUnixMillis(true_time_)));
  SetClocks(a_, 0);
  EXPECT_EQ(Left(a_, "login"), kHour + kSlack);
  EXPECT_FALSE(a_.sm->time().NeedsCorrection(LogTime(a_.now), FromUnixMillis(true_time_)));
}

TEST_F(ShardTimeTest, AFunctionFromBeforeTheCorrectionDoesNotBringTheTimeBack) {
  v1::MutateArgs args;
  ASSERT_TRUE(args.ParseFromString(Put("login", At(true_time_ + kJump + kHour)).args()));
  v1::Effects effects;
  *effects.mutable_changes() = args.changes();
  effects.add_periods(kCurrentPeriod);
  effects.set_time_micros((true_time_ + kJump) * 1000);
  effects.set_ttl_base_micros(effects.time_micros());
  v1::Call call;
  call.set_routing_value(1);
  call.set_function(std::string(kEffectsFunction));
  call.set_args(effects.SerializeAsString());
  ASSERT_EQ(a_.Do(call).status.ToString(), "OK");
  EXPECT_EQ(Ahead(a_), 0U);
  EXPECT_EQ(Left(a_, "login"), kHour + kSlack);
}

TEST_F(ShardTimeTest, AKeylessDeleteDuringAJumpAlsoRemovesTheHiddenRecord) {
  ASSERT_TRUE(a_.Do(By(kPlumless, Put("k", Ttl(kHour)))).status.ok());
  SetClocks(a_, kJump);
  ASSERT_TRUE(a_.Do(DeleteCall(HashOf(kPlumless), "k")).status.ok());
  SetClocks(a_, 0);
  EXPECT_EQ(Lookup(a_, kPlumless, "k"), "absent");
}

TEST_F(ShardTimeTest, AForgottenIdIsRejectedWhenTheTimeReachesItsExpiryAgain) {
  SetClocks(a_, kJump);
  const std::uint64_t expiry = true_time_ + kJump + kMinute;
  ASSERT_TRUE(a_.Do(Insert(1, expiry)).status.ok());
  Run(2 * kMinute);
  SetClocks(a_, 0);
  EXPECT_TRUE(a_.Do(Insert(2, true_time_ + kMinute)).status.ok());
  Run(kJump - 2 * kMinute);
  EXPECT_EQ(a_.Do(Insert(1, expiry)).status.reason(), Reason::kRequestExpired);
  // A new ID passes with the time from the error, as the clients use it.
  const std::uint64_t hint = a_.Do(Insert(3, expiry)).status.hint().number.value_or(0);
  EXPECT_EQ(hint, kEraMillis + true_time_);
  EXPECT_TRUE(a_.Do(Insert(3, hint + kMinute)).status.ok());
  Run(kMinute - 1);
  EXPECT_TRUE(a_.Do(Insert(3, hint + kMinute)).status.ok());
  Run(kMinute);
  EXPECT_EQ(a_.Do(Insert(3, hint + kMinute)).status.reason(), Reason::kRequestExpired);
  EXPECT_TRUE(a_.sm->time().state().fence().expiries().empty());
}

TEST_F(ShardTimeTest, ARejectedAttemptStaysRejected) {
  SetClocks(a_, kJump);
  const v1::Call first = Insert(1, true_time_ + kMinute);
  ASSERT_EQ(a_.Do(first).status.reason(), Reason::kRequestExpired);
  SetClocks(a_, 0);
  EXPECT_EQ(a_.Do(first).status.reason(), Reason::kRequestExpired);
}

TEST_F(ShardTimeTest, AfterALongErrorExpiriesAreRejectedUntilTheCommand) {
  Write("before", Ttl(kHour));
  SetClocks(a_, kJump);
  const v1::Call forgotten = Insert(1, true_time_ + kJump + kMinute);
  ASSERT_TRUE(a_.Do(forgotten).status.ok());
  Write("during", Ttl(kHour));
  ASSERT_NO_FATAL_FAILURE(LongError());
  for (const v1::Expiry& expiry :
       {Ttl(kMinute), At(true_time_ + kHour), At(true_time_ + 9 * kHour)}) {
    EXPECT_EQ(a_.Do(Put("k", expiry)).status.reason(), Reason::kClockSkew);
  }
  Write("past", At(true_time_ - 1));
  EXPECT_TRUE(a_.Do(PutCall(1, "lasting", "v")).status.ok());
  for (int times = 0; times < 2; ++times) {
    ASSERT_TRUE(SetBack(a_).ok());
    EXPECT_EQ(Ahead(a_), 0U);
    EXPECT_EQ(a_.sm->time().state().fence().era(), 1U);
  }
  EXPECT_EQ(Left(a_, "before"), 47 * kMinute);
  EXPECT_EQ(Left(a_, "during"), kJump + 47 * kMinute);
  Write("k", Ttl(kMinute));
  EXPECT_EQ(Left(a_, "k"), kMinute);
  EXPECT_TRUE(a_.Do(Insert(2, true_time_ + kMinute)).status.ok());
  Run(kJump - 13 * kMinute);
  EXPECT_EQ(a_.Do(forgotten).status.reason(), Reason::kRequestExpired);
}

TEST_F(ShardTimeTest, AClientWithTheRightClockCannotWriteARecordThatIsAbsentAtOnce) {
  SetClocks(a_, kJump);
  const auto reason = [this](const v1::Expiry& expiry) {
    return a_.Do(Expiring(Put("k", expiry), 1, true_time_ + 1000)).status.reason();
  };
  EXPECT_EQ(reason(At(true_time_ + kHour)), Reason::kClockSkew);
  EXPECT_EQ(reason(At(true_time_ - kHour)), Reason::kRequestExpired);
  EXPECT_EQ(reason(Ttl(kHour)), Reason::kRequestExpired);
}

TEST_F(ShardTimeTest, AShardThatIsCreatedDuringAJumpCorrectsWhatItReceives) {
  Write("before", Ttl(kHour));
  SetClocks(a_, kJump);
  Write("during", Ttl(kHour));
  const v1::Call forgotten = Insert(1, true_time_ + kJump + 1000);
  ASSERT_TRUE(a_.Do(forgotten).status.ok());
  Run(kMinute);
  Shard b(Form(kMaxFormat, kB));
  SetClocks(b, kJump);
  ASSERT_NO_FATAL_FAILURE(MoveTo(b));
  Sweep(b, "before");
  SetClocks(b, 0);
  EXPECT_EQ(Left(b, "before"), 59 * kMinute);
  EXPECT_EQ(Left(b, "during"), 59 * kMinute + kSlack);
  true_time_ += kJump - kMinute;
  SetClocks(b, 0);
  EXPECT_EQ(b.Do(forgotten).status.reason(), Reason::kRequestExpired);
}

TEST_F(ShardTimeTest, AMoveDoesNotSpreadAWrongTimeThatIsConfirmed) {
  SetClocks(a_, kJump);
  const v1::Call forgotten = Insert(1, true_time_ + kJump + 1000);
  ASSERT_TRUE(a_.Do(forgotten).status.ok());
  ASSERT_NO_FATAL_FAILURE(LongError());
  Shard b(Form(kMaxFormat, kB));
  SetClocks(b, 0);
  ASSERT_NO_FATAL_FAILURE(MoveTo(b));
  EXPECT_EQ(Ahead(b), 0U);
  EXPECT_EQ(b.Do(forgotten).status.reason(), Reason::kRequestExpired);
}

TEST_F(ShardTimeTest, ABackupCarriesAFenceInPlaceOfTheWrongTime) {
  SetClocks(a_, kJump);
  const std::uint64_t expiry = true_time_ + kJump + kMinute;
  ASSERT_TRUE(a_.Do(Insert(1, expiry)).status.ok());
  EXPECT_LT(UnixMillis(a_.sm->LatestExpiry()), true_time_ + 2 * kMinute);
  const v1::RequestFence fence = FenceOfBackup(a_.sm->time().state(), a_.sm->LatestExpiry());
  EXPECT_EQ(fence.era(), 1U);
  EXPECT_TRUE(Covers(fence.expiries(), expiry));
}

TEST_F(ShardTimeTest, ARestoreFencesADistantExpiryInsteadOfRaisingTheTime) {
  v1::StateHeader header;
  header.set_version(kTimeCorrectionFormat);
  ShardTime time(header);
  time.ImportBackup(FromUnixMillis(true_time_ + kJump), {});
  time.Advance(a_.Entry());
  EXPECT_EQ(UnixMillis(time.now()), true_time_);
  const Status status = time.Admit(Insert(1, true_time_ + kMinute).request(), true);
  EXPECT_EQ(status.reason(), Reason::kRequestExpired);
  EXPECT_TRUE(
      time.Admit(Insert(1, status.hint().number.value_or(0) + kMinute).request(), true).ok());
}

TEST_F(ShardTimeTest, IdsThatArriveBeforeTheLastChunkAgeFromTheTimeOfTheSource) {
  v1::Chunk chunk;
  a_.sm->time().Export(&chunk);
  for (const std::uint64_t bound : {true_time_, true_time_ - kMinute}) {
    v1::StateHeader header;
    header.set_version(kTimeCorrectionFormat);
    ShardTime target(header);
    v1::LogEntry entry;
    entry.set_collection_time_micros((true_time_ - kMinute) * 1000);
    entry.set_wall_time_micros(bound * 1000);
    target.Advance(entry);
    target.Import(chunk);
    EXPECT_EQ(UnixMillis(target.now()), bound);
  }
}

TEST_F(ShardTimeTest, ALateCorrectionCanStillBeWithdrawn) {
  true_time_ += kJump;
  SetClocks(a_, 0);
  Write("login", Ttl(kHour));
  Run(12 * kMinute - 10'000);
  SetClocks(a_, -kJump);
  Run(20'000);
  SetClocks(a_, 0);
  EXPECT_EQ(Left(a_, "login"), 48 * kMinute - 10'000);
}

TEST_F(ShardTimeTest, AKeylessCallThatDoesNotChangeAHiddenRecordKeepsIt) {
  ASSERT_TRUE(a_.Do(By(kPlumless, Put("k", Ttl(kHour)))).status.ok());
  SetClocks(a_, kJump);
  v1::TxnArgs test;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
      "conditions { space: 'orders' key: 'k' kind: ABSENT } "
      "mutations { space: 'orders' key: 'other' put: 'v' }",
      &test));
  ASSERT_EQ(a_.Do(TxnCall(HashOf(kPlumless), test)).status.ToString(), "OK");

  v1::MutateArgs args;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
      "changes { space: 'orders' key: 'k' delete: true previous: PREVIOUS_VALUE }", &args));
  v1::Call aborted;
  aborted.set_routing_value(HashOf(kPlumless));
  aborted.set_function("mutate");
  aborted.set_args(args.SerializeAsString());
  aborted.set_max_result_bytes(1);
  ASSERT_EQ(a_.Do(aborted).status.reason(), Reason::kTooLarge);
  SetClocks(a_, 0);
  EXPECT_EQ(Lookup(a_, kPlumless, "k"), "v");
}

TEST_F(ShardTimeTest, AHiddenKeylessRecordDoesNotOutliveARangeDelete) {
  v1::Call call = Put("k", Ttl(kHour));
  call.set_routing_value(HashOf(kPlumless));
  ASSERT_TRUE(a_.Do(call).status.ok());
  v1::MutateArgs args;
  args.add_changes()->set_delete_all(true);
  call.set_args(args.SerializeAsString());
  SetClocks(a_, kJump);
  EXPECT_EQ(a_.Do(By(kPlumless, call)).status.reason(), Reason::kAmbiguousKey);
  SetClocks(a_, 0);
  EXPECT_EQ(Lookup(a_, kPlumless, "k"), "v");

  SetClocks(a_, kJump);
  v1::Effects effects;
  *effects.mutable_changes() = args.changes();
  call.set_function(std::string(kEffectsFunction));
  call.set_args(effects.SerializeAsString());
  ASSERT_EQ(a_.Do(By(kPlumless, call)).status.ToString(), "OK");
  SetClocks(a_, 0);
  EXPECT_EQ(Lookup(a_, kPlumless, "k"), "absent");
}

TEST_F(ShardTimeTest, ANewShardDoesNotGoBackBehindTheConfirmedTimeOfItsSource) {
  Write("login", Ttl(kMinute));
  Run(2 * kMinute);
  Shard b(Form(kMaxFormat, kB));
  SetClocks(b, 0);
  ASSERT_NO_FATAL_FAILURE(MoveTo(b));
  SetClocks(b, -5 * kMinute);
  EXPECT_EQ(Ahead(b), 0U);
  EXPECT_EQ(Left(b, "login"), 0U);
}

TEST_F(ShardTimeTest, Format6KeepsAJumpAndStoresNothingNew) {
  Shard old(Form(kMutateFormat));
  SetClocks(old, kJump);
  const v1::Call call = Insert(1, true_time_ + kJump + 1000);
  ASSERT_TRUE(old.Do(call).status.ok());
  ASSERT_TRUE(old.Do(Put("k", Ttl(kHour))).status.ok());
  old.now += 2000;
  old.wall_bound_millis = 0;
  old.wall_millis = true_time_;
  EXPECT_EQ(SetBack(old).reason(), Reason::kFormatTooOld);
  EXPECT_EQ(&old.sm->time().state(), &v1::TimeState::default_instance());
  ASSERT_TRUE(old.Do(RaiseCommand()).ok());
  ASSERT_TRUE(SetBack(old).ok());
  EXPECT_EQ(Ahead(old), 0U);
  true_time_ += kJump;
  SetClocks(old, 0);
  EXPECT_EQ(old.Do(call).status.reason(), Reason::kRequestExpired);
}

TEST(TimeRanges, StayFewAndCoverAllThatWasAdded) {
  TimeRanges ranges;
  for (std::uint64_t i = 0; i < 100; ++i) {
    const std::uint64_t first = i * 37 % 100 * 10'000;
    AddTimeRange(first, first + 5, &ranges);
  }
  AddTimeRange(9'000'000, 9'000'000, &ranges);
  EXPECT_EQ(ranges.size(), kMaxTimeRanges);
  for (std::uint64_t i = 0; i < 100; ++i) EXPECT_TRUE(Covers(ranges, i * 10'000 + 5)) << i;
  EXPECT_FALSE(Covers(ranges, 5'000'000));
}

}  // namespace
}  // namespace etalon::bucket::testing
