// json.decode and json.decode_exact accept exactly the JSON within their documented limits, and
// json.encode returns the same value. After decode_exact, every number also keeps its text.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "common/check.h"
#include "engine/function/json.h"
#include "fuzz/lua_run.h"

namespace etalon::function {
namespace {

using Json = nlohmann::json;

// No input of this size reaches the default limits of a run.
constexpr std::size_t kMaxInputBytes = 4096;

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// Two digits of each run show the syntax, and keep the number within the range of a float.
bool IsNumber(std::string_view token) {
  std::string shortened;
  int digits = 0;
  for (const char c : token) {
    digits = IsDigit(c) ? digits + 1 : 0;
    if (digits <= 2) shortened += c;
  }
  return Json::accept(shortened);
}

// Turns each number into an object with its text, so that the reference parser cannot round it.
std::string QuoteNumbers(std::string_view text) {
  std::string quoted;
  for (bool in_string = false; !text.empty();) {
    const bool number = !in_string && (text[0] == '-' || IsDigit(text[0]));
    const std::size_t character_size = text[0] == '\\' ? 2 : 1;
    const std::string token(
        text.substr(0, number ? text.find_first_not_of("0123456789+-.eE") : character_size));
    if (token == "\"") in_string = !in_string;
    quoted += number && IsNumber(token) ? R"({"number":")" + token + "\"}" : token;
    text.remove_prefix(token.size());
  }
  return quoted;
}

Json ReferenceValue(const std::string& text, bool exact) {
  // The reference parser takes a zero byte for the end of the text.
  if (text.find('\0') != std::string::npos) return Json::value_t::discarded;
  return Json::parse(exact ? QuoteNumbers(text) : text, nullptr, /*allow_exceptions=*/false);
}

Result<std::string> DecodeAndEncode(const std::string& text, bool exact) {
  return LuaRun().Call({}, [&](lua_State* lua) -> Result<std::string> {
    PushJsonLibrary(lua);
    const int top = lua_gettop(lua);
    const Status status =
        exact ? DecodeExactJson(lua, text) : DecodeJson(lua, text, kDecodedNumberWarning);
    ETALON_CHECK(lua_gettop(lua) == top + (status.ok() ? 1 : 0), "the stack is unbalanced");
    if (!status.ok()) return status;
    Result<std::string> encoded = EncodeJson(lua, -1, Limits().result_bytes);
    ETALON_CHECK(encoded.ok(), encoded.status().ToString());
    return encoded;
  });
}

bool IsDocumentedLimit(const std::string& error, bool exact) {
  return error.starts_with("nested deeper") || (!exact && error.ends_with("64-bit integer"));
}

void CheckRoundTrip(const std::string& text, bool exact) {
  const Json expected = ReferenceValue(text, exact);
  const Result<std::string> encoded = DecodeAndEncode(text, exact);
  if (const Status error = encoded.status(); !error.ok()) {
    ETALON_CHECK(error.code() == Code::kInvalidArgument, error.ToString());
    ETALON_CHECK(expected.is_discarded() || IsDocumentedLimit(error.message(), exact),
                 "valid JSON was rejected: " + error.message());
    return;
  }
  ETALON_CHECK(!expected.is_discarded(), "invalid JSON was accepted");
  // Unlike the values, their texts tell 1 from 1.0 and 0.0 from -0.0.
  ETALON_CHECK(ReferenceValue(*encoded, exact).dump() == expected.dump(), "it became " + *encoded);
  ETALON_CHECK(DecodeAndEncode(*encoded, exact).value() == *encoded, "the encoding is not stable");
}

}  // namespace
}  // namespace etalon::function

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data),
                         std::min(size, etalon::function::kMaxInputBytes));
  etalon::function::CheckRoundTrip(text, /*exact=*/false);
  // A number keeps its notation only inside a table.
  etalon::function::CheckRoundTrip("[" + text + "]", /*exact=*/true);
  return 0;
}
