#include "router/call/outbox.h"

#include <gtest/gtest.h>

#include <utility>

#include "etalon/v1/call.pb.h"

namespace etalon::router {
namespace {

struct Sent {
  NodeName peer;
  v1::CallFrame frame;
};

class OutboxTest : public ::testing::Test {
 protected:
  using Kind = Outbox::Kind;
  void Queue(const NodeName& peer, std::uint64_t id, std::string call, Kind kind = Kind::kWrite) {
    outbox.Queue(now, peer, kind, id, std::move(call));
  }
  void Release(const NodeName& peer, std::uint64_t bytes, Kind kind = Kind::kWrite) {
    outbox.Release(peer, kind, bytes);
  }
  std::vector<Outbox::NotSent> Flush(SendResult result = SendResult::kQueued) {
    sent.clear();
    v1::CallFrame head;
    head.set_topology_version(5);
    return outbox.Flush(now, head, [&](const NodeName& peer, std::string frame) {
      sent.push_back({peer, {}});
      EXPECT_TRUE(sent.back().frame.ParseFromString(frame));
      return result;
    });
  }
  // The calls of each frame that left.
  std::vector<int> Sizes() const {
    std::vector<int> sizes;
    for (const Sent& s : sent) sizes.push_back(s.frame.calls_size());
    return sizes;
  }
  SteadyTime now{std::chrono::seconds(100)};
  Outbox outbox{{.peer_bytes = 100, .frame_bytes = 50, .enough = 8}};
  std::vector<Sent> sent;
};

TEST_F(OutboxTest, OneFrameForEachPeerATurn) {
  Queue("b", 1, "one");
  Queue("a", 2, "two");
  Queue("b", 3, "three");
  EXPECT_FALSE(outbox.empty());
  EXPECT_TRUE(Flush().empty());
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(sent[0].peer, "a");
  EXPECT_EQ(sent[1].peer, "b");
  ASSERT_EQ(sent[1].frame.calls_size(), 2);
  EXPECT_EQ(sent[1].frame.calls(0), "one");
  EXPECT_EQ(sent[1].frame.calls(1), "three");
  EXPECT_EQ(sent[1].frame.topology_version(), 5u);
  EXPECT_TRUE(outbox.empty());
  Flush();
  EXPECT_TRUE(sent.empty());
}

TEST_F(OutboxTest, FramesAreBounded) {
  for (std::uint64_t id = 1; id <= 5; ++id) Queue("a", id, std::string(20, 'x'));
  Queue("a", 6, std::string(70, 'y'));
  Queue("a", 7, "z");
  EXPECT_TRUE(Flush().empty());
  EXPECT_EQ(Sizes(), (std::vector<int>{2, 2, 1, 1, 1})) << "a large call is a frame of its own";
}

TEST_F(OutboxTest, FewCallsWaitWhileMoreAreOnTheirWay) {
  auto queue = [this, id = std::uint64_t{0}](int calls, Kind kind) mutable {
    for (int i = 0; i < calls; ++i) Queue("a", ++id, "x", kind);
  };
  queue(3, Kind::kWrite);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{3}) << "nothing is on its way";
  EXPECT_EQ(outbox.flush_at(), SteadyTime::max());
  queue(2, Kind::kWrite);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{});
  EXPECT_EQ(outbox.flush_at(), now + std::chrono::milliseconds(1));
  Release("a", 1);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{2}) << "as many as are on their way";

  queue(1, Kind::kWrite);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{});
  queue(1, Kind::kRead);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{2}) << "reads wait for no writes, and take these along";

  queue(1, Kind::kWrite);
  now += std::chrono::milliseconds(1);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{1}) << "not for long";
  queue(5, Kind::kWrite);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{});
  queue(3, Kind::kWrite);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{8}) << "enough";
}

TEST_F(OutboxTest, WhatWasGivenUpBeforeItLeftIsForgotten) {
  Queue("a", 1, "one");
  Release("a", 3);
  Flush();
  EXPECT_EQ(Sizes(), std::vector<int>{1});
  EXPECT_TRUE(outbox.empty());
  EXPECT_EQ(outbox.flush_at(), SteadyTime::max());
}

TEST_F(OutboxTest, BytesInFlightAreBoundedForEachPeer) {
  EXPECT_TRUE(outbox.HasRoom("a", 1000)) << "a call over the bound goes alone";
  Queue("a", 1, std::string(90, 'x'));
  EXPECT_FALSE(outbox.HasRoom("a", 20));
  EXPECT_TRUE(outbox.HasRoom("a", 10));
  EXPECT_TRUE(outbox.HasRoom("b", 20));
  Flush();
  EXPECT_FALSE(outbox.HasRoom("a", 20)) << "sent is not answered";
  Release("a", 90);
  EXPECT_TRUE(outbox.HasRoom("a", 1000));
  EXPECT_EQ(outbox.bytes(), 0u);
}

TEST_F(OutboxTest, TakesBackWhatDidNotLeaveYet) {
  Queue("a", 1, "one");
  Flush();
  Queue("a", 2, "two");
  Queue("b", 3, "three");
  EXPECT_EQ(outbox.TakeBack("a"), std::set<std::uint64_t>{2});
  EXPECT_EQ(outbox.TakeBack("a"), std::set<std::uint64_t>{});
  Flush();
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_EQ(sent[0].peer, "b");
}

TEST_F(OutboxTest, TellsWhatDidNotLeave) {
  Queue("a", 1, "one");
  Queue("a", 2, "two");
  const auto failed = Flush(SendResult::kFull);
  ASSERT_EQ(failed.size(), 1u);
  EXPECT_EQ(failed[0].peer, "a");
  EXPECT_EQ(failed[0].why, SendResult::kFull);
  EXPECT_EQ(failed[0].ids, (std::vector<std::uint64_t>{1, 2}));
}

}  // namespace
}  // namespace etalon::router
