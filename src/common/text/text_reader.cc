#include "common/text/text_reader.h"

#include <fmt/format.h>

#include "common/text/gzip.h"

namespace etalon::text {
namespace {

constexpr char kFileErrorHint[] = "file position";
constexpr std::size_t kSignatureBytes = 6;

Status RejectBinaryFormat(std::string_view start) {
  constexpr std::pair<std::string_view, const char*> kFormats[] = {
      {"PK\x03\x04", "a ZIP archive or an Excel workbook; extract it, or save the sheet as CSV"},
      {"\xD0\xCF\x11\xE0", "an Excel workbook; save the sheet as CSV"},
      {"PAR1\x15", "a Parquet file; convert it to JSON Lines or CSV"},
      {"\x28\xB5\x2F\xFD", "compressed with zstd; decompress it first"},
      {"\xFD\x37zXZ", "compressed with xz; decompress it first"},
      {"BZh91A", "compressed with bzip2; decompress it first"},
      {"\x1F\x8B", "compressed twice; decompress it first"}};
  for (const auto& [signature, what] : kFormats) {
    if (start.starts_with(signature)) return InvalidArgument(std::string("the file is ") + what);
  }
  return OkStatus();
}

}  // namespace

Status FileError(std::string_view file, std::uint64_t line, const Status& cause) {
  return {cause.code(), cause.reason(), fmt::format("{}:{}: {}", file, line, cause.message()),
          Hint{.number = line, .text = kFileErrorHint}};
}

bool IsFileError(const Status& status) { return status.hint().text == kFileErrorHint; }

Result<TextReader> TextReader::Open(std::unique_ptr<ByteSource> source, std::string name,
                                    const std::string& encoding) {
  ByteReader bytes(std::move(source));
  const bool compressed = bytes.Peek(2).starts_with("\x1F\x8B");
  if (compressed) bytes = ByteReader(Gunzip(std::move(bytes)));
  const std::string_view start = bytes.Peek(kSignatureBytes);
  if (const Status binary = RejectBinaryFormat(start); !binary.ok())
    return FileError(name, 1, binary);
  Encoding found = DetectEncoding(start);
  if (found.bom.empty() && !encoding.empty()) found.name = encoding;
  bytes.Skip(found.bom.size());
  if (found.name != kUtf8) {
    auto converted = Transcode(std::move(bytes), found.name, kUtf8);
    if (!converted.ok()) return FileError(name, 1, converted.status());
    bytes = ByteReader(*std::move(converted));
  }
  return TextReader(std::move(bytes), std::move(name), std::move(found), compressed);
}

void TextReader::Skip(std::size_t count) {
  for (const char c : bytes_.Peek(0).substr(0, count)) {
    if (c == '\r' || (c == '\n' && !after_cr_)) ++line_;
    after_cr_ = c == '\r';
  }
  bytes_.Skip(count);
}

Result<std::string> TextReader::ReadAll(std::size_t limit) {
  auto all = bytes_.ReadAll(limit);
  if (all.ok()) return all;
  ETALON_RETURN_IF_ERROR(EndStatus());
  return FileError(name_, line_, all.status());
}

Status TextReader::EndStatus() {
  if (bytes_.status().ok()) return OkStatus();
  Skip(bytes_.Peek(0).size());
  return FileError(name_, line_, bytes_.status());
}

Status TextReader::Error(std::uint64_t line, std::string cause) const {
  return FileError(name_, line, InvalidArgument(std::move(cause)));
}

}  // namespace etalon::text
