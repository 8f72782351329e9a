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
  bool reads_previous = false;  // An increment does too.
  bool updates = false;         // It is an increment or a touch.
  bool returns_value = false;
};

// `change` is a serialized v1::Change. Null if it cannot be parsed.
std::optional<ChangeView> ViewChange(std::string_view change);

// Whether a change of a serialized v1::MutateArgs has this flag.
bool AnyChange(std::string_view mutate_args, bool ChangeView::*flag);

}  // namespace etalon
