#include "common/text/utf8.h"

#include <fmt/format.h>

namespace etalon::text {
namespace {

// The length of the character that non-empty `bytes` starts with, or 0 if it is ill-formed.
std::size_t CharacterBytes(std::string_view bytes) {
  const auto lead = static_cast<unsigned char>(bytes[0]);
  if (lead < 0x80) return 1;
  const std::size_t length = lead >= 0xF0 ? 4 : lead >= 0xE0 ? 3 : 2;
  if (lead < 0xC2 || lead > 0xF4 || bytes.size() < length) return 0;
  char32_t point = lead & (0x7Fu >> length);
  for (const char c : bytes.substr(1, length - 1)) {
    if ((c & 0xC0) != 0x80) return 0;
    point = point << 6 | (c & 0x3F);
  }
  constexpr char32_t kSmallest[] = {0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = point >= 0xD800 && point <= 0xDFFF;
  return point < kSmallest[length] || point > 0x10FFFF || surrogate ? 0 : length;
}

}  // namespace

bool IsUtf8(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t length = CharacterBytes(bytes);
    if (length == 0) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

std::string Printable(std::string_view bytes, std::size_t limit) {
  std::string out;
  std::size_t at = 0;
  while (at < bytes.size() && at < limit) {
    const std::size_t length = CharacterBytes(bytes.substr(at));
    const auto lead = static_cast<unsigned char>(bytes[at]);
    const bool control =
        lead < 0x20 || lead == 0x7F ||
        (length == 2 && lead == 0xC2 && static_cast<unsigned char>(bytes[at + 1]) <= 0xA0);
    if (length == 0 || control) {
      out += fmt::format("\\x{:02x}", lead);
      ++at;
    } else {
      out += bytes.substr(at, length);
      at += length;
    }
  }
  return at < bytes.size() ? out + "..." : out;
}

}  // namespace etalon::text
