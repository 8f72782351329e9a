// A write is neither sent when it is too late, nor reported as not applied when it may have been.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "router/testing/cluster.h"
#include "router/testing/maps.h"

namespace etalon::router {
namespace {

class LateWritesTest : public ::testing::Test {
 protected:
  static constexpr std::chrono::milliseconds kTtl{8000};
  static constexpr std::uint32_t kLongTimeoutMillis = 40'000;

  void SetUp() override { c_.Start(); }

  static void Identify(v1::RequestId* id) {
    id->set_client(77);
    id->set_ttl_millis(kTtl.count());
  }
  v1::ClientCall Put() {
    v1::ClientCall call = c_.Make("put", 0, v1::MODE_RW, kLongTimeoutMillis);
    Identify(call.mutable_request());
    return call;
  }
  std::uint64_t SendMap(std::uint32_t timeout_millis) {
    v1::ClientRequest request = testing::Map({0}, /*write=*/true);
    request.mutable_map_call()->set_timeout_millis(timeout_millis);
    Identify(request.mutable_map_call()->mutable_request());
    return c_.Send(request);
  }
  // The router takes the call into its outbox, but does not get to send it.
  void Enqueue(std::uint64_t id, const v1::ClientCall& call) {
    v1::ClientRequest request;
    request.set_id(id);
    *request.mutable_call() = call;
    v1::NodeMessage message;
    message.set_client_request(request.SerializeAsString());
    c_.router->OnMessage("client", Lane::kControl, message.SerializeAsString());
  }

  testing::Cluster c_;
};

TEST_F(LateWritesTest, NoAttemptMayStartAfterTheTtl) {
  for (const Reason reason : {Reason::kOutcomeUnknown, Reason::kOverloaded}) {
    const SteadyTime expiry = c_.world.now() + kTtl + std::chrono::milliseconds(50);
    c_.leader(0).refuse = [&](const v1::Call& call) {
      EXPECT_LE(c_.world.now() + std::chrono::milliseconds(call.timeout_millis()), expiry);
      return Unavailable(reason, "not now");
    };
    EXPECT_EQ(c_.Call(Put()).status().reason(), static_cast<v1::Reason>(reason));
  }
}

TEST_F(LateWritesTest, TheLastAttemptIsAwaitedBeyondTheTtl) {
  c_.leader(0).hold_replies = true;
  const std::uint64_t id = c_.SendCall(Put());
  c_.world.RunFor(2 * kTtl);
  c_.leader(0).Release();
  EXPECT_EQ(c_.Await(id).call().status().code(), 0U);
}

TEST_F(LateWritesTest, ALostMapRunIsNotRepeatedAfterTheTtl) {
  c_.leader(0).mute = true;
  const std::uint64_t timed_out = SendMap(3000);
  const std::uint64_t expired = SendMap(kLongTimeoutMillis);
  c_.world.RunFor(kTtl);
  c_.leader(0).mute = false;
  EXPECT_EQ(c_.Await(timed_out).map_call().status().reason(), v1::REASON_OUTCOME_UNKNOWN);
  EXPECT_EQ(c_.Await(expired).map_call().status().reason(), v1::REASON_OUTCOME_UNKNOWN);
  EXPECT_TRUE(c_.shard(0).runs.empty());
}

TEST_F(LateWritesTest, OnlyARememberedResultSettlesALostAttempt) {
  const auto after_lost_attempt = [this](Reason reason) {
    c_.leader(0).refuse = [reason, attempts = 0](const v1::Call&) mutable {
      return FailedPrecondition(++attempts == 1 ? Reason::kOutcomeUnknown : reason, "no");
    };
    return c_.Call(Put()).status().reason();
  };
  EXPECT_EQ(after_lost_attempt(Reason::kKeyExists), v1::REASON_KEY_EXISTS);
  EXPECT_EQ(after_lost_attempt(Reason::kFunctionFailed), v1::REASON_FUNCTION_FAILED);
  for (const Reason reason : {Reason::kShardFenced, Reason::kUnknownFunction, Reason::kCorrupt,
                              Reason::kRequestExpired, Reason::kNone}) {
    EXPECT_EQ(after_lost_attempt(reason), v1::REASON_OUTCOME_UNKNOWN);
  }
}

TEST_F(LateWritesTest, AStallDropsWritesAndKeepsReads) {
  c_.shard(0).Lead("");
  const std::uint64_t waiting = c_.SendCall(Put());
  const std::uint64_t map = SendMap(kLongTimeoutMillis);
  c_.world.RunFor(std::chrono::seconds(1));
  Enqueue(101, c_.Make("put", 1));
  Enqueue(102, c_.Make("get", 1));
  c_.router->OnStall();
  c_.shard(0).Lead("s0-0");
  c_.world.RunFor(kTtl);
  EXPECT_EQ(c_.Await(waiting).call().status().reason(), v1::REASON_OUTCOME_UNKNOWN);
  EXPECT_EQ(c_.Await(map).map_call().status().reason(), v1::REASON_OUTCOME_UNKNOWN);
  EXPECT_EQ(c_.Await(101).call().status().reason(), v1::REASON_OUTCOME_UNKNOWN);
  EXPECT_EQ(c_.Await(102).call().status().code(), 0U);
  EXPECT_TRUE(c_.shard(0).runs.empty());
  EXPECT_TRUE(c_.shard(1).runs.empty());
}

TEST_F(LateWritesTest, AnAttemptThatExpiresInTheOutboxDoesNotLeave) {
  Enqueue(101, c_.Make("put", 0, v1::MODE_RW, 500));
  c_.world.Pause("router", std::chrono::seconds(1));
  c_.world.RunFor(kTtl);
  EXPECT_TRUE(c_.Answered(101));
  EXPECT_EQ(c_.CallsSeen(), 0U);
}

}  // namespace
}  // namespace etalon::router
