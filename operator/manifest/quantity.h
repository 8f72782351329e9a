#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace etalon::controller {

// The value of a Kubernetes quantity such as "1500", "10.1Gi", "4.1G", "2e3" or "1500m". As in
// Kubernetes, it is rounded up to a whole number and capped at 2^63 - 1. nullopt: the text is not a
// quantity, is negative, or has more than 64 characters.
std::optional<std::uint64_t> ParseQuantity(std::string_view text);

}  // namespace etalon::controller
