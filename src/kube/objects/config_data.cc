#include "kube/objects/config_data.h"

#include <absl/strings/escaping.h>
#include <zlib.h>

#include "common/check.h"
#include "common/text/gzip.h"

namespace etalon::kube {

std::string CompressedValue(std::string_view text) {
  constexpr int kGzipWindowBits = 15 + 16;
  constexpr int kMemoryLevel = 8;
  std::string input(text);
  z_stream stream{};
  const int opened = ::deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipWindowBits,
                                    kMemoryLevel, Z_DEFAULT_STRATEGY);
  ETALON_CHECK(opened == Z_OK, "no memory to compress a text");
  std::string output(::deflateBound(&stream, input.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(input.data());
  stream.avail_in = static_cast<uInt>(input.size());
  stream.next_out = reinterpret_cast<Bytef*>(output.data());
  stream.avail_out = static_cast<uInt>(output.size());
  const int finished = ::deflate(&stream, Z_FINISH);
  ETALON_CHECK(finished == Z_STREAM_END, "deflateBound leaves room for the whole text");
  output.resize(stream.total_out);
  ::deflateEnd(&stream);
  return absl::Base64Escape(output);
}

Result<std::string> DecompressedValue(std::string_view value) {
  constexpr std::size_t kLargestText = std::size_t{64} << 20;
  std::string bytes;
  if (!absl::Base64Unescape({value.data(), value.size()}, &bytes))
    return InvalidArgument("the value is not valid base64");
  text::ByteReader reader(text::Gunzip(text::ByteReader(text::MemorySource(bytes))));
  return reader.ReadAll(kLargestText);
}

}  // namespace etalon::kube
