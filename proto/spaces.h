// Questions about the closed and dropped spaces of a topology (docs/internals/dropping-spaces.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/topology.pb.h"

namespace etalon {

using SpaceSet = std::set<SpaceId>;

// Whether only programs of format 7 understand the topology's spaces.
inline bool HasClosedOrDroppedSpace(const v1::Topology& topology) {
  return !topology.dropped_spaces().empty() ||
         std::ranges::any_of(topology.spaces(), &v1::Space::closed);
}

// In any state. Records of these may still be stored, and must be treated as absent.
inline SpaceSet DroppedSpaces(const v1::Topology& topology) {
  SpaceSet numbers;
  for (const v1::DroppedSpace& space : topology.dropped_spaces()) {
    numbers.emplace(static_cast<std::uint16_t>(space.number()));
  }
  return numbers;
}

// The value of v1::CallFrame::required_drops for a router with this topology.
inline std::uint32_t RequiredDrops(const v1::Topology& topology) {
  std::set<std::string_view> names;
  for (const v1::Space& space : topology.spaces()) names.insert(space.name());
  int count = topology.dropped_spaces_size();
  while (count > 0 && !names.contains(topology.dropped_spaces(count - 1).name())) --count;
  return static_cast<std::uint32_t>(count);
}

// The failure of a call that names a closed space.
inline Status SpaceIsClosed(std::string_view name) {
  return InvalidArgument("the space \"" + std::string(name) +
                             "\" is closed. To use it again, set its state in spec.spaces to Open",
                         Reason::kUnknownSpace);
}

}  // namespace etalon
