// What the JSON and CSV readers have in common.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"

namespace etalon::ctl {

// The message for input that is not UTF-8.
inline constexpr char kNotUtf8[] =
    "the text is not valid UTF-8; save the file as UTF-8, or name its encoding, for example "
    "--encoding windows-1252";

struct Field {
  bool is_string = false;
  std::string text;  // a string is decoded; any other value is its source text

  bool IsNull() const { return !is_string && text == "null"; }
  bool IsObject() const { return !is_string && text.starts_with('{'); }
};

struct Document {
  std::uint64_t line = 0;               // where it starts
  std::string source;                   // a JSON object
  std::map<std::string, Field> fields;  // the requested top-level fields that it has
};

class DocumentReader {
 public:
  virtual ~DocumentReader() = default;
  // Returns nullopt at the end of the input. A failure is a FileError and ends the reading.
  virtual Result<std::optional<Document>> Next() = 0;
  // Where the input so far could also be read in another way. Each starts with file and line, and
  // there is at most one of a kind.
  virtual std::vector<std::string> Warnings() const { return {}; }
};

}  // namespace etalon::ctl
