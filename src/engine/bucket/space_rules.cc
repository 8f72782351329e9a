#include "engine/bucket/space_rules.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "engine/bucket/record_expiry.h"
#include "proto/spaces.h"

namespace etalon::bucket {
namespace {

constexpr std::uint32_t kLastSpace = 65534;

Status InvalidSpaces(const std::string& what) {
  return InvalidArgument("topology: " + what, Reason::kInvalidCfg);
}

// `names` and `numbers` are those of the other spaces.
Status CheckDroppedSpaces(const v1::Topology& topology, const std::set<std::string>& names,
                          std::set<std::uint64_t> numbers) {
  for (const v1::DroppedSpace& space : topology.dropped_spaces()) {
    if (space.number() == 0 || space.number() > kLastSpace ||
        !numbers.insert(space.number()).second || !v1::DroppedSpace::State_IsValid(space.state())) {
      return InvalidSpaces("dropped space " + std::to_string(space.number()) +
                           " needs a valid state, and a valid number that no other space has");
    }
    if (space.state() == v1::DroppedSpace::HIDDEN && names.contains(space.name())) {
      return InvalidSpaces("the name " + space.name() + " is not free until its purge has begun");
    }
  }
  return OkStatus();
}

}  // namespace

Status CheckSpaces(const v1::Topology& topology) {
  std::set<std::string> names;
  std::set<std::uint64_t> numbers;
  for (const v1::Space& space : topology.spaces()) {
    if (space.number() == 0 || space.number() > kLastSpace) {
      return InvalidSpaces("space " + space.name() + " has number " +
                           std::to_string(space.number()) + "; numbers are 1 to " +
                           std::to_string(kLastSpace));
    }
    if (space.default_ttl_millis() > kMaxRecordTtlMillis) {
      return InvalidSpaces("the default TTL of space " + space.name() + " exceeds 100 years");
    }
    if (space.name().empty() || !names.insert(space.name()).second ||
        !numbers.insert(space.number()).second) {
      return InvalidSpaces("space names and numbers must be unique, but \"" + space.name() +
                           "\" has a duplicate");
    }
  }
  return CheckDroppedSpaces(topology, names, std::move(numbers));
}

bool OpensClosedSpace(const v1::Topology& old, const v1::Topology& topology) {
  std::set<std::uint32_t> closed;
  for (const v1::Space& space : old.spaces()) {
    if (space.closed()) closed.insert(space.number());
  }
  return std::ranges::any_of(topology.spaces(), [&](const v1::Space& space) {
    return !space.closed() && closed.contains(space.number());
  });
}

// A shard can miss topologies, so a space may go from open to gone in one change.
Status CheckSpacesChange(const v1::Topology& old, const v1::Topology& topology) {
  for (int i = 0; i < old.dropped_spaces_size(); ++i) {
    const v1::DroppedSpace& before = old.dropped_spaces(i);
    if (i >= topology.dropped_spaces_size() ||
        topology.dropped_spaces(i).number() != before.number() ||
        topology.dropped_spaces(i).state() < before.state()) {
      return InvalidSpaces("the drop of space " + std::to_string(before.number()) +
                           " cannot be undone");
    }
  }
  const SpaceSet dropped = DroppedSpaces(topology);
  for (const v1::Space& space : old.spaces()) {
    if (dropped.contains(SpaceId(static_cast<std::uint16_t>(space.number())))) continue;
    const auto& spaces = topology.spaces();
    const auto kept = std::ranges::find_if(spaces, [&](const v1::Space& each) {
      return each.name() == space.name() && each.number() == space.number();
    });
    if (kept == spaces.end()) {
      return InvalidSpaces("space " + space.name() + " must keep its number " +
                           std::to_string(space.number()) + ", or be listed as dropped");
    }
    if (kept->has_default_ttl_millis() != space.has_default_ttl_millis()) {
      return InvalidSpaces("space " + space.name() + " cannot gain or lose its TTL");
    }
  }
  return OkStatus();
}

}  // namespace etalon::bucket
