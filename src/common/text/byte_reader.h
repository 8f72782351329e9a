// Byte streams that are read once, in constant memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"

namespace etalon::text {

inline constexpr std::size_t kChunkBytes = std::size_t{64} << 10;

class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // Appends the next bytes to `out`, or nothing at the end of the stream. On failure, the bytes
  // that were appended are those before the fault.
  virtual Status Read(std::string* out) = 0;
};

// A source of `bytes`, which must outlive it, in pieces of `chunk` bytes.
std::unique_ptr<ByteSource> MemorySource(std::string_view bytes, std::size_t chunk = kChunkBytes);

// Adds lookahead to a source.
class ByteReader {
 public:
  explicit ByteReader(std::unique_ptr<ByteSource> source) : source_(std::move(source)) {}

  // All buffered bytes: at least `count`, unless the stream has ended or failed. The view is valid
  // until the next Peek.
  std::string_view Peek(std::size_t count = 1);
  // Consumes bytes that Peek has returned.
  void Skip(std::size_t count) { position_ += count; }
  // Consumes the rest. OUT_OF_RANGE as soon as it exceeds `limit` bytes.
  Result<std::string> ReadAll(std::size_t limit);

  // Why Peek returned too few bytes. OK at the regular end of the stream.
  const Status& status() const { return status_; }
  // The part of the bytes read from the source that has been consumed, from 0 to 1.
  double ConsumedFraction() const;

 private:
  std::unique_ptr<ByteSource> source_;
  std::string buffer_;
  std::size_t position_ = 0;
  std::uint64_t discarded_ = 0;
  bool ended_ = false;
  Status status_;
};

}  // namespace etalon::text
