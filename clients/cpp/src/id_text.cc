// The text form of a request ID, which the clients of all languages share.
#include <algorithm>
#include <array>
#include <charconv>
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

#include "errors.h"
#include "etalon/client.h"

namespace etalon::client {
namespace {

// Removes a field and its separator from `text`. Returns 0 if the field is not a number.
template <class Number>
Number TakeIdField(std::string_view* text, int base) {
  const std::string_view field = text->substr(0, text->find('-'));
  text->remove_prefix(std::min(text->size(), field.size() + 1));
  Number number = 0;
  std::from_chars(field.data(), field.data() + field.size(), number, base);
  return number;
}

}  // namespace

std::string FormatRequestId(const api::v1::RequestId& id) {
  std::array<char, 72> text{};
  std::snprintf(text.data(), text.size(), "%016" PRIx64 "-%" PRIu64 "-%" PRIu32 "-%" PRIu64,
                id.client(), id.sequence(), id.ttl_millis(), id.expires_at_millis());
  return text.data();
}

Result<api::v1::RequestId> ParseRequestId(std::string_view text) {
  constexpr std::string_view kWhiteSpace = " \t\n\v\f\r";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kWhiteSpace)));
  text = text.substr(0, text.find_last_not_of(kWhiteSpace) + 1);
  std::string_view rest = text;
  api::v1::RequestId id;
  id.set_client(TakeIdField<std::uint64_t>(&rest, 16));
  id.set_sequence(TakeIdField<std::uint64_t>(&rest, 10));
  id.set_ttl_millis(TakeIdField<std::uint32_t>(&rest, 10));
  id.set_expires_at_millis(TakeIdField<std::uint64_t>(&rest, 10));
  // An ID has one text form, so the comparison finds every kind of damage.
  if (id.client() != 0 && FormatRequestId(id) == text) return id;
  return internal::MalformedError(
      "a request ID must have the form CLIENT-SEQUENCE-TTL-EXPIRY: 16 lowercase hexadecimal digits "
      "that are not all 0, and three decimal numbers");
}

}  // namespace etalon::client
