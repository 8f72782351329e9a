#include "engine/function/number_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <tuple>

namespace etalon::function {
namespace {

constexpr std::int64_t kMaxDecimalExponent = 100'000'000'000'000'000;

bool IsDecimalDigit(char c) { return c >= '0' && c <= '9'; }

bool IsNumberCharacter(char c) {
  return IsDecimalDigit(c) || c == '.' || c == '-' || c == '+' || c == 'e' || c == 'E';
}

std::string_view TakeWhile(std::string_view& text, bool (*matches)(char)) {
  const std::string_view head(text.begin(), std::find_if_not(text.begin(), text.end(), matches));
  text.remove_prefix(head.size());
  return head;
}

bool TakeOneOf(std::string_view& text, std::string_view characters) {
  if (text.empty() || characters.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

// Returns 0 if there is no exponent, and nothing if it is malformed.
std::optional<std::int64_t> TakeExponent(std::string_view& text) {
  if (!TakeOneOf(text, "eE")) return 0;
  const bool negative = text.starts_with('-');
  TakeOneOf(text, "+-");
  const std::string_view digits = TakeWhile(text, IsDecimalDigit);
  if (digits.empty()) return std::nullopt;
  std::int64_t exponent = 0;
  for (const char c : digits) exponent = std::min(exponent * 10 + (c - '0'), kMaxDecimalExponent);
  return negative ? -exponent : exponent;
}

}  // namespace

std::optional<Decimal> Decimal::Parse(std::string_view text) {
  const bool negative = TakeOneOf(text, "-");
  const std::string_view whole = TakeWhile(text, IsDecimalDigit);
  if (whole.empty() || (whole.size() > 1 && whole.front() == '0')) return std::nullopt;
  const bool has_point = TakeOneOf(text, ".");
  const std::string_view fraction = TakeWhile(text, IsDecimalDigit);
  const std::optional<std::int64_t> exponent = TakeExponent(text);
  if ((has_point && fraction.empty()) || !exponent || !text.empty()) return std::nullopt;

  Decimal result;
  result.digits_.append(whole).append(fraction);
  const std::size_t zeros = result.digits_.find_first_not_of('0');
  if (zeros == std::string::npos) return Decimal();
  result.digits_.erase(result.digits_.find_last_not_of('0') + 1).erase(0, zeros);
  result.sign_ = negative ? -1 : 1;
  result.magnitude_ = *exponent + std::ssize(whole) - static_cast<std::int64_t>(zeros);
  return result;
}

std::strong_ordering Decimal::operator<=>(const Decimal& other) const {
  if (sign_ != other.sign_) return sign_ <=> other.sign_;
  const auto left = std::tie(magnitude_, digits_);
  const auto right = std::tie(other.magnitude_, other.digits_);
  return sign_ < 0 ? right <=> left : left <=> right;
}

std::string_view TakeNumberToken(std::string_view& json) {
  bool in_string = false;
  std::size_t start = 0;
  for (; start < json.size(); ++start) {
    const char c = json[start];
    if (!in_string && (c == '-' || IsDecimalDigit(c))) break;
    if (c == '"') in_string = !in_string;
    if (c == '\\') ++start;
  }
  json.remove_prefix(std::min(start, json.size()));
  return TakeWhile(json, IsNumberCharacter);
}

bool IsIntegerToken(std::string_view token) {
  TakeOneOf(token, "-");
  return std::all_of(token.begin(), token.end(), IsDecimalDigit);
}

std::string FloatText(double value) {
  std::array<char, 32> digits{};
  std::string text(digits.data(), std::to_chars(digits.data(), digits.end(), value).ptr);
  if (IsIntegerToken(text)) text += ".0";
  return text;
}

bool FloatHolds(double value, std::string_view token) {
  if (!std::isfinite(value)) return false;
  const std::optional<Decimal> exact = Decimal::Parse(token);
  if (exact == Decimal::Parse(FloatText(value))) return true;
  // FloatText writes 2^63 with all its digits. Most other encoders write 9.223372036854776e+18.
  std::array<char, 32> digits{};
  char* end = std::to_chars(digits.data(), digits.end(), value, std::chars_format::scientific).ptr;
  return exact == Decimal::Parse({digits.data(), end});
}

}  // namespace etalon::function
