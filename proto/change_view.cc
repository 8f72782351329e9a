#include "proto/change_view.h"

#include <cstdint>
#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>

#include "etalon/v1/call.pb.h"
#include "proto/elements.h"

namespace etalon {

std::optional<ChangeView> ViewChange(std::string_view change) {
  using protozero::pbf_wire_type;
  ChangeView view;
  try {
    for (protozero::pbf_reader fields(change.data(), change.size()); fields.next();) {
      if (fields.tag() == v1::Change::kSpaceFieldNumber &&
          fields.has_wire_type(pbf_wire_type::length_delimited)) {
        const protozero::data_view space = fields.get_view();
        view.space = {space.data(), space.size()};
      } else if (fields.tag() == v1::Change::kPreviousFieldNumber &&
                 fields.has_wire_type(pbf_wire_type::varint)) {
        const std::uint64_t previous = fields.get_uint64();
        if (previous > v1::PREVIOUS_NONE) view.reads_previous = true;
        if (previous > v1::PREVIOUS_FOUND) view.returns_value = true;
      } else {
        if (fields.tag() == v1::Change::kDeleteAllFieldNumber) view.deletes_all = true;
        if (fields.tag() == v1::Change::kIncrementFieldNumber)
          view.reads_previous = view.updates = true;
        if (fields.tag() == v1::Change::kTouchFieldNumber) view.updates = true;
        fields.skip();
      }
    }
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  return view;
}

bool AnyChange(std::string_view mutate_args, bool ChangeView::*flag) {
  bool any = false;
  ForEachElement(mutate_args, v1::MutateArgs::kChangesFieldNumber, [&](std::string_view change) {
    any = any || ViewChange(change).value_or(ChangeView()).*flag;
  });
  return any;
}

}  // namespace etalon
