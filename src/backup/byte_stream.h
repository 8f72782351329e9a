// Content that is passed on in pieces, because it may be too large for memory.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"

namespace etalon::backup {

// Receives the next piece, which may have any size.
using ByteSink = std::function<Status(std::string_view piece)>;
// Passes all of its content to the sink, and fails if the sink does.
using ByteSource = std::function<Status(const ByteSink& sink)>;

// `bytes` must outlive the result.
inline ByteSource SourceOf(std::string_view bytes) {
  return [bytes](const ByteSink& sink) { return sink(bytes); };
}

// `expected_bytes` is only a hint, which saves copies.
inline Result<std::string> ReadAll(const ByteSource& source, std::uint64_t expected_bytes = 0) {
  std::string bytes;
  bytes.reserve(std::min<std::uint64_t>(expected_bytes, 16u << 20));
  ETALON_RETURN_IF_ERROR(source([&bytes](std::string_view piece) {
    bytes.append(piece);
    return OkStatus();
  }));
  return bytes;
}

// Turns pieces into lines without their "\n". After the first failure of `on_line`, it discards its
// input and keeps returning that failure.
class LineSplitter {
 public:
  using OnLine = std::function<Status(std::string_view line)>;

  explicit LineSplitter(OnLine on_line) : on_line_(std::move(on_line)) {}

  Status Add(std::string_view piece) {
    while (failure_.ok()) {
      const std::size_t end = piece.find('\n');
      line_.append(piece.substr(0, end));
      if (end == std::string_view::npos) break;
      failure_ = on_line_(std::exchange(line_, {}));
      piece.remove_prefix(end + 1);
    }
    return failure_;
  }

  // The last line needs no "\n".
  Status Finish() { return Add(line_.empty() ? "" : "\n"); }

 private:
  const OnLine on_line_;
  std::string line_;
  Status failure_;
};

}  // namespace etalon::backup
