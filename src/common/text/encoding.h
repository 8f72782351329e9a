// Character encodings: detection and conversion.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/text/byte_reader.h"

namespace etalon::text {

inline constexpr char kUtf8[] = "UTF-8";
inline constexpr std::string_view kUtf8Bom = "\xEF\xBB\xBF";

struct Encoding {
  std::string name = kUtf8;  // as iconv knows it
  std::string bom = {};      // the byte order mark that the text starts with, if any
};

// Detects UTF-8, UTF-16 and UTF-32 from the first four bytes. Without a byte order mark, the zero
// bytes of an ASCII first character identify UTF-16 and UTF-32.
Encoding DetectEncoding(std::string_view start);

// Converts `input` between two encodings. INVALID_ARGUMENT for an unknown encoding, and from the
// source for bytes that are invalid in `from`.
Result<std::unique_ptr<ByteSource>> Transcode(ByteReader input, const std::string& from,
                                              const std::string& to);

// UTF-8 `text` as a file in `encoding` stores it, byte order mark included.
Result<std::string> Encode(std::string_view text, const Encoding& encoding);

}  // namespace etalon::text
