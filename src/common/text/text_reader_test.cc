#include "common/text/text_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#define ZLIB_CONST
#include <zlib.h>

namespace etalon::text {
namespace {

using namespace std::string_literals;
using ::testing::StartsWith;

std::string Gzip(const std::string& plain) {
  z_stream stream{};
  EXPECT_EQ(deflateInit2(&stream, 6, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
  std::string out(deflateBound(&stream, plain.size()), '\0');
  stream.next_in = reinterpret_cast<const Bytef*>(plain.data());
  stream.avail_in = static_cast<uInt>(plain.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  EXPECT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

// The text, or the error message. The result must not depend on how the input arrives.
std::string Decoded(const std::string& bytes, const std::string& encoding = {}) {
  const auto read = [&](std::size_t chunk) {
    auto reader = TextReader::Open(MemorySource(bytes, chunk), "f", encoding);
    const auto all = reader.ok() ? reader->ReadAll(1 << 20) : reader.status();
    EXPECT_TRUE(all.ok() || IsFileError(all.status()));
    return all.ok() ? *all : all.status().message();
  };
  EXPECT_EQ(read(1), read(kChunkBytes));
  return read(3);
}

TEST(TextReader, DecodesUnicodeWithAndWithoutByteOrderMark) {
  const std::string text = "a\U0001F600";
  const std::pair<std::string, std::string> files[] = {{"\xEF\xBB\xBF", text},
                                                       {"\xFF\xFE", "a\0\x3D\xD8\x00\xDE"s},
                                                       {"\xFE\xFF", "\0a\xD8\x3D\xDE\x00"s},
                                                       {"\xFF\xFE\0\0"s, "a\0\0\0\x00\xF6\x01\0"s},
                                                       {"\0\0\xFE\xFF"s, "\0\0\0a\0\x01\xF6\x00"s}};
  for (const auto& [bom, body] : files) {
    EXPECT_EQ(Decoded(body), text);
    EXPECT_EQ(Decoded(bom + body), text);
    EXPECT_EQ(Decoded(Gzip(bom + body), "latin1"), text);
    EXPECT_EQ(*Encode(text, DetectEncoding(bom + body)), bom + body);
  }
  EXPECT_EQ(Decoded(""), "");
}

TEST(TextReader, UsesTheNamedEncoding) {
  EXPECT_EQ(Decoded("\x80\xE9", "windows-1252"), "€é");
  EXPECT_THAT(Decoded("a", "none"), StartsWith("f:1: cannot convert from encoding 'none'"));
}

TEST(TextReader, NamesTheLineOfInvalidText) {
  EXPECT_EQ(Decoded("a\0\r\0\n\0\r\0\x00\xDC"s), "f:3: the text is not valid UTF-16LE");
  EXPECT_EQ(Decoded("a\0\n\0b"s), "f:2: the file ends inside a UTF-16LE character");
  EXPECT_THAT(Decoded("PK\x03\x04...."), StartsWith("f:1: the file is a ZIP archive"));
}

TEST(TextReader, ReadsEveryGzipMemberAndRejectsDamage) {
  const std::string large(3 * kChunkBytes, 'x');
  const std::string file = Gzip("one\n") + Gzip("") + Gzip(large);
  EXPECT_EQ(Decoded(file), "one\n" + large);
  EXPECT_THAT(Decoded(file.substr(0, file.size() - 1)), StartsWith("f:2: the gzip data is trunc"));
  std::string flipped = file;
  flipped[file.size() - 6] ^= 1;
  EXPECT_THAT(Decoded(flipped), StartsWith("f:2: the gzip data is corrupt"));
  EXPECT_THAT(Decoded(Gzip(std::string(2 << 20, 'x'))), StartsWith("f:1: the file is too large"));
}

}  // namespace
}  // namespace etalon::text
