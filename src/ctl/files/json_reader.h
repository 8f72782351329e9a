// Reads JSON objects one at a time and keeps their source text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/status.h"
#include "common/text/text_reader.h"
#include "ctl/files/document.h"

namespace etalon::ctl {

// Enough for the largest sharding key and value, with every byte escaped as \u0000.
inline constexpr std::size_t kMaxJsonObjectBytes = std::size_t{16} << 20;

// The input is a sequence of objects (JSON Lines, or indented), or arrays of objects.
class JsonReader : public DocumentReader {
 public:
  JsonReader(text::TextReader* input, std::set<std::string> fields)
      : input_(*input), fields_(std::move(fields)) {}

  Result<std::optional<Document>> Next() override;

 private:
  enum class State : std::uint8_t {
    kStart,
    kSequence,
    kArrayStart,
    kAfterElement,
    kAfterComma,
    kAfterArray
  };

  // Consumes the punctuation before the next object. Returns false at the end of the input.
  Result<bool> SeekObject();
  Status Unexpected(const char* expected);
  Result<Document> ParseObject();

  text::TextReader& input_;
  const std::set<std::string> fields_;
  State state_ = State::kStart;
};

}  // namespace etalon::ctl
