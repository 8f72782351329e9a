// JSON numbers as text: finding, comparing and writing them without rounding.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace etalon::function {

// The exact value of a JSON number. Exponents saturate at 10^17.
class Decimal {
 public:
  // Returns nothing unless all of `text` is a JSON number.
  static std::optional<Decimal> Parse(std::string_view text);

  // The absolute value is less than 10 to this power.
  std::int64_t magnitude() const { return magnitude_; }

  bool operator==(const Decimal&) const = default;
  std::strong_ordering operator<=>(const Decimal& other) const;

 private:
  // The value is sign_ * 0.digits_ * 10^magnitude_.
  int sign_ = 0;
  std::int64_t magnitude_ = 0;
  std::string digits_;  // Without leading and trailing zeros.
};

// Returns the next number outside strings and removes `json` up to its end. It is empty if there is
// none, and may be malformed if `json` is. `json` must not start inside a string.
std::string_view TakeNumberToken(std::string_view& json);

// Whether the JSON number has neither a fraction nor an exponent.
bool IsIntegerToken(std::string_view token);

// The shortest JSON number that decodes as the finite `value`, and not as an integer.
std::string FloatText(double value);

// Whether `value`, the float nearest to the JSON number `token`, is written with the same digits,
// apart from notation. This holds for 19.90 and 1E3, but not for 12345678901234567.89 or 1e400.
bool FloatHolds(double value, std::string_view token);

}  // namespace etalon::function
