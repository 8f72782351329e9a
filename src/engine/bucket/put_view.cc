#include "engine/bucket/put_view.h"

#include <algorithm>
#include <cstddef>
#include <protozero/pbf_reader.hpp>

#include "etalon/v1/call.pb.h"

namespace etalon::bucket {

[[gnu::flatten]] std::optional<PutView> ViewPut(std::string_view args) {
  // The two parsers differ on overlong tags and lengths, which all take more than this.
  constexpr std::ptrdiff_t kMaxHeaderBytes = 5;
  const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
  PutView put;
  const char* end = args.data();
  try {
    for (protozero::pbf_reader fields(args.data(), args.size()); fields.next();) {
      if (fields.wire_type() != protozero::pbf_wire_type::length_delimited) return std::nullopt;
      const protozero::pbf_tag_type field = fields.tag();
      const protozero::data_view view = fields.get_view();
      const std::string_view bytes(view.data(), view.size());
      if (bytes.data() - end > kMaxHeaderBytes) return std::nullopt;
      end = bytes.data() + bytes.size();
      if (field == v1::PutArgs::kSpaceFieldNumber && std::ranges::all_of(bytes, is_ascii)) {
        put.space = bytes;
      } else if (field == v1::PutArgs::kKeyFieldNumber) {
        put.key = bytes;
      } else if (field == v1::PutArgs::kValueFieldNumber) {
        put.value = bytes;
      } else {
        return std::nullopt;
      }
    }
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  return put;
}

}  // namespace etalon::bucket
