#include "rpc/frames.h"

#include <grpcpp/support/proto_buffer_reader.h>
#include <grpcpp/support/slice.h>

#include <protozero/pbf_writer.hpp>
#include <vector>

namespace etalon::rpc {
namespace {

// Adding to a frame of this size copies it, which costs more than another frame does.
constexpr std::size_t kLargeFrameBytes = 256U << 10U;

// Large buffers start on a page, so the element's header shifts this copy by a few bytes. On AMD
// processors, that makes the instruction that memcpy uses above 2 KiB several times slower.
void AddLargeElement(std::string* bytes, std::uint32_t field, std::string_view element) {
  constexpr std::size_t kPieceBytes = 2048;
  constexpr auto kType = static_cast<std::uint32_t>(protozero::pbf_wire_type::length_delimited);
  protozero::add_varint_to_buffer(bytes, (field << 3U) | kType);
  protozero::add_varint_to_buffer(bytes, element.size());
  bytes->reserve(bytes->size() + element.size());
  for (std::size_t offset = 0; offset < element.size(); offset += kPieceBytes)
    bytes->append(element.substr(offset, kPieceBytes));
}

// The bytes stay where they are; gRPC frees them.
grpc::ByteBuffer Give(std::string bytes) {
  auto* owned = new std::string(std::move(bytes));
  const grpc::Slice slice(
      owned->data(), owned->size(), [](void* string) { delete static_cast<std::string*>(string); },
      owned);
  return grpc::ByteBuffer(&slice, 1);
}

}  // namespace

std::optional<Frame> Frame::Parse(std::string bytes) {
  Frame frame;
  frame.bytes_ = std::move(bytes);
  try {
    using protozero::pbf_wire_type;
    using protozero::tag_and_type;
    protozero::pbf_reader reader(frame.bytes_);
    while (reader.next()) {
      switch (reader.tag_and_type()) {
        case tag_and_type(kMessages, pbf_wire_type::length_delimited):
          reader.skip();
          ++frame.messages_;
          break;
        case tag_and_type(kClosing, pbf_wire_type::varint):
          frame.closing_ = reader.get_bool();
          break;
        default:
          reader.skip();
      }
    }
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  return frame;
}

void Frame::Add(std::string_view message) {
  if (message.size() < kLargeFrameBytes) {
    AddElement(&bytes_, kMessages, message);
  } else {
    AddLargeElement(&bytes_, kMessages, message);
  }
  ++messages_;
}

void Frame::Append(const Frame& messages) {
  bytes_ += messages.bytes_;
  messages_ += messages.messages_;
}

void Frame::SetClosing() {
  protozero::pbf_writer(bytes_).add_bool(kClosing, true);
  closing_ = true;
}

bool Decode(grpc::ByteBuffer* buffer, google::protobuf::MessageLite* message) {
  grpc::ProtoBufferReader reader(buffer);
  const bool good = reader.status().ok() && message->ParseFromZeroCopyStream(&reader);
  buffer->Clear();
  return good;
}

grpc::ByteBuffer Encode(const google::protobuf::MessageLite& message) {
  return Give(message.SerializeAsString());
}

grpc::ByteBuffer EncodeFrame(Frame frame) { return Give(std::move(frame).Take()); }

std::optional<Frame> DecodeFrame(grpc::ByteBuffer* buffer) {
  std::vector<grpc::Slice> slices;
  if (!buffer->Dump(&slices).ok()) return std::nullopt;
  std::string bytes;
  bytes.reserve(buffer->Length());
  for (const grpc::Slice& slice : slices) {
    bytes.append(reinterpret_cast<const char*>(slice.begin()), slice.size());
  }
  buffer->Clear();
  return Frame::Parse(std::move(bytes));
}

bool Outbox::Push(std::string_view message) {
  const std::size_t size = message.size() + kFrameOverhead;
  if (!frames_.empty() && bytes_ + size > bound_) return false;
  if (frames_.empty() || frames_.back().messages() >= frame_messages_ ||
      frames_.back().bytes().size() >= kLargeFrameBytes ||
      frames_.back().bytes().size() + size > frame_bytes_) {
    frames_.emplace_back();
  }
  Frame& frame = frames_.back();
  bytes_ -= frame.bytes().size();
  frame.Add(message);
  bytes_ += frame.bytes().size();
  ++messages_;
  return true;
}

Frame Outbox::Take(std::size_t messages) {
  if (frames_.empty()) return Frame();
  Frame frame = std::move(frames_.front());
  frames_.pop_front();
  while (!frames_.empty() && frame.messages() + frames_.front().messages() <= messages &&
         frame.bytes().size() < kLargeFrameBytes &&
         frame.bytes().size() + frames_.front().bytes().size() <= frame_bytes_) {
    frame.Append(frames_.front());
    frames_.pop_front();
  }
  bytes_ -= frame.bytes().size();
  messages_ -= frame.messages();
  return frame;
}

void Outbox::Clear() {
  frames_.clear();
  bytes_ = 0;
  messages_ = 0;
}

}  // namespace etalon::rpc
