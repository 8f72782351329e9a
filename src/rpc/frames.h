// Frames: what travels on every stream of this system. v1::Frame, v1::ClientFrame and
// v1::ClientReplyFrame have the same bytes (a list of messages, and "closing"), so one class serves
// all three.
#pragma once

#include <google/protobuf/message_lite.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "proto/elements.h"

namespace etalon::rpc {

// More than a frame adds to the bytes of one message.
inline constexpr std::size_t kFrameOverhead = 64;

// Messages that travel together, in one block of memory: the serialized frame.
class Frame {
 public:
  Frame() = default;
  explicit Frame(std::string_view message) { Add(message); }
  // Nothing when the bytes are no frame.
  static std::optional<Frame> Parse(std::string bytes);

  void Add(std::string_view message);
  void Append(const Frame& messages);
  // The sender stops: it is sent no new calls on this stream.
  void SetClosing();

  // Gives each message to `take`, in order, as a view that lives as long as this frame.
  template <class Take>
  void ForEach(Take take) const {
    ForEachElement(bytes_, kMessages, std::move(take));
  }
  std::size_t messages() const { return messages_; }  // count
  bool closing() const { return closing_; }
  const std::string& bytes() const { return bytes_; }
  std::string Take() && { return std::move(bytes_); }

 private:
  static constexpr std::uint32_t kMessages = 1;  // the fields of v1::Frame
  static constexpr std::uint32_t kClosing = 2;

  std::string bytes_;
  std::size_t messages_ = 0;
  bool closing_ = false;
};

// False when the bytes are no such message. The buffer is used up.
bool Decode(grpc::ByteBuffer* buffer, google::protobuf::MessageLite* message);
grpc::ByteBuffer Encode(const google::protobuf::MessageLite& message);

grpc::ByteBuffer EncodeFrame(Frame frame);
// Nothing when the bytes are no frame. The buffer is used up.
std::optional<Frame> DecodeFrame(grpc::ByteBuffer* buffer);

// Messages that wait for the write in flight to end, in the frames that they will leave in; bounded
// in bytes. Not thread-safe.
class Outbox {
 public:
  // `bound`: of all that waits. A frame gets as much as fits into so many bytes and messages, but
  // one message at least.
  Outbox(std::size_t bound, std::size_t frame_bytes, std::size_t frame_messages)
      : bound_(bound), frame_bytes_(frame_bytes), frame_messages_(frame_messages) {}

  // False when it would go over the bound. An empty outbox takes any one message.
  bool Push(std::string_view message);
  // The next frame; those behind it join it as long as it has `messages` at most. An empty one when
  // nothing waits.
  Frame Take(std::size_t messages = 0);
  void Clear();
  void set_bound(std::size_t bound) { bound_ = bound; }

  bool empty() const { return frames_.empty(); }
  std::size_t bytes() const { return bytes_; }  // of the frames, so empty messages cannot pile up
  std::size_t messages() const { return messages_; }

 private:
  std::size_t bound_;
  const std::size_t frame_bytes_;
  const std::size_t frame_messages_;
  std::size_t bytes_ = 0;
  std::size_t messages_ = 0;
  std::deque<Frame> frames_;
};

}  // namespace etalon::rpc
