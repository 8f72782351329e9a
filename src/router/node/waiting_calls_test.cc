// The share of an unresponsive shard, the pacing of reads, and the alert for limits.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "router/testing/cluster.h"
#include "router/testing/maps.h"

namespace etalon::router {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct FakeStream : Clients {
  bool Retries(const NodeName&) override { return retries; }
  std::optional<std::size_t> UnreadBytes(const NodeName&) override { return unread; }
  void SetParked(const NodeName&, std::size_t calls, std::size_t, std::string_view) override {
    parked = calls;
  }

  bool retries = false;
  std::size_t unread = 0;
  std::size_t parked = 0;
};

class WaitingCallsTest : public ::testing::Test {
 protected:
  using Outcomes = std::map<v1::Reason, int>;
  static constexpr v1::Reason kSuccess = {};

  void Start() {
    options_.router.clients = stream_;
    c_ = std::make_unique<testing::Cluster>(options_);
    c_->Start();
  }

  // Bucket 0 is on shard s0, and bucket 1 on s1.
  void Send(int count, const std::string& function, std::uint64_t bucket, bool with_id = false) {
    v1::ClientCall call = c_->Make(function, bucket, v1::MODE_RW, 30'000);
    if (with_id) call.mutable_request()->set_client(7);
    call.set_id(++frames_);
    v1::ClientFrame frame;
    for (int i = 0; i < count; ++i) frame.add_calls(call.SerializeAsString());
    c_->SendFrame(frame);
  }

  // Counts the replies that arrive in this time. Every error must name shard s0.
  Outcomes RunFor(Duration time) {
    c_->world.RunFor(time);
    Outcomes outcomes;
    v1::ClientReplyFrame frame;
    v1::ClientReply reply;
    for (const v1::ClientReplies& replies : std::exchange(c_->replies, {})) {
      EXPECT_TRUE(frame.ParseFromString(replies.frame()));
      for (const std::string& bytes : frame.replies()) {
        EXPECT_TRUE(reply.ParseFromString(bytes));
        answered_frames_.insert(reply.id());
        ++outcomes[reply.status().reason()];
        const std::string& error = reply.status().message();
        EXPECT_TRUE(error.empty() || error.find("shard s0") != std::string::npos) << error;
      }
    }
    return outcomes;
  }

  const std::shared_ptr<FakeStream> stream_ = std::make_shared<FakeStream>();
  std::uint64_t frames_ = 0;
  std::set<std::uint64_t> answered_frames_;
  testing::ClusterOptions options_;
  std::unique_ptr<testing::Cluster> c_;
};

TEST_F(WaitingCallsTest, AClientThatRetriesKeepsOnlyAShare) {
  stream_->retries = true;
  Start();
  c_->leader(0).mute = true;
  Send(1200, "get", 0);
  EXPECT_EQ(RunFor(milliseconds(1300)), (Outcomes{{v1::REASON_OVERLOADED, 1200 - 512}}));
  Send(10, "get", 0);
  Send(2000, "get", 1);
  EXPECT_EQ(RunFor(milliseconds(50)), (Outcomes{{kSuccess, 2000}, {v1::REASON_OVERLOADED, 10}}));
  c_->leader(0).mute = false;
  EXPECT_EQ(RunFor(seconds(2)), (Outcomes{{kSuccess, 512}}));
  EXPECT_EQ(stream_->parked, 0U);
}

TEST_F(WaitingCallsTest, AReturnedWriteThatWasSentHasAnUnknownOutcome) {
  stream_->retries = true;
  Start();
  c_->leader(0).mute_calls = true;
  Send(600, "put", 0, /*with_id=*/true);
  EXPECT_EQ(RunFor(seconds(2)), (Outcomes{{v1::REASON_OUTCOME_UNKNOWN, 88}}));
  Send(5, "put", 0, /*with_id=*/true);
  EXPECT_EQ(RunFor(milliseconds(50)), (Outcomes{{v1::REASON_OVERLOADED, 5}}));
}

TEST_F(WaitingCallsTest, TheFunctionsThatRunAreReturnedLast) {
  stream_->retries = true;
  Start();
  c_->leader(0).mute_calls = true;
  Send(10, "m.f", 0, /*with_id=*/true);
  RunFor(milliseconds(20));
  Send(600, "m.f", 0, /*with_id=*/true);
  EXPECT_EQ(RunFor(seconds(2)), (Outcomes{{v1::REASON_OUTCOME_UNKNOWN, 98}}));
  EXPECT_EQ(answered_frames_, std::set<std::uint64_t>{2});
}

TEST_F(WaitingCallsTest, OnlyMutatesThatReturnValuesArePaced) {
  Start();
  c_->leader(0).hold_replies = true;
  for (const v1::Previous previous : {v1::PREVIOUS_VALUE, v1::PREVIOUS_FOUND}) {
    v1::MutateArgs args;
    args.add_changes()->set_previous(previous);
    args.add_changes();
    v1::ClientCall call = c_->Make("mutate", 0);
    call.set_args(args.SerializeAsString());
    v1::ClientFrame frame;
    for (int i = 0; i < 40; ++i) frame.add_calls(call.SerializeAsString());
    c_->SendFrame(frame);
  }
  RunFor(milliseconds(50));
  EXPECT_EQ(c_->CallsSeen(), ReadPacer::kInitialWindow + 40);
}

TEST_F(WaitingCallsTest, SlowFunctionsHoldUpNoOthers) {
  Start();
  c_->leader(0).hold_replies = true;
  Send(40, "m.f", 0);
  RunFor(milliseconds(300));
  EXPECT_EQ(c_->CallsSeen(), 40U);
}

TEST_F(WaitingCallsTest, AnOverloadedShardKeepsOnlyAShare) {
  stream_->retries = true;
  Start();
  c_->leader(0).refuse = [](const v1::Call&) { return ResourceExhausted("full"); };
  Send(600, "put", 0, /*with_id=*/true);
  EXPECT_EQ(RunFor(seconds(2)), (Outcomes{{v1::REASON_OVERLOADED, 88}}));
}

TEST_F(WaitingCallsTest, AnElectionFailsNoCallThatWouldNotBeRetried) {
  for (const bool retries : {false, true}) {
    stream_->retries = retries;
    options_.router.calls.parking.client_bytes = std::uint64_t{1} << 20;
    Start();
    c_->shard(0).Lead("");
    Send(2000, "put", 0, /*with_id=*/!retries);
    EXPECT_EQ(RunFor(seconds(4)), Outcomes());
    c_->shard(0).Lead("s0-0");
    EXPECT_EQ(RunFor(seconds(2)), (Outcomes{{kSuccess, 2000}}));
  }
}

TEST_F(WaitingCallsTest, ParkedCallsLeaveTheByteLimitsToOtherShards) {
  options_.router.calls.client_bytes = options_.router.calls.total_bytes = 10'000;
  options_.router.calls.outbox.peer_bytes = 10'000;
  Start();
  c_->shard(0).Lead("");
  for (int round = 0; round < 5; ++round) {
    Send(100, "put", 0);
    EXPECT_EQ(RunFor(seconds(1)), Outcomes());
    Send(100, "put", 1);
    EXPECT_EQ(RunFor(milliseconds(50)), (Outcomes{{kSuccess, 100}}));
  }
  EXPECT_EQ(stream_->parked, 500U);
  c_->shard(0).Lead("s0-0");
  EXPECT_EQ(RunFor(seconds(3)), (Outcomes{{kSuccess, 500}}));
}

TEST_F(WaitingCallsTest, ALongOutageReturnsTheCallsThatCannotBeParked) {
  options_.router.calls.parking.total_bytes = 100'000;
  Start();
  c_->shard(0).Lead("");
  Send(200, "put", 0);
  const Outcomes returned = RunFor(seconds(6));
  const int parked = static_cast<int>(stream_->parked);
  EXPECT_EQ(returned, (Outcomes{{v1::REASON_OVERLOADED, 200 - parked}}));
  EXPECT_EQ(RunFor(seconds(25)), (Outcomes{{v1::REASON_NON_MASTER, parked}}));
}

TEST_F(WaitingCallsTest, MapCallsOfADeadShardMakeWayForOthers) {
  options_.router.maps.max_running = 4;
  Start();
  c_->leader(0).mute = true;
  std::uint64_t newest = 0;
  for (int i = 0; i < 4; ++i) newest = c_->Send(testing::Map({0}));
  RunFor(seconds(2));
  EXPECT_EQ(c_->Ask(testing::Map({1})).status().reason(), v1::REASON_OVERLOADED);
  RunFor(seconds(4));
  EXPECT_EQ(c_->Ask(testing::Map({1})).map_call().results_size(), 1);
  EXPECT_THAT(c_->Await(newest).map_call().status().message(), ::testing::HasSubstr("shard s0"));
}

TEST_F(WaitingCallsTest, LargeReadsWaitForTheirClientAndRunOnce) {
  stream_->retries = true;
  Start();
  c_->shard(0).data["0/k"] = std::string(10'000, 'v');
  stream_->unread = ReadPacer::kBudgetBytes;
  Send(1016, "get", 0);
  EXPECT_EQ(RunFor(seconds(8)), (Outcomes{{kSuccess, 16}}));
  stream_->unread = 0;
  EXPECT_EQ(RunFor(seconds(1)), (Outcomes{{kSuccess, 1000}}));
  EXPECT_EQ(c_->CallsSeen(), 1016U);
}

TEST_F(WaitingCallsTest, SmallReadsOpenTheWindowInTwoRoundTrips) {
  Start();
  Send(4000, "get", 0);
  EXPECT_EQ(RunFor(seconds(1)), (Outcomes{{kSuccess, 4000}}));
  EXPECT_EQ(c_->leader(0).calls().back().frame, 3U);
}

TEST_F(WaitingCallsTest, AStorageThatDeliversRepliesIsNeitherLateNorDown) {
  Start();
  testing::FakeReplica& leader = c_->leader(0);
  leader.hold_replies = true;
  for (int i = 0; i < 12; ++i) {
    Send(1, "get", 0);
    RunFor(milliseconds(5));
  }
  leader.mute = true;  // Its pongs are behind the replies.
  for (int i = 0; i < 12; ++i) {
    leader.ReleaseOne();
    EXPECT_EQ(RunFor(milliseconds(400)), (Outcomes{{kSuccess, 1}}));
  }
  EXPECT_TRUE(c_->Info().retries().empty());
}

TEST_F(WaitingCallsTest, ARejectionRaisesAnAlertForThirtySeconds) {
  options_.router.calls.client_bytes = 1;
  Start();
  Send(2, "put", 0);
  c_->world.RunFor(seconds(29));
  const v1::RouterInfoResponse info = c_->Info();
  ASSERT_EQ(info.alerts_size(), 1);
  EXPECT_EQ(info.alerts(0).code(), "WRITES_REJECTED");
  EXPECT_THAT(info.alerts(0).text(), ::testing::HasSubstr("bytes in flight per client"));
  c_->world.RunFor(seconds(2));
  EXPECT_FALSE(c_->HasAlert("WRITES_REJECTED"));
}

}  // namespace
}  // namespace etalon::router
