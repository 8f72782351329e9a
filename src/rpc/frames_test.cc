#include "rpc/frames.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "etalon/v1/router.pb.h"
#include "rpc/testing/process.h"

namespace etalon::rpc {
namespace {

using testing::FromBuffer;
using testing::ToBuffer;

std::vector<std::string> MessagesOf(const Frame& frame) {
  std::vector<std::string> messages;
  frame.ForEach([&](std::string_view message) { messages.emplace_back(message); });
  return messages;
}

Frame Closing(std::string_view message) {
  Frame frame(message);
  frame.SetClosing();
  return frame;
}

TEST(Frames, KeepMessagesInOrder) {
  const std::vector<std::string> messages = {"a", "", std::string("\0b", 2)};
  Frame sent;
  for (const std::string& message : messages) sent.Add(message);
  sent.SetClosing();
  grpc::ByteBuffer buffer = EncodeFrame(std::move(sent));
  const std::optional<Frame> frame = DecodeFrame(&buffer);
  ASSERT_TRUE(frame);
  EXPECT_EQ(MessagesOf(*frame), messages);
  EXPECT_EQ(frame->messages(), 3u);
  EXPECT_TRUE(frame->closing());
}

// One class serves all streams because the frames of clients have the same bytes.
TEST(Frames, AreTheFramesOfClientsToo) {
  v1::ClientFrame calls;
  calls.add_calls("x");
  EXPECT_EQ(FromBuffer(EncodeFrame(Frame("x"))), calls.SerializeAsString());
  v1::ClientReplyFrame replies;
  replies.add_replies("y");
  replies.set_closing(true);
  EXPECT_EQ(FromBuffer(EncodeFrame(Closing("y"))), replies.SerializeAsString());
}

TEST(Frames, LargeMessagesHaveTheSameEncoding) {
  Frame frame;
  v1::ClientFrame expected;
  for (const std::size_t size : {1, 256 << 10, (256 << 10) - 1, 300'001, 0}) {
    std::string message(size, 0);
    for (std::size_t i = 0; i < size; ++i) message[i] = static_cast<char>(i % 251);
    frame.Add(message);
    expected.add_calls(message);
  }
  EXPECT_TRUE(frame.bytes() == expected.SerializeAsString());
}

// Of a newer program, perhaps.
TEST(Frames, UnknownFieldsAreSkipped) {
  v1::ClientCall other;
  other.set_id(7);  // not of a frame's type
  other.set_timeout_millis(5);
  const std::optional<Frame> frame =
      Frame::Parse(other.SerializeAsString() + Frame("x").bytes() + other.SerializeAsString());
  ASSERT_TRUE(frame);
  EXPECT_EQ(MessagesOf(*frame), std::vector<std::string>{"x"});
  EXPECT_EQ(frame->messages(), 1u);
}

TEST(Frames, MalformedAndTruncatedBytesAreRefused) {
  grpc::ByteBuffer garbage = ToBuffer("\xff\xff\xff");
  EXPECT_FALSE(DecodeFrame(&garbage));
  const std::string whole = Frame("abcdef").bytes();
  for (std::size_t size = 1; size < whole.size(); ++size) {
    EXPECT_FALSE(Frame::Parse(whole.substr(0, size))) << size;
  }
}

TEST(Outbox, GathersWhatWaits) {
  Outbox outbox(1 << 20, 1 << 20, 100);
  for (const char* message : {"a", "b", "c"}) EXPECT_TRUE(outbox.Push(message));
  EXPECT_EQ(MessagesOf(outbox.Take()), (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_TRUE(outbox.empty());
  EXPECT_EQ(outbox.bytes(), 0u);
  EXPECT_EQ(outbox.Take().messages(), 0u);
}

TEST(Outbox, FramesAreCappedButNeverEmpty) {
  Outbox outbox(1 << 20, 2200, 3);
  for (const int size : {1000, 1000, 1000, 5000, 1, 1, 1, 1}) {
    EXPECT_TRUE(outbox.Push(std::string(static_cast<std::size_t>(size), 'x')));
  }
  std::vector<std::size_t> counts;
  while (!outbox.empty()) counts.push_back(outbox.Take().messages());
  EXPECT_EQ(counts, (std::vector<std::size_t>{2, 1, 1, 3, 1}));
}

TEST(Outbox, WholeFramesJoinWithinBothCaps) {
  Outbox outbox(1 << 20, 2200, 2);
  for (const char* message : {"a", "b", "c", "d", "e", "f"}) EXPECT_TRUE(outbox.Push(message));
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(outbox.Push(std::string(1000, 'x')));
  EXPECT_EQ(MessagesOf(outbox.Take(5)), (std::vector<std::string>{"a", "b", "c", "d"}));
  EXPECT_EQ(outbox.messages(), 6u);
  EXPECT_EQ(outbox.Take(100).messages(), 4u);
  EXPECT_EQ(outbox.Take(100).messages(), 2u);
  EXPECT_EQ(outbox.bytes(), 0u);
}

TEST(Outbox, IsBoundedInBytesOfEvenEmptyMessages) {
  Outbox outbox(1000, 1 << 20, 1 << 20);
  EXPECT_TRUE(outbox.Push(std::string(5000, 'x')));  // alone: any size
  EXPECT_FALSE(outbox.Push("y"));
  outbox.Clear();
  int pushed = 0;
  while (outbox.Push("")) ++pushed;
  EXPECT_GT(pushed, 0);
  EXPECT_LT(pushed, 1000);
  outbox.Take();
  EXPECT_TRUE(outbox.Push("y"));
}

}  // namespace
}  // namespace etalon::rpc
