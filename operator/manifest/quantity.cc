#include "operator/manifest/quantity.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <string>

namespace etalon::controller {
namespace {

struct Scale {
  int decimal = 0;  // a power of 10
  int binary = 0;   // a power of 1024
};

std::optional<Scale> ScaleOf(std::string_view suffix) {
  if (suffix.empty()) return Scale{};
  constexpr std::string_view kDecimal = "num kMGTPE";
  constexpr std::string_view kBinary = "KMGTPE";
  if (suffix.size() == 1 && suffix[0] != ' ' && kDecimal.find(suffix[0]) != std::string_view::npos)
    return Scale{3 * (static_cast<int>(kDecimal.find(suffix[0])) - 3), 0};
  if (suffix.size() == 2 && suffix[1] == 'i' && kBinary.find(suffix[0]) != std::string_view::npos)
    return Scale{0, static_cast<int>(kBinary.find(suffix[0])) + 1};
  if (suffix[0] != 'e' && suffix[0] != 'E') return std::nullopt;
  suffix.remove_prefix(1);
  const bool negative = suffix.starts_with('-');
  if (negative || suffix.starts_with('+')) suffix.remove_prefix(1);
  std::uint32_t exponent = 0;
  const char* const last = suffix.data() + suffix.size();
  const auto [end, error] = std::from_chars(suffix.data(), last, exponent);
  if (error != std::errc() || end != last) return std::nullopt;
  // Beyond this, any number of the allowed length rounds to 1 or reaches the cap.
  const int bounded = static_cast<int>(std::min<std::uint32_t>(exponent, 100));
  return Scale{negative ? -bounded : bounded, 0};
}

// Floating point would be off by a byte for sizes such as 4.1G.
void MultiplyDigits(std::string* digits, int factor) {
  int carry = 0;
  for (auto digit = digits->rbegin(); digit != digits->rend(); ++digit) {
    carry += (*digit - '0') * factor;
    *digit = static_cast<char>('0' + carry % 10);
    carry /= 10;
  }
  digits->insert(0, std::to_string(carry));
}

}  // namespace

std::optional<std::uint64_t> ParseQuantity(std::string_view text) {
  constexpr std::size_t kLongest = 64;
  constexpr std::uint64_t kCap = std::numeric_limits<std::int64_t>::max();
  if (text.size() > kLongest) return std::nullopt;
  if (text.starts_with('+')) text.remove_prefix(1);
  const std::size_t length = std::min(text.find_first_not_of("0123456789."), text.size());
  std::optional<Scale> scale = ScaleOf(text.substr(length));
  if (!scale) return std::nullopt;
  std::string digits(text.substr(0, length));
  if (const std::size_t point = digits.find('.'); point != std::string::npos) {
    digits.erase(point, 1);
    scale->decimal -= static_cast<int>(digits.size() - point);
  }
  if (digits.empty() || digits.find('.') != std::string::npos) return std::nullopt;
  for (int i = 0; i < scale->binary; ++i) MultiplyDigits(&digits, 1024);
  digits.append(static_cast<std::size_t>(std::max(scale->decimal, 0)), '0');
  const auto fraction = static_cast<std::size_t>(std::max(-scale->decimal, 0));
  const std::size_t whole = digits.size() - std::min(digits.size(), fraction);
  std::uint64_t value = 0;
  const auto error = std::from_chars(digits.data(), digits.data() + whole, value).ec;
  if (error == std::errc::result_out_of_range || value >= kCap) return kCap;
  return value + (digits.find_first_not_of('0', whole) != std::string::npos ? 1 : 0);
}

}  // namespace etalon::controller
