// Division of routing values, which every call needs many times.
#pragma once

#include <cstdint>

namespace etalon {

struct Division {
  std::uint64_t quotient;
  std::uint64_t remainder;
};

// `divisor` must not be 0. Hashes have 32 bits, which many processors divide three times as fast.
constexpr Division Divide(std::uint64_t value, std::uint64_t divisor) {
  if (((value | divisor) >> 32U) != 0) return {value / divisor, value % divisor};
  const auto narrow_value = static_cast<std::uint32_t>(value);
  const auto narrow_divisor = static_cast<std::uint32_t>(divisor);
  return {narrow_value / narrow_divisor, narrow_value % narrow_divisor};
}

}  // namespace etalon
