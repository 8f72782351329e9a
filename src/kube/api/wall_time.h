// Wall-clock times as objects have them.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace etalon::kube {

using WallTime = std::function<std::chrono::microseconds()>;  // since 1970, UTC

std::string TimeText(std::chrono::microseconds since_1970);       // "2026-12-17T14:40:28Z"
std::string MicroTimeText(std::chrono::microseconds since_1970);  // "2026-12-17T14:40:28.012345Z"
// The inverse of TimeText. nullopt for any other text.
std::optional<std::chrono::seconds> ParseTime(std::string_view text);

}  // namespace etalon::kube
