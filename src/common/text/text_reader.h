// Text files as editors, spreadsheets and other programs save them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"
#include "common/text/byte_reader.h"
#include "common/text/encoding.h"

namespace etalon::text {

// `cause` with a message that starts with "FILE:LINE: ".
Status FileError(std::string_view file, std::uint64_t line, const Status& cause);
// Whether FileError made this status. Programs print these messages without a prefix.
bool IsFileError(const Status& status);

// Decompresses gzip, converts to UTF-8, drops the byte order mark and counts lines. LF, CRLF and
// CR each end a line and are passed on unchanged. Input in UTF-8 is not validated.
class TextReader {
 public:
  // `name` is for error messages. `encoding` applies to a file without a byte order mark; if it is
  // empty, the encoding is detected. Fails for well-known binary formats. All failures of this
  // class are FileErrors.
  static Result<TextReader> Open(std::unique_ptr<ByteSource> source, std::string name,
                                 const std::string& encoding = {});

  // As in ByteReader.
  std::string_view Peek(std::size_t count = 1) { return bytes_.Peek(count); }
  void Skip(std::size_t count);
  Result<std::string> ReadAll(std::size_t limit);
  double ConsumedFraction() const { return bytes_.ConsumedFraction(); }
  // Call when Peek returned too few bytes. If the cause is a failure, consumes the text before it
  // and returns it with its line.
  Status EndStatus();

  // INVALID_ARGUMENT at `line` of this file.
  Status Error(std::uint64_t line, std::string cause) const;

  const std::string& name() const { return name_; }
  std::uint64_t line() const { return line_; }  // of the next byte, from 1
  const Encoding& encoding() const { return encoding_; }
  bool compressed() const { return compressed_; }

 private:
  TextReader(ByteReader bytes, std::string name, Encoding encoding, bool compressed)
      : bytes_(std::move(bytes)),
        name_(std::move(name)),
        encoding_(std::move(encoding)),
        compressed_(compressed) {}

  ByteReader bytes_;
  std::string name_;
  Encoding encoding_;
  bool compressed_;
  std::uint64_t line_ = 1;
  bool after_cr_ = false;
};

}  // namespace etalon::text
