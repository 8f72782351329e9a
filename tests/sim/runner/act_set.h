// Numbers of acts (SimWorld::Act) as people write them: "3,7-12".
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace etalon::sim {

using ActSet = std::set<std::uint64_t>;

// nullopt: that is no list of numbers and ranges.
std::optional<ActSet> ParseActs(std::string_view text);
std::string ToText(const ActSet& acts);

}  // namespace etalon::sim
