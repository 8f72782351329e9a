// What a router needs to know about a change of mutate, read in place.
#pragma once

#include <optional>
#include <string_view>

namespace etalon {

// A field can occur repeatedly on the wire. As in protobuf, the last space counts. The flags are
// set by any occurrence, so they never understate what a storage will do.
struct ChangeView {
  std::string_view space;
  bool deletes_all = false;
  bool reads_previous = false;
  bool returns_value = false;
};

// `change` is a serialized v1::Change. Null if it cannot be parsed.
std::optional<ChangeView> ViewChange(std::string_view change);

// Whether the result of a serialized v1::MutateArgs can contain values.
bool ReturnsValues(std::string_view mutate_args);

}  // namespace etalon
