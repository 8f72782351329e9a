// Many calls through a whole router: bounds and frames.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "proto/wire.h"
#include "router/testing/cluster.h"

namespace etalon::router {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::Cluster;
using testing::ClusterOptions;

TEST(RouterCalls, BytesOfOneClientAreBoundedBeforeAnythingIsQueued) {
  ClusterOptions options;
  options.router.calls.client_bytes = 1000;
  Cluster c(options);
  c.Start();
  c.leader(0).mute_calls = true;
  std::vector<std::uint64_t> ids;
  for (int i = 0; i < 30; ++i) ids.push_back(c.SendCall(c.Make("put", 0)));
  c.world.RunFor(milliseconds(50));
  std::size_t refused = 0;
  for (std::uint64_t id : ids) {
    if (!c.Answered(id)) continue;
    EXPECT_EQ(c.answers[id].call().status().code(),
              static_cast<unsigned>(Code::kResourceExhausted));
    ++refused;
  }
  EXPECT_GT(refused, 10u);
  EXPECT_LT(refused, 30u);
  EXPECT_EQ(c.leader(0).calls().size(), 30 - refused);
  // Another client has its own bound; what is answered makes room.
  const auto other = c.SendCall(c.Make("put", 1), "client2");
  EXPECT_EQ(c.Await(other).call().status().code(), 0u);
  for (std::uint64_t id : ids) c.Await(id);
  EXPECT_EQ(c.Call(c.Make("put", 1)).status().code(), 0u);
}

TEST(RouterCalls, BytesForOnePeerAreBounded) {
  ClusterOptions options;
  options.router.calls.outbox.peer_bytes = 400;
  Cluster c(options);
  c.Start();
  c.leader(0).mute_calls = true;
  std::vector<std::uint64_t> ids;
  for (int i = 0; i < 30; ++i) ids.push_back(c.SendCall(c.Make("put", 0)));
  c.world.RunFor(milliseconds(50));
  std::size_t refused = 0;
  for (std::uint64_t id : ids) refused += c.Answered(id);
  EXPECT_GT(refused, 10u);
  EXPECT_LT(refused, 30u);
  EXPECT_EQ(c.Call(c.Make("put", 1)).status().code(), 0u) << "the other shard serves";
}

TEST(RouterCalls, CallsThatCameInAFrameAreAnsweredInFrames) {
  Cluster c;
  c.Start();
  v1::ClientFrame calls;
  std::uint64_t bytes = 0;
  std::map<std::uint64_t, Code> expected;
  for (const auto& [id, bucket] : {std::pair(5u, 0u), {6u, 1u}, {7u, 4711u}}) {
    v1::ClientCall call = c.Make("put", bucket);
    call.set_id(id);
    calls.add_calls(call.SerializeAsString());
    bytes += calls.calls().rbegin()->size();
    expected[id] = bucket == 4711 ? Code::kOutOfRange : Code::kOk;
  }
  c.SendFrame(calls);
  std::map<std::uint64_t, Code> got;
  std::uint64_t answered = 0;
  ASSERT_TRUE(c.world.RunUntil(
      [&] {
        for (const v1::ClientReplies& replies : std::exchange(c.replies, {})) {
          answered += replies.call_bytes();
          v1::ClientReplyFrame frame;
          EXPECT_TRUE(frame.ParseFromString(replies.frame()));
          for (const std::string& one : frame.replies()) {
            v1::ClientReply reply;
            EXPECT_TRUE(reply.ParseFromString(one));
            got[reply.id()] = FromProto(reply.status()).code();
          }
        }
        return got.size() >= 3;
      },
      seconds(10)));
  EXPECT_EQ(got, expected);
  EXPECT_EQ(answered, bytes);
}

TEST(RouterCalls, OfAFrameWithWhatIsNoCallNoneIsBegun) {
  Cluster c;
  c.Start();
  v1::ClientFrame calls;
  calls.add_calls(c.Make("put", 0).SerializeAsString());
  calls.add_calls("\xff\xff");
  c.SendFrame(calls);
  ASSERT_TRUE(c.world.RunUntil([&] { return !c.replies.empty(); }, seconds(10)));
  EXPECT_EQ(FromProto(c.replies[0].malformed()).code(), Code::kInvalidArgument);
  EXPECT_EQ(c.CallsSeen(), 0u);
}

}  // namespace
}  // namespace etalon::router
