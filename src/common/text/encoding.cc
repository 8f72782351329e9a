#include "common/text/encoding.h"

#include <fmt/format.h>
#include <iconv.h>

#include <cerrno>
#include <cstdint>
#include <utility>

namespace etalon::text {
namespace {

class IconvSource : public ByteSource {
 public:
  IconvSource(ByteReader input, iconv_t converter, std::string from)
      : input_(std::move(input)), converter_(converter), from_(std::move(from)) {}
  IconvSource(const IconvSource&) = delete;
  IconvSource& operator=(const IconvSource&) = delete;
  ~IconvSource() override { iconv_close(converter_); }

  Status Read(std::string* out) override {
    const std::size_t before = out->size();
    std::size_t wanted = 1;
    while (out->size() == before) {
      const std::string_view in = input_.Peek(wanted);
      const bool ended = in.size() < wanted;
      if (ended) ETALON_RETURN_IF_ERROR(input_.status());
      if (ended && !in.empty())
        return InvalidArgument(fmt::format("the file ends inside a {} character", from_));
      out->resize(before + kChunkBytes);
      char* in_next = const_cast<char*>(in.data());
      char* out_next = out->data() + before;
      std::size_t in_left = in.size();
      std::size_t out_left = kChunkBytes;
      // A null input flushes a character that the converter holds back for combining marks.
      const std::size_t result =
          iconv(converter_, ended ? nullptr : &in_next, &in_left, &out_next, &out_left);
      const bool invalid = result == static_cast<std::size_t>(-1) && errno == EILSEQ;
      out->resize(out->size() - out_left);
      input_.Skip(in.size() - in_left);
      if (invalid) return InvalidArgument(fmt::format("the text is not valid {}", from_));
      if (ended) break;
      wanted = in_left + 1;
    }
    return OkStatus();
  }

 private:
  ByteReader input_;
  iconv_t converter_;
  const std::string from_;
};

}  // namespace

Encoding DetectEncoding(std::string_view start) {
  using namespace std::string_view_literals;
  // The mark of UTF-32LE starts with that of UTF-16LE, so the order matters.
  constexpr std::pair<const char*, std::string_view> kMarks[] = {{kUtf8, kUtf8Bom},
                                                                 {"UTF-32LE", "\xFF\xFE\0\0"sv},
                                                                 {"UTF-32BE", "\0\0\xFE\xFF"sv},
                                                                 {"UTF-16LE", "\xFF\xFE"sv},
                                                                 {"UTF-16BE", "\xFE\xFF"sv}};
  for (const auto& [name, bom] : kMarks) {
    if (start.starts_with(bom)) return {name, std::string(bom)};
  }
  std::string zeros;
  for (const char c : start.substr(0, 4)) zeros += c == '\0' ? '0' : 'x';
  if (zeros == "x000") return {"UTF-32LE"};
  if (zeros == "000x") return {"UTF-32BE"};
  if (zeros.starts_with("x0")) return {"UTF-16LE"};
  if (zeros.starts_with("0x")) return {"UTF-16BE"};
  return {};
}

Result<std::unique_ptr<ByteSource>> Transcode(ByteReader input, const std::string& from,
                                              const std::string& to) {
  iconv_t converter = iconv_open(to.c_str(), from.c_str());
  if (reinterpret_cast<std::intptr_t>(converter) == -1) {
    return InvalidArgument(fmt::format(
        "cannot convert from encoding '{}' to '{}'; 'iconv --list' prints the known names", from,
        to));
  }
  return std::unique_ptr<ByteSource>(
      std::make_unique<IconvSource>(std::move(input), converter, from));
}

Result<std::string> Encode(std::string_view text, const Encoding& encoding) {
  if (encoding.name == kUtf8) return encoding.bom + std::string(text);
  ETALON_ASSIGN_OR_RETURN(auto source,
                          Transcode(ByteReader(MemorySource(text)), kUtf8, encoding.name));
  constexpr std::size_t kMaxGrowth = 4;  // ASCII as UTF-32
  ETALON_ASSIGN_OR_RETURN(const std::string bytes,
                          ByteReader(std::move(source)).ReadAll(text.size() * kMaxGrowth));
  return encoding.bom + bytes;
}

}  // namespace etalon::text
