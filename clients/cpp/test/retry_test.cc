// The rules for request IDs and repeats, with injected clocks.
#include "retry.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "errors.h"
#include "fake_router.h"

namespace etalon::client::testing {
namespace {

using internal::MakeError;
using internal::Retry;
using std::chrono::seconds;

class Repeats : public ::testing::Test {
 protected:
  // Starts a write with a timeout of 30 s, and leaves the ID that it would send in `sent_`.
  std::unique_ptr<Retry> Begin(const api::RequestId& id, const ShardingKey& key = "a") {
    auto retry = std::make_unique<Retry>(now_.steady + seconds(30));
    sent_ = id;
    retry->MarkWrite(&sent_, key.proto(), now_, &table_);
    return retry;
  }
  api::RequestId Lose(const api::RequestId& id) {
    const auto retry = Begin(id);
    retry->MarkLost();
    return retry->Expired().request_id.value();
  }
  std::int64_t SecondsToSend(const api::RequestId& id, const ShardingKey& key = "a") {
    return (Begin(id, key)->send_limit() - now_.steady) / seconds(1);
  }
  bool IsUnknown(const api::RequestId& id, const Error& error) {
    return Begin(id)->Final(error).type == ErrorType::kOutcomeUnknown;
  }
  void Pass(seconds time) {
    now_.steady += time;
    now_.wall_millis += time.count() * 1000;
  }
  static Error ExpiredAt(std::uint64_t time_millis) {
    Error error = MakeError(grpc::FAILED_PRECONDITION, "REQUEST_EXPIRED", "");
    error.metadata["time_millis"] = std::to_string(time_millis);
    return error;
  }

