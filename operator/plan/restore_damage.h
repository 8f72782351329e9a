// Names, in the Restored condition, the buckets for which a restore skipped damaged files.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace etalon::controller {

// The first and last bucket of each range. Ranges may overlap.
using DamagedRanges = std::set<std::pair<std::uint32_t, std::uint32_t>>;

// The list with which the condition's message ends. Empty without damage.
std::string DamageList(const DamagedRanges& ranges);

// Returns `message`, but with the list of the `previous` message if that has more buckets. A shard
// that is down or has been removed reports nothing.
std::string WithLongerDamageList(const std::string& message, std::string_view previous);

}  // namespace etalon::controller