  const Error full_ = MakeError(grpc::RESOURCE_EXHAUSTED, "DISK_FULL", "");
  const Error denied_ = MakeError(grpc::PERMISSION_DENIED, "", "");
  internal::IdTable table_{4};
  internal::Instant now_{internal::TimePoint(seconds(100)), 1'000'000};
  api::RequestId sent_;
};

TEST_F(Repeats, KeepTheFirstExpiryWhateverTheWallClockDoes) {
  const api::RequestId bare = BareId();
  Lose(bare);
  const api::RequestId generated = Lose({});
  Pass(seconds(30));
  now_.wall_millis -= 500'000;
  for (const api::RequestId& id : {bare, generated}) {
    EXPECT_EQ(SecondsToSend(id), 5);
    EXPECT_EQ(sent_.expires_at_millis(), 1'040'000u);
    EXPECT_EQ(sent_.ttl_millis(), 40'000u);
  }
  Pass(seconds(3600));
  EXPECT_LT(SecondsToSend(bare), 0);
}

TEST_F(Repeats, FromAnotherProcessFollowTheWallClockAndStartInDoubt) {
  api::RequestId id = BareId(40'000);
  id.set_expires_at_millis(now_.wall_millis + 12'000);
  EXPECT_TRUE(IsUnknown(id, denied_));
  EXPECT_FALSE(IsUnknown(id, MakeError(grpc::ALREADY_EXISTS, "KEY_EXISTS", "")));
  EXPECT_EQ(SecondsToSend(id), 7);
  now_.wall_millis += 8000;
  EXPECT_LT(SecondsToSend(id), 0);
  id.set_expires_at_millis(UINT64_MAX);
  EXPECT_EQ(SecondsToSend(id), 30);
}

TEST_F(Repeats, AnUnknownIdWithoutExpiryMayBeOne) {
  EXPECT_TRUE(IsUnknown(BareId(), full_));
  EXPECT_TRUE(IsUnknown(BareId(), internal::ClosedError()));
  EXPECT_FALSE(IsUnknown(BareId(), denied_));
  EXPECT_FALSE(IsUnknown(BareId(), MakeError(grpc::FAILED_PRECONDITION, "CLOCK_SKEW", "")));
}

TEST_F(Repeats, EveryIdWithAnExpiryStartsInDoubt) {
  const api::RequestId id = internal::MintRequestId(seconds(300), now_);
  EXPECT_EQ(id.expires_at_millis(), 1'300'000u);
  EXPECT_TRUE(IsUnknown(id, denied_));
  EXPECT_FALSE(IsUnknown(BareId(), denied_));
  EXPECT_TRUE(IsUnknown(api::RequestId(sent_), denied_));
}

TEST_F(Repeats, OnlyABareIdThatWasNeverAppliedHereGetsANewExpiry) {
  const api::RequestId unsent = BareId();
  const api::RequestId lost = BareId();
  const api::RequestId applied = BareId();
  EXPECT_EQ(Begin(unsent)->Expired().type, ErrorType::kOutcomeUnknown);
  Lose(lost);
  Begin(applied)->Succeed();
  Pass(seconds(30));
  EXPECT_EQ(Begin(unsent)->Expired().request_id.value().expires_at_millis(), 1'040'000u);
  Pass(seconds(6));
  EXPECT_EQ(SecondsToSend(unsent), 30);
  for (const api::RequestId& id : {lost, applied}) Begin(id)->Expired();
  Pass(seconds(14));
  for (const api::RequestId& id : {lost, applied}) EXPECT_LT(SecondsToSend(id), 0);
}

TEST_F(Repeats, ConcurrentCallsPutEachOtherInDoubt) {
  const api::RequestId id = BareId();
  const auto first = Begin(id);
  Pass(seconds(1));
  EXPECT_TRUE(IsUnknown(id, denied_));
  EXPECT_EQ(sent_.expires_at_millis(), 1'040'000u);
  EXPECT_FALSE(first->CorrectExpiry(ExpiredAt(2'000'000), now_.steady));
  EXPECT_FALSE(first->Renew(now_));
  EXPECT_EQ(first->Final(denied_).type, ErrorType::kOutcomeUnknown);
}

TEST_F(Repeats, ASettledIdIsANewWriteOnAnotherKeyOrAfterItsTtl) {
  const api::RequestId id = BareId();
  Begin(id)->Succeed();
  Pass(seconds(38));
  EXPECT_EQ(SecondsToSend(id, "b"), 30);
  api::ShardingKey same;
  same.set_text("b");
  Pass(seconds(10));
  EXPECT_EQ(SecondsToSend(id, same), 25);
  EXPECT_EQ(SecondsToSend(id), 30);
}

TEST_F(Repeats, TheTableIsBoundedAndKeepsTheIdsThatDependOnIt) {
  const api::RequestId unknown = BareId();
  const api::RequestId settled = BareId();
  Lose(unknown);
  Begin(settled)->Succeed();
  for (int i = 0; i < 10; ++i) {
    Begin(BareId())->Succeed();
    Lose({});
  }
  EXPECT_TRUE(IsUnknown(unknown, denied_));
  EXPECT_FALSE(IsUnknown(settled, denied_));
}

TEST_F(Repeats, OnlyTheCallThatChoseAnExpiryRaisesItAndOnlyWithoutDoubt) {
  const api::RequestId id = BareId();
  const auto retry = Begin(id);
  Pass(seconds(10));
  for (const std::uint64_t time : {2'000'000, 3'000'000, 5})
    EXPECT_TRUE(retry->CorrectExpiry(ExpiredAt(time), now_.steady));
  const Error expired = ExpiredAt(4'000'000);
  EXPECT_FALSE(retry->CorrectExpiry(expired, now_.steady));
  EXPECT_EQ(retry->Final(expired).reason, "REQUEST_EXPIRED");
  EXPECT_FALSE(Begin(id)->CorrectExpiry(expired, now_.steady));
  EXPECT_EQ(sent_.expires_at_millis(), 3'030'000u);

  const auto lost = Begin({});
  lost->MarkLost();
  EXPECT_FALSE(lost->CorrectExpiry(expired, now_.steady));
  EXPECT_EQ(lost->Final(expired).type, ErrorType::kOutcomeUnknown);
}

TEST(RequestIdText, HasExactlyOneForm) {
  const std::string client = "00000000000000ab";
  EXPECT_EQ(ParseRequestId(client + "-1-2-3")->expires_at_millis(), 3u);
  for (const char* rest : {"-0-0-0", "-18446744073709551615-4294967295-18446744073709551615"})
    EXPECT_EQ(FormatRequestId(*ParseRequestId(" " + client + rest + "\r\n")), client + rest);
  for (const char* rest : {"", "-1-2", "-1-2-", "-1-2-3-4", "-+1-2-3", "-1--2-3", "-1- 2-3",
                           "-1-2-3x", "-01-2-3", "-1-4294967296-3", "-18446744073709551616-2-3"}) {
    EXPECT_FALSE(ParseRequestId(client + rest).ok()) << rest;
  }
  for (const char* text : {"", " ", "ab-1-2-3", "00000000000000AB-1-2-3", "0000000000000000-1-2-3"})
    EXPECT_EQ(ParseRequestId(text).error().type, ErrorType::kInvalidArgument) << text;
}

}  // namespace
}  // namespace etalon::client::testing
